/*
 * health.c - does the server hang? See health.h.
 *
 * Every knock_ms the postmaster is asked for the first answer of a new connection (greeting.h), unless the kernel
 * shows that it waits for one. On a primary, the open session then commits a few bytes of WAL. The server counts as
 * hung only when the postmaster does not answer, or when that commit does not return. A login that is refused or hangs
 * is no sign: all connections may be taken, the role may have lost the right to log in, or another session may have
 * locked pg_authid, while every open session goes on. But it is one if the open session has hung just before: a process
 * may be stuck with a lock that all need.
 *
 * Without a session of its own, the daemon watches whether a process of the server waits for a disk that hangs.
 * A server that counts as hung may only be slow (progress.h). core/node/state/stall.h decides what follows.
 */
#include "pg/status/health.h"

#include "base/clock.h"
#include "base/proc.h"
#include "base/wait_channel.h"
#include "pg/status/listening.h"
#include "pg/status/status.h"

#define DISK_SEARCH_US 200000 /* between searches for a process that waits for the disk, which read all of /proc */
#define MS INT64_C(1000)
#define COMMIT_KEPT_MS (3600 * MS) /* a commit that returns after all shows that the server works again */
#define LATE_US (400 * MS)
#define LOCK_NOT_AVAILABLE "55P03"
#define LIMIT_EXCEEDED "54000"

/* So long a commit may take. */
static int64_t health_commit_us(const struct probe *probe)
{
    return probe->patience_ms * MS * 3 / 2 * crowd_factor(&probe->crowd);
}

void health_judge(struct probe *probe)
{
    struct pg_status *status = &probe->status;
    bool commit_hangs =
        probe->commit_since_us != 0 && clock_boot_us() - probe->commit_since_us >= health_commit_us(probe);

    bool disk_hangs = !probe->conn && probe->disk_wait.pid != 0 &&
                      clock_boot_us() - probe->disk_wait.since_us >= health_commit_us(probe);
    bool hung = commit_hangs || disk_hangs || probe->stall == STALL_ALL || probe->greeting_failed;
    if (status->hung && !hung)
        status->problem[0] = '\0';
    status->hung = hung;
    /* A look needs an earlier one to compare with, so they begin while a commit is only late. */
    bool late = probe->commit_since_us != 0 && clock_boot_us() - probe->commit_since_us >= LATE_US;
    if (probe->postmaster.pid)
        progress_look(&probe->progress, probe->config->data_directory, probe->postmaster.pid, hung || late,
                      clock_boot_us());
    status->got_on_at_us = probe->progress.got_on_at_us;
    status->worked_at_us = probe->progress.worked_at_us;
    status->stands_since_us = probe->greeting_failed ? probe->progress.postmaster_ran_at_us : 0;
    if (hung)
        (void)text_copy(status->problem, sizeof status->problem,
                        commit_hangs             ? "a commit does not return"
                        : disk_hangs             ? "one of its processes waits for the disk and makes no progress"
                        : probe->greeting_failed ? "the postmaster does not answer"
                                                 : "neither an open session nor a new one answers");
}

void health_forget(struct probe *probe)
{
    greeting_drop(probe->greeting);
    probe->greeting = NULL;
    probe->greeting_failed = false;
    probe->stall = STALL_NONE;
    probe->progress = (struct progress){ 0 };
    probe->commits = (struct test_commits){ .others_write = probe->commits.others_write };
    probe->status.committed_at_us = 0;
    probe->standby_silent = false;
    probe->commit_since_us = 0;
    probe->disk_wait.pid = 0;
    listening_forget(probe);
}

bool health_met_lock(const struct conn_answer *answer)
{
    return strcmp(answer->sqlstate, LOCK_NOT_AVAILABLE) == 0;
}

