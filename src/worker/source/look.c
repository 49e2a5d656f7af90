/* look.c - asks the source's servers, and measures the lag. See source.h. */
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/our_file.h"
#include "pg/connections/known_servers.h"
#include "pg/connections/login_trial.h"
#include "pg/connections/rights.h"
#include "pg/files/control.h"
#include "worker/source/source.h"

#define OWN_SERVER_MS 2000
#define CHECKPOINT_MS 2000

/* The commit's time comes from the source's clock, so that clock gives its age where it is known. */
static void look_ask_own_server(PGconn *own, int64_t clock_ms, struct source_look *look)
{
    AUTO_ROWS rows = client_ask_within(own,
                                       "SELECT pg_last_wal_replay_lsn() - '0/0', (1000 * extract(epoch FROM "
                                       "pg_last_xact_replay_timestamp()))::int8",
                                       OWN_SERVER_MS, "", NULL);

    if (!rows)
        return;
    const int64_t commit_ms = strtoll(PQgetvalue(rows, 0, 1), NULL, 10);
    look->replayed.at = strtoull(PQgetvalue(rows, 0, 0), NULL, 10);
    if (commit_ms != 0 && commit_ms <= clock_ms)
        look->commit_age_ms = (uint64_t)(clock_ms - commit_ms) + 1;
}

/* The checkpoint after a promotion is spread over minutes, and pg_rewind needs it. A later look shows the result. */
static void look_hurry_checkpoint(const struct source_host *host)
{
    AUTO_ROWS way = PQexec(host->connection, rights_checkpoint_question());
    AUTO_ROWS waiting =
        PQexec(host->connection, "SELECT FROM pg_stat_activity WHERE wait_event ~ '^Checkpoint(Start|Done)'");

    if (PQntuples(waiting) == 0)
        PQclear(client_ask_within(host->connection, rights_checkpoint_sql(way), CHECKPOINT_MS, "", NULL));
}

/* A node that streams has its walsender already, and would give that back. */
static void look_try_stream(const struct source_order *order, struct source_host *host)
{
    const char *conninfo = host->look.conninfo;
    AUTO_CONNECTION stream =
        source_connect(conninfo, order->config.passfile, source_replication_user(&order->config, conninfo));

    if (PQstatus(stream) != CONNECTION_OK &&
        (order->question.compares || !strstr(PQerrorMessage(stream), "max_wal_senders")))
        source_host_fail(host, ANSWER_REFUSES, stream);
}

static bool look_finds_member(const struct source_host *host, uint64_t cluster_id)
{
    AUTO_ROWS rows = PQexec(host->connection, text_of("SELECT WHERE position('cluster %" PRIx64
                                                      "' IN pg_read_binary_file('%s', 0, 1024, true)) > 0",
                                                      cluster_id, our_file_row(OUR_FILE_ID)->name)
                                                  .text);

    return PQntuples(rows) > 0;
}

static void look_at_host(const struct source_order *order, struct source_host *host)
{
    const struct source_question *question = &order->question;
    struct source_look *look = &host->look;
    const char *named = question->slot[0] ? strcasestr(host->synchronous_names, question->slot) : NULL;
    bool works = source_compare(order, host);
    const enum source_state state = source_judge(question, look);
    const bool will_stream = question->compares && !look->lacks_wal &&
                             (state == FOLLOW_STREAMING || (state == FOLLOW_DIVERGED && look->primary));

    look->counts_us =
        strchr(host->synchronous_names, '*') || (named && strspn(named + strlen(question->slot), "0123456789") == 0);
    if (works && question->slot[0] && (will_stream || question->prepares_copy))
        works = source_make_slot(host, question->slot);
    if (!works)
        source_host_fail(host, PQstatus(host->connection) == CONNECTION_OK ? ANSWER_REFUSES : ANSWER_NONE,
                         host->connection);
    else if (question->tries_stream && (state == FOLLOW_STREAMING || !question->compares))
        look_try_stream(order, host);
    if (works && question->prepares_copy && look->primary && !look->checkpointed)
        look_hurry_checkpoint(host);
}

static bool look_lacks_checksums(const struct pg_config *config)
{
    struct control control;

    return control_read(config->data_directory, &control, NULL) == 0 && control_lacks_checksums(&control);
}

/* libpq has bound the login already if it could, so only a host with TLS that has asked for the password may qualify.
 */
static void look_meet_hosts(const struct source_order *order, const struct source_hosts *hosts)
{
    for (const struct source_host *host = hosts->list; host < hosts->list + hosts->count; host++) {
        const char *user = source_replication_user(&order->config, host->look.conninfo);
        if (host->look.answer == ANSWER_GIVEN && PQsslInUse(host->connection) &&
            PQconnectionUsedPassword(host->connection))
            login_meet_source(&(struct login_trial){ host->look.conninfo, order->config.passfile, user });
    }
}

static void look_at_servers(const struct source_order *order, PGconn *own, struct source_look *ret)
{
    const struct source_question *question = &order->question;
    AUTO(source_hosts) hosts = { .simple = true };
    struct err err = { 0 };

    if (source_hosts_split(&hosts, question->link.conninfo, order->config.conninfo, &err) < 0) {
        (void)text_copy(ret->error, sizeof ret->error, err.text);
        return;
    }
    struct source_host *best =
        source_hosts_ask(&hosts, order->config.passfile, question->host, question->system_identifier);
    if (best->look.answer == ANSWER_GIVEN && best->look.system_identifier == question->system_identifier) {
        look_ask_own_server(own, best->clock_ms, &best->look);
        best->look.own_member = question->cluster_id != 0 && look_finds_member(best, question->cluster_id);
        best->look.adds_checksums = best->look.has_checksums && look_lacks_checksums(&order->config);
        look_at_host(order, best);
    }
    *ret = best->look;
    look_meet_hosts(order, &hosts);
    if (ret->answer != ANSWER_GIVEN || ret->system_identifier != question->system_identifier || ret->own_member)
        return;
    if (question->reserves[0] != 0)
        source_reserve_slots(question, &hosts, ret);
    source_tend_slots(question, &hosts, best, ret);
}

int source_main(void)
{
    static struct source_order order;
    static char line[SOURCE_ORDER_BYTES_MAX];
    struct source_look look = { 0 };
    AUTO(buf) text = { .max = SOURCE_ORDER_BYTES_MAX };
    int failed = 0;

    while (!failed && !isatty(STDIN_FILENO) && fgets(line, sizeof line, stdin)) {
        line[strcspn(line, "\n")] = '\0';
        failed = source_order_read(&order, line);
    }
    if (failed || !order.config.data_directory[0]) {
        (void)fprintf(stderr, "ERROR: raftmgrd runs this program, and gives the order\n");
        return err_exit_status(ERR_USAGE);
    }
    known_servers_use(order.config.state_directory);
    /* Without a slot, the look only checks the source, and nobody needs the lag. */
    AUTO_CONNECTION own =
        order.question.slot[0] ? source_connect(order.config.conninfo, order.config.passfile, NULL) : NULL;
    if (order.question.link.archive[0]) {
        source_ask_archive(&order, &look);
        look_ask_own_server(own, clock_wall_us() / 1000, &look);
    } else {
        look_at_servers(&order, own, &look);
    }
    source_look_write(&look, &text);
    return text.failed || fwrite(text.bytes, 1, text.length, stdout) != text.length;
}
