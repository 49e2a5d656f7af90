/* holders.c - see holders.h. */
#include "core/server/holders.h"

#define NEVER INT64_MAX
#define AHEAD_US INT64_C(2000000)
#define STANDBY_US INT64_C(2000000)
#define UNEXPLAINED_US INT64_C(3000000) /* no walsender is seen to be the cause, so each may be */
#define ARCHIVER_US INT64_C(5000000)    /* for its backlog, and for one archive_command */
#define ASLEEP_US INT64_C(2500000)      /* from the first SIGTERM until the clean shutdown is given up */
#define BUSY_US INT64_C(5000000)        /* the same for a process that computes: it may be on its way out */
#define PROMOTION_US INT64_C(1000000)   /* the sessions that the startup process has named are gone by then */

static int64_t holder_sender_patience_us(const struct stop_holder *holder, const struct stop_progress *stop)
{
    int64_t usual_us = holder->kind == HOLDER_STANDBY ? STANDBY_US : HOLDERS_PATIENCE_US;

    if (stop->phase == STOP_SENDERS && holder->kind == HOLDER_DECODER)
        return stop->decoders_us + usual_us;
    if (stop->phase == STOP_SENDERS)
        return holder->congested ? usual_us : stop->decoders_us + UNEXPLAINED_US;
    return stop->phase == STOP_LAST ? usual_us : NEVER;
}

/* For how long the phase waits for the process. */
static int64_t holder_patience_us(const struct stop_holder *holder, const struct stop_progress *stop)
{
    switch (holder->kind) {
    case HOLDER_SESSION:
    case HOLDER_SUMMARIZER:
        return stop->planned && stop->phase == STOP_SESSIONS ? HOLDERS_PATIENCE_US : NEVER;
    case HOLDER_ARCHIVER:
        if (!stop->planned || stop->phase != STOP_LAST)
            return NEVER;
        return holder->program_us >= ARCHIVER_US ? HOLDERS_PATIENCE_US : ARCHIVER_US;
    case HOLDER_STANDBY:
        /* A failover may follow, and needs what this standby still takes. */
        if (!stop->clients_wait && holder->still_us < UNEXPLAINED_US)
            return NEVER;
        return holder_sender_patience_us(holder, stop);
    case HOLDER_DECODER:
    case HOLDER_CLIENT:
        return holder_sender_patience_us(holder, stop);
    default:
        return NEVER;
    }
}

/* An archive_command is given its time, and is ended then. */
static bool holder_is_hopeless(const struct stop_holder *holder, const struct stop_progress *stop, int64_t patience_us)
{
    int64_t usual_us = holder->state == 'R' ? BUSY_US : ASLEEP_US;
    int64_t limit_us = holder->kind == HOLDER_SUMMARIZER ? HOLDERS_SUMMARIZER_US : usual_us;
    bool archives = holder->kind == HOLDER_ARCHIVER && holder->program_us > 0;

    if (!stop->planned || (archives && holder->program_us < ARCHIVER_US + limit_us))
        return false;
    if (holder->kind == HOLDER_STANDBY && holder->still_us < UNEXPLAINED_US + limit_us)
        return false;
    return stop->phase_us - patience_us >= limit_us && stop->quiet_us >= limit_us;
}

/* Nothing shows for which process the startup process waits. So each one goes that may not be listening. */
static enum holder_remedy holder_decide_in_promotion(const struct stop_holder *holder, const struct stop_progress *stop)
{
    if (holder->state == 'T')
        return REMEDY_CONTINUE;
    if (holder->kind == HOLDER_CHECKPOINTER && holder->program_us >= HOLDERS_PATIENCE_US)
        return REMEDY_END_PROGRAMS;
    if (!stop->startup_sleeps || stop->phase_us < PROMOTION_US)
        return REMEDY_WAIT;
    if (holder->kind == HOLDER_SESSION)
        return holder->program_us > 0 ? REMEDY_END_BOTH : REMEDY_END;
    if (holder->kind == HOLDER_ARCHIVER && holder->program_us > 0)
        return REMEDY_END_PROGRAMS;
    return holder->congested ? REMEDY_END : REMEDY_WAIT;
}

enum holder_remedy holder_decide(const struct stop_holder *holder, const struct stop_progress *stop)
{
    int64_t patience_us = holder_patience_us(holder, stop);

    if (stop->phase == STOP_RECOVERY)
        return holder_decide_in_promotion(holder, stop);
    if (stop->phase_us < (stop->phase == STOP_AHEAD ? AHEAD_US : HOLDERS_PATIENCE_US))
        return REMEDY_WAIT;
    if (holder->state == 'D') /* no signal reaches a process that waits for a disk */
        return REMEDY_WAIT;
    if (holder->state == 'T' && stop->planned)
        return REMEDY_CONTINUE;
    /* archive_cleanup_command, which may be left from the time as a standby */
    if (holder->kind == HOLDER_CHECKPOINTER && holder->program_us >= AHEAD_US)
        return REMEDY_END_PROGRAMS;
    if (stop->phase_us < patience_us)
        return REMEDY_WAIT;
    if (holder_is_hopeless(holder, stop, patience_us))
        return REMEDY_GIVE_UP;
    bool spared = holder->kind == HOLDER_ARCHIVER && holder->program_us < ARCHIVER_US;
    return holder->program_us > 0 && !spared ? REMEDY_END_BOTH : REMEDY_END;
}