void health_judge_commit(struct pg_status *status, const char *sqlstate)
{
    /* A read-only transaction, no room, a system error, damaged data. Clients use up memory and locks on any host. */
    static const char *const faults[] = { "25006", "53100", "58", "XX" };

    status->write_failed = false;
    for (size_t i = 0; i < ARRAY_LEN(faults); i++)
        status->write_failed = status->write_failed || strncmp(sqlstate, faults[i], strlen(faults[i])) == 0;
    status->no_xids = strcmp(sqlstate, LIMIT_EXCEEDED) == 0;
    /* Class 42 is about rights and names, 57 about a cancel, and 40 about a deadlock. Logins show what is used up. */
    status->commit_refused = sqlstate[0] && strcmp(sqlstate, LOCK_NOT_AVAILABLE) != 0 &&
                             strncmp(sqlstate, "42", 2) != 0 && strncmp(sqlstate, "57", 2) != 0 &&
                             strncmp(sqlstate, "40", 2) != 0 &&
                             (status->write_failed || strncmp(sqlstate, "53", 2) != 0);
}

static void health_committed(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;
    struct pg_status *status = &probe->status;

    if (answer->problem[0] && !answer->sqlstate[0]) {
        probe_lose_session(probe, answer->problem);
        return;
    }
    probe->commit_since_us = 0;
    if (answer->problem[0])
        (void)text_copy(status->problem, sizeof status->problem, answer->problem);
    else if (status->commit_refused)
        status->problem[0] = '\0';
    health_judge_commit(status, answer->sqlstate);
    status->answered_at_us = clock_boot_us();
    test_commits_take(&probe->commits, answer->rows, &status->committed_at_us);
    status->failing_at_us = probe->commits.failing_at_us;
    probe_query_if_owed(probe);
    pg_status_report(probe);
}

void health_test_commit(struct probe *probe)
{
    char sql[TEST_COMMIT_SQL_SIZE];

    if (probe->status.state != PG_PRIMARY)
        return;
    probe->commit_owed = !conn_is_idle(probe->conn);
    if (probe->commit_owed)
        return;
    /* WAL that is written without a lease may become a second history. The answer to the status query has to do. */
    if (probe->answer.module_output == MODULE_OUTPUT_NO_LEASE && probe->commit_since_us == 0 &&
        !probe->status.commit_refused) {
        probe->status.answered_at_us = probe->status_at_us;
        return;
    }
    /* If a commit hung in the session before, the time goes on. */
    if (probe->commit_since_us == 0)
        probe->commit_since_us = clock_boot_us();
    probe->rest.own_commits++;
    probe->commits.no_logins = probe->status.login == LOGIN_BROKEN || probe->status.login == LOGIN_LACKS;
    test_commits_ask(&probe->commits, clock_boot_us(), sql);
    conn_query(probe->conn, sql, COMMIT_KEPT_MS, health_committed, probe);
}

static void health_greeted(void *ctx, bool answered)
{
    struct probe *probe = ctx;
    const bool prevented = greeting_was_prevented(probe->greeting);

    greeting_drop(probe->greeting);
    probe->greeting = NULL;
    /* The crowd may have come while the postmaster was asked. Then it is asked again. */
    if (answered || (!prevented && crowd_factor(&probe->crowd) <= probe->greeting_factor))
        probe->greeting_failed = !answered;
    /* The time in which it could not be asked is no part of a later stall. */
    if (answered || (prevented && !probe->greeting_failed))
        probe->progress.postmaster_ran_at_us = clock_boot_us();
    if (answered && probe->greeted_at_us >= probe->postmaster.detached_at_us)
        probe->postmaster.detached_at_us = 0;
    if (probe->conn)
        health_test_commit(probe);
    else if (answered && probe->disk_wait.pid == 0 && probe->stall == STALL_NONE)
        probe->status.answered_at_us = clock_boot_us();
    pg_status_report(probe);
}

bool health_is_calm(const struct probe *probe)
{
    const struct pg_status *status = &probe->status;

    if (!probe->conn || conn_is_lost(probe->conn) || !status->answering || status->stopping || status->problem[0])
        return false;
    if (status->login != LOGIN_WORKS || probe->refused != 0 || probe->pool->login_ms != 0 || probe->new_is_walsender)
        return false;
    return !status->hung && !status->write_failed && probe->answer.module_output != MODULE_OUTPUT_NO_LEASE &&
           (probe->commit_since_us == 0 || clock_boot_us() - probe->commit_since_us < LATE_US);
}

