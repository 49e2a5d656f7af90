/* slow_login.c - see slow_login.h. */
#include "pg/status/slow_login.h"

#include "base/clock.h"

#define PATIENT_MS 60000
#define USUAL_MS 500
#define TOLD_MS 3000

/* It takes the place of the quick attempt that may be under way. */
static void slow_login_ended(void *ctx, const struct conn_answer *answer)
{
    struct probe *probe = ctx;
    struct conn *conn = probe->slow_conn;

    probe->slow_conn = NULL;
    if (answer->timed_out) {
        conn_drop(conn);
        return;
    }
    conn_drop(probe->new_conn);
    probe->new_conn = conn;
    probe->new_is_walsender = false;
    probe->new_asked_at_us = probe->slow_tried_at_us;
    probe_new_opened(probe, answer);
}

void slow_login_note(struct probe *probe, const struct conn_answer *answer)
{
    int64_t now_us = clock_boot_us();
    int64_t took_ms = (now_us - probe->new_asked_at_us) / 1000;
    struct conn_target target = probe->address.target;

    if (answer->login == LOGIN_UNREACHED)
        return;
    if (!answer->timed_out) {
        probe->pool->login_ms = took_ms <= USUAL_MS ? 0 : took_ms < PATIENT_MS / 2 ? 2 * took_ms : PATIENT_MS;
        /* A login that has waited for the postmaster to get a file descriptor was not slow itself. */
        probe->status.login_ms = took_ms >= TOLD_MS && probe->status.login != LOGIN_NO_FILES ? (uint32_t)took_ms : 0;
        conn_drop(probe->slow_conn);
        probe->slow_conn = NULL;
    } else if (!probe->slow_conn) {
        target.as_client = target.lasting = true;
        probe->slow_tried_at_us = now_us;
        probe->slow_conn = conn_open(probe->pool, &target, PATIENT_MS, slow_login_ended, probe);
    }
}
