/*
 * receive.c - ACT_RECEIVE: receives the primary's WAL for a delayed standby whose server does not receive it.
 *
 * PostgreSQL's startup process asks for a stream only when it has applied all WAL in pg_wal. A delayed standby whose
 * connection was lost would therefore receive nothing for as long as its delay. Cutting its WAL off behind the replayed
 * position does not help: the receiver then stops at the end of the old timeline, until startup has applied that.
 *
 * So pg_receivewal takes the place of the WAL receiver, with the same slot and name. What it confirms is on disk, and
 * the server has the file before anything reads its end of WAL. Startup finds these files in pg_wal when it comes
 * there.
 */
#include <unistd.h>

#include "base/path.h"
#include "guard/process.h"
#include "pg/actions/feedback.h"
#include "pg/actions/procedures.h"
#include "pg/actions/read_end.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/received.h"

#define RECEIVE_MS 60000 /* then other actions have their turn */
#define END_MS 1000

struct receive {
    struct feedback feedback; /* first, for feedback_send() */
    const char *data_directory;
    struct process program;
};

/* Also after an action that was cancelled: pg_receivewal has got its SIGKILL, and may still write until it is gone. */
static void receive_release(void *state)
{
    struct receive *receive = state;

    feedback_release(&receive->feedback);
    if (!receive->data_directory)
        return;
    int fd = process_open(receive->program.pid, receive->program.started);
    if (process_wait(fd, END_MS))
        (void)received_give(receive->data_directory, NULL); /* pg_open() and the next action try again */
    if (fd >= 0)
        (void)close(fd);
}

/* The server's own receiver has run since the server's start, and nothing was received for it since. */
static bool receive_server_knows_end(const struct probe *probe)
{
    return probe->received.at != 0 && !received_exists(probe->config->data_directory);
}

/* pg_receivewal can continue where it was. If raftmgrd was away, the server may have received later segments itself. */
static bool receive_has_begun(const struct action *action)
{
    const struct probe *probe = action->probe;
    struct timeline timeline;
    struct lsn start;

    return received_position(action->config->data_directory, probe->answer.segment_bytes, &timeline, &start) &&
           probe->answer.received.at <= start.at + probe->answer.segment_bytes;
}

static bool receive_must_read_end(const struct action *action)
{
    return !receive_has_begun(action) && !receive_server_knows_end(action->probe);
}

static bool receive_must_begin(const struct action *action)
{
    return !receive_has_begun(action);
}

static int receive_begin(struct action *action, struct err *err)
{
    const struct probe *probe = action->probe;
    bool known = receive_server_knows_end(probe);

    return received_begin(action->config->data_directory, known ? probe->status.timeline : probe->wal_end.timeline,
                          known ? lsn_max(probe->received, probe->answer.replayed) : probe->wal_end.end,
                          probe->answer.segment_bytes, err);
}

static int receive_ended(struct action *action, const struct child_end *end, struct err *err)
{
    (void)action;
    return err_set(err, ERR_COMMAND, "%s", end->problem[0] ? end->problem : "pg_receivewal has ended");
}

static int receive_time_over(struct action *action, struct err *err)
{
    (void)action;
    (void)err;
    return 0;
}

static int receive_run(struct action *action, struct err *err)
{
    const struct pg_config *config = action->config;
    const struct pg_conf *conf = &action->what.conf;
    struct receive *receive = action->state;
    const struct path path = received_path(config->data_directory, "");
    const char *const options[RECEIVEWAL_OPTIONS] = { "--slot", conf->slot, "--synchronous", "--status-interval=1" };

    int failed = action_receive_wal(action, conf->name, path.text, options, receive_ended, err);
    if (failed < 0)
        return failed;
    receive->data_directory = config->data_directory;
    (void)process_look(child_pid(action->child), &receive->program);
    return action_later(action, RECEIVE_MS, receive_time_over);
}

static const struct step receive_steps[] = {
    { "finding the end of the WAL on disk", step_read_end, receive_must_read_end },
    { "choosing where to begin", receive_begin, receive_must_begin },
    { "releasing the rows that its slot holds", feedback_send, ALWAYS },
    { "receiving WAL", receive_run, ALWAYS },
};

const struct procedure receive_procedure = { receive_steps, ARRAY_LEN(receive_steps), sizeof(struct receive),
                                             receive_release };