/*
 * Returns whether the postmaster sleeps in its wait for connections, so that it would accept one. That costs a
 * hundredth of the process that a greeting makes it start. Whether such a process gets on is shown by the regular
 * login.
 */
static bool health_postmaster_listens(const struct probe *probe)
{
    const enum wait_channel channel = wait_channel_read(probe->postmaster.pid);

    return channel == CHANNEL_EPOLL || channel == CHANNEL_SELECT;
}

static bool health_postmaster_shows(const struct probe *probe, const char *file, const char *wanted)
{
    char text[4096];

    return proc_read(probe->postmaster.pid, file, text, sizeof text) > 0 && strstr(text, wanted);
}

/*
 * The order of the reads matters: a postmaster that has taken a signal sleeps in its main loop only after it has acted
 * on it. From PostgreSQL 16 on, that loop uses epoll, and SIGURG is always blocked. Earlier versions use select(),
 * which looks like a name lookup within a reload, but they block signals everywhere else.
 */
bool health_postmaster_is_idle(const struct probe *probe)
{
    if (!health_postmaster_shows(probe, "status", "\nShdPnd:\t0000000000000000\n"))
        return false;
    const enum wait_channel channel = wait_channel_read(probe->postmaster.pid);
    return channel == CHANNEL_EPOLL ||
           (channel == CHANNEL_SELECT && health_postmaster_shows(probe, "status", "\nSigBlk:\t0000000000000000\n"));
}

void health_greet(struct probe *probe, int64_t now_us)
{
    crowd_look(&probe->crowd, now_us);
    listening_watch(probe, now_us);
    if (now_us - probe->greeted_at_us >= rest_pace_ms(&probe->rest, probe->knock_ms, REST_KNOCK_MS) * MS)
        health_greet_now(probe, now_us);
}

void health_greet_now(struct probe *probe, int64_t now_us)
{
    if (probe->greeting)
        return;
    probe->greeted_at_us = now_us;
    probe->greeting_factor = crowd_factor(&probe->crowd);
    if (probe->postmaster.detached_at_us == 0 && health_is_calm(probe) && health_postmaster_listens(probe)) {
        probe->progress.postmaster_ran_at_us = now_us;
        health_test_commit(probe);
        return;
    }
    /* What delays a login may delay this answer too: PostgreSQL looks up the client's name before it. */
    probe->greeting = greeting_begin(probe->pool, probe->config->data_directory, probe->address.target.hostaddr,
                                     (int64_t)probe->patience_ms * probe->greeting_factor + probe->pool->login_ms,
                                     health_greeted, probe);
}

unsigned health_watch(struct probe *probe, int64_t now_us, unsigned every_ms)
{
    int64_t left_us = probe->commit_since_us + health_commit_us(probe) - now_us;

    if (probe->conn)
        probe->disk_wait.pid = 0;
    else if (probe->disk_wait.pid != 0 || now_us - probe->disk_wait.since_us >= DISK_SEARCH_US)
        disk_wait_look(&probe->disk_wait, probe->postmaster.pid, now_us);
    if (!probe->conn && probe->status.state == PG_PRIMARY)
        probe->status.clients_silent = !progress_sees_clients(&probe->progress, probe->postmaster.pid, now_us);
    bool hung = probe->status.hung;
    int64_t looked_at_us = probe->progress.looked_at_us;
    health_judge(probe);
    if (probe->status.hung != hung || (hung && probe->progress.looked_at_us != looked_at_us))
        pg_status_report(probe);
    if (probe->commit_since_us == 0)
        return every_ms;
    return left_us > 0 && left_us < every_ms * MS ? (unsigned)(left_us / MS) + 1 : every_ms;
}

bool health_standby_is_silent(const struct pg_status *before, const struct status_answer *now)
{
    for (uint32_t i = 0; before->state == PG_PRIMARY && i < before->walsender_count; i++) {
        const struct walsender_status *old = &before->walsenders[i];
        if (!old->synchronous || !old->streaming || lsn_cmp(old->flushed, before->end) >= 0)
            continue;
        for (uint32_t j = 0; j < now->walsender_count; j++)
            if (now->walsenders[j].pid == old->pid && now->walsenders[j].replied_us == old->replied_us)
                return true;
    }
    return false;
}
