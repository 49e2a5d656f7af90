/*
 * rehearse.c - rmctl rehearse: commits rows as an application does, while the operator causes faults.
 *
 * It uses only the connection string, and neither raftmgrd nor a configuration file. So it works with any manager.
 */
#include <poll.h>
#include <signal.h>

#include "base/clock.h"
#include "cli/command.h"
#include "cli/ending_signals.h"
#include "cli/rehearse/summary.h"
#include "cli/say.h"

#define SECOND_US INT64_C(1000000)
#define LONG_WAIT_US SECOND_US /* a commit that takes so long hangs, and is an outage */
#define LOOK_EVERY_MS 20
#define DURATION_MAX_MS (UINT64_C(100) * 86400000)

struct rehearsal {
    struct clients clients;
    struct application_options options;
    struct summary summary;
    FILE *progress; /* standard error, if standard output is for JSON */
    int64_t duration_us;
    bool has_begun;
    size_t outages_shown;
    unsigned checks_shown;
    unsigned hangs_shown; /* in the present outage, as bits by enum writer_step */
};

static volatile sig_atomic_t interrupted;

static void rehearse_interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

/* The table must be removed even if the terminal or a pipe has gone. */
static void rehearse_catch_signals(void)
{
    (void)signal(SIGINT, SIG_DFL); /* it is the usual end, also for a script's job, whose shell has ignored it */
    ending_signals_catch(rehearse_interrupt, SA_RESTART);
    (void)signal(SIGPIPE, SIG_IGN);
}

static int rehearse_read_time(const char *option, const char *text, int64_t *ret_us, struct err *err)
{
    uint64_t ms = 0;

    if (!text)
        return 0;
    const bool has_unit = text[strspn(text, "0123456789.")] != '\0';
    if (!settings_read_duration(has_unit ? text : label_of("%ss", text).text, &ms) || ms == 0 || ms > DURATION_MAX_MS)
        return err_set(err, ERR_USAGE, "--%s needs a time from 1ms to 100d, such as 1500ms, 30s or 10min", option);
    *ret_us = (int64_t)ms * 1000;
    return 0;
}

static int rehearse_read_options(struct rehearsal *rehearsal, const struct options *options, struct err *err)
{
    /* The usual error for a word too many would quote it, and it may be the password. */
    if (options->argument_count > 1)
        return err_set(err, ERR_USAGE, "\"rehearse\" takes one connection string: put it in quotes");
    int failed = rehearse_read_time("duration", options->duration, &rehearsal->duration_us, err);
    if (!failed)
        failed = rehearse_read_time("max-outage", options->max_outage, &rehearsal->summary.max_outage_us, err);
    return failed ? failed : application_read_options(options->arguments[0], &rehearsal->options, err);
}

/* A client cannot tell a lost host from a server that waits, so this names the options without claiming the cause. */
static void rehearse_say_hang(const struct application_options *options, enum writer_step step)
{
    char lacking[TEXT_SIZE] = "";

    if (step == WRITER_CONNECTS && !options->has_connect_timeout)
        text_add(lacking, sizeof lacking, " and ", "connect_timeout");
    if (step == WRITER_COMMITS && !options->has_user_timeout)
        text_add(lacking, sizeof lacking, " and ", "tcp_user_timeout");
    if (step == WRITER_COMMITS && !options->has_keepalives)
        text_add(lacking, sizeof lacking, " and ", "keepalives_idle");
    say(SAY_WARNING, "%s has had no answer for a second", step == WRITER_CONNECTS ? "a new connection" : "a statement");
    if (lacking[0])
        say(SAY_HINT,
            "the connection string lacks %s. Unless it leads to raftmgr-proxy, a client waits for minutes or hours if "
            "the host is lost. \"rmctl dsn\" on a node prints a string with all timeouts",
            lacking);
    else
        say(SAY_DETAIL,
            "the string's timeouts end this wait if the host is lost, but not if a server or a pooler is waiting");
}

static struct client_state rehearse_show(struct rehearsal *rehearsal)
{
    const struct client_state state = clients_look(&rehearsal->clients);
    const bool waits = state.step == WRITER_CONNECTS || state.step == WRITER_COMMITS;
    struct outage outage;

