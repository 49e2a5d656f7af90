/* rejoin.c - what these tasks tell the daemon. See rejoin.h. */
#include "worker/rejoin.h"

#include "base/text.h"
#include "pg/clone/clone.h"
#include "pg/files/rewound.h"

#define FAILED " failed: "
#define KILLED " was killed"
#define STATUS_OF_SIGNALS 128

struct compare_order rejoin_compare_order(const struct rejoin_task *task, struct pg_conn *source,
                                          enum compare_scope scope)
{
    const struct pg_config *config = &task->order.config;
    const struct pg_action *what = &task->order.what;
    const bool of_primary = what->conf.upstream >= 0;
    struct rewound_note note;
    struct control control;

    const bool rewound = rewound_is_interrupted(config) || (control_read(config->data_directory, &control, NULL) == 0 &&
                                                            rewound_lacks_wal(config, &control));
    (void)rewound_read(config, &note);
    const bool forks_earlier = rewound && note.fork.at != 0 && (what->fork.at == 0 || note.fork.at < what->fork.at);
    return (struct compare_order){ .own = config->data_directory,
                                   .own_runs = what->kind == ACT_CHECK_CLONE,
                                   .server = source,
                                   .keeper_name = of_primary ? "the primary's data" : "the source's data",
                                   .scope = scope,
                                   .fork = forks_earlier ? note.fork : what->fork,
                                   .mixed = rewound };
}

void rejoin_say(const struct rejoin_task *task, const char *format, ...)
{
    char line[ERR_TEXT_MAX];

    if (!task->daemon)
        return;
    TEXT_PRINT_ARGUMENTS(line, sizeof line, format);
    (void)fprintf(task->daemon, "%.*s\n", (int)strcspn(line, "\n"), line);
    (void)fflush(task->daemon);
}

void rejoin_step(struct rejoin_task *task, const char *name)
{
    assert(name[0]);
    task->wait = COPY_GOES_ON;
    rejoin_say(task, REJOIN_STEP "%s", name);
}

void rejoin_waits(struct rejoin_task *task, enum copy_wait wait)
{
    task->wait = wait;
    rejoin_say(task, REJOIN_PROGRESS "%d 0 0", (int)wait);
}

bool rejoin_hear(struct rejoin_task *task, const char *line)
{
    uint64_t done_kb = 0;
    uint64_t total_kb = 0;
    bool waits = strncmp(line, CLONE_WAITS_LINE, strlen(CLONE_WAITS_LINE)) == 0;
    bool reports = clone_read_progress(line, &done_kb, &total_kb);

    rejoin_say(task, REJOIN_PROGRESS "%d %" PRIu64 " %" PRIu64, (int)(waits ? COPY_WAITS_CHECKPOINT : task->wait),
               reports ? done_kb * 1024 : 0, reports ? total_kb * 1024 : 0);
    return reports;
}

int rejoin_explain(enum err_code code, int status, struct err *err)
{
    const struct err was = *err;
    const char *reason = strstr(was.text, FAILED);
    const char *killed = strstr(was.text, KILLED);

    assert(was.code != ERR_OK);
    if (reason)
        return err_set(err, code, "%.*s: exited with status %d: %s", (int)(reason - was.text), was.text, status,
                       reason + strlen(FAILED));
    if (killed)
        return err_set(err, code, "%.*s: killed by signal %d", (int)(killed - was.text), was.text,
                       status - STATUS_OF_SIGNALS);
    return err_set(err, code, "%s", was.text);
}