    if (!rehearsal->has_begun && state.has_committed) {
        rehearsal->has_begun = true;
        say(SAY_NOTICE, "committing rows to %s. Cause the fault now, and press Ctrl-C to end", state.table.text);
    }
    for (; clients_outage(&rehearsal->clients, rehearsal->outages_shown, &outage); rehearsal->outages_shown++) {
        summary_print_outage(&rehearsal->summary, rehearsal->outages_shown, &outage, rehearsal->progress);
        rehearsal->hangs_shown = 0;
    }
    if (state.checks_done != rehearsal->checks_shown)
        summary_print_check(&state.check, rehearsal->progress);
    rehearsal->checks_shown = state.checks_done;
    (void)fflush(rehearsal->progress);
    if (waits && rehearsal->summary.ended_us == 0 && clock_boot_us() - state.step_since_us >= LONG_WAIT_US &&
        !(rehearsal->hangs_shown & 1U << state.step)) {
        rehearsal->hangs_shown |= 1U << state.step;
        rehearse_say_hang(&rehearsal->options, state.step);
    }
    return state;
}

static void rehearse_write(struct rehearsal *rehearsal)
{
    const int64_t begun_us = rehearsal->summary.begun_us;

    while (!rehearse_show(rehearsal).writer_has_ended && !interrupted &&
           (rehearsal->duration_us == 0 || clock_boot_us() - begun_us < rehearsal->duration_us))
        (void)poll(NULL, 0, LOOK_EVERY_MS);
    rehearsal->summary.ended_us = clock_boot_us();
    clients_stop_writing(&rehearsal->clients);
}

/* A signal in the first second does not end the wait, because programs such as timeout(1) send theirs twice. */
static void rehearse_await_check(struct rehearsal *rehearsal, int32_t timeout_s)
{
    const int64_t begun_us = clock_boot_us();
    bool has_said = false;

    while (rehearse_show(rehearsal).table.text[0] && clock_boot_us() - begun_us < timeout_s * SECOND_US &&
           !(has_said && interrupted)) {
        if (!has_said && clock_boot_us() - begun_us >= SECOND_US) {
            has_said = true;
            interrupted = 0;
            say(SAY_NOTICE, "waiting up to %d s for a primary, to check the rows and drop the table. Ctrl-C gives up",
                (int)timeout_s);
        }
        (void)poll(NULL, 0, LOOK_EVERY_MS);
    }
    clients_end(&rehearsal->clients);
}

static int rehearse_finish(struct rehearsal *rehearsal, struct cli *cli, struct err *err)
{
    const struct client_state *state = &rehearsal->summary.state;

    rehearsal->summary.state = rehearse_show(rehearsal);
    if (state->table.text[0]) {
        say(SAY_WARNING, "the table could not be dropped: %s",
            state->check_error.text[0] ? state->check_error.text : "the server has not answered");
        say(SAY_HINT, "when the database accepts writes, remove it with: DROP TABLE %s", state->table.text);
    }
    if (!state->has_committed) {
        if (state->failure.code == ERR_OK)
            return err_set(err, ERR_TIMEOUT, "the rehearsal has ended before any commit was acknowledged");
        *err = state->failure;
        return -(int)err->code;
    }
    if (state->failure.code != ERR_OK)
        say(SAY_WARNING, "%s", state->failure.text);
    summary_print(&rehearsal->summary, cli->options.json, stdout);
    return summary_exit_status(&rehearsal->summary);
}

int run_rehearse(struct cli *cli, struct err *err)
{
    static struct rehearsal rehearsal;
    struct summary *summary = &rehearsal.summary;

    rehearsal = (struct rehearsal){ .progress = cli->options.json ? stderr : stdout };
    int failed = rehearse_read_options(&rehearsal, &cli->options, err);
    if (failed)
        return failed;
    if (rehearsal.options.may_reach_standby)
        say(SAY_WARNING, "the connection string lists several hosts, but lacks target_session_attrs=read-write");
    summary->conninfo = rehearsal.options.shown.text;
    summary->ledger = &rehearsal.clients.ledger;
    summary->begun_us = clock_boot_us();
    summary->wall_offset_us = clock_wall_us() - summary->begun_us;
    rehearse_catch_signals();
    const bool is_strict = summary->max_outage_us != 0 && summary->max_outage_us < LONG_WAIT_US;
    failed = clients_start(&rehearsal.clients, cli->options.arguments[0],
                           is_strict ? summary->max_outage_us : LONG_WAIT_US, err);
    if (failed)
        return failed;
    rehearse_write(&rehearsal);
    rehearse_await_check(&rehearsal, cli->options.timeout_s);
    return rehearse_finish(&rehearsal, cli, err);
}
