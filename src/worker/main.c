/* main.c - raftmgr-worker: carries out one task. See work.h and rejoin.h. */
#include "pg/connections/known_servers.h"
#include "worker/archive_get.h"
#include "worker/source/source.h"
#include "worker/warm/warm.h"
#include "worker/work.h"

#include "base/file.h"
#include "base/no_core.h"
#include "base/our_file.h"
#include "pg/files/restore_filter.h"
#include "pg/files/warm_order.h"
#include "pg/node_config.h"
#include "worker/kept.h"
#include "worker/rejoin.h"
#include "worker/saved_wal_task.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

typedef int (*task_fn)(struct work *work, struct err *err);

static const task_fn tasks[][2] = {
    [WORK_CHECK] = { upgrade_check, NULL },
    [WORK_FETCH] = { NULL, restore_fetch },
    [WORK_MAKE] = { upgrade_make, restore_make },
    [WORK_BUILD] = { upgrade_build, restore_build },
    [WORK_DISCARD] = { generation_discard, generation_discard },
    [WORK_SWITCH] = { generation_switch, generation_switch },
    [WORK_SETTLE] = { upgrade_settle, restore_settle },
    [WORK_CHORES] = { upgrade_chores, restore_chores },
    [WORK_FINISH] = { generation_finish, generation_finish },
    [WORK_SEND] = { send_answer, send_answer },
    [WORK_LOOK] = { candidate_look, candidate_look },
    [WORK_BACKUPS] = { restore_watch, restore_watch },
};

/* raftmgrd has died. The programs of this task may have started others. */
static void main_end_group(int number)
{
    (void)number;
    (void)kill(getpgrp() == getpid() ? 0 : getpid(), SIGKILL);
}

static int main_read_order(struct work *work, int argc, char **argv, struct err *err)
{
    struct work_order *order = &work->order;

    if (argc < 4 || strcmp(argv[1], "-f") != 0 || work_named(argv[3]) == WORK_NONE)
        return err_set(err, ERR_USAGE, "raftmgrd runs this program: use 'rmctl upgrade' or 'rmctl restore'");
    work->config_path = argv[2];
    order->task = work_named(argv[3]);
    for (int i = 4; i < argc; i++) {
        int failed = work_order_read(order, argv[i], err);
        if (failed)
            return failed;
    }
    if (order->wish.kind > CHANGE_RESTORE || !tasks[order->task][order->wish.kind])
        return err_set(err, ERR_USAGE, "this kind of change has no task '%s'", argv[3]);
    return 0;
}

/* The worker of an earlier daemon may still be ending. The lock lasts until this process ends. */
static int main_take_lock(const struct work *work, struct err *err)
{
    const struct path path = path_of("%s/lock", work->home.text);
    int lock = open(path.text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    return lock >= 0 && flock(lock, LOCK_EX) == 0 ? 0 : err_set_errno(err, errno, "could not lock '%s'", path.text);
}

static int main_read_settings(struct work *work, struct err *err)
{
    static struct settings_reader reader;

    int failed = node_config_read(work->config_path, &work->settings, &reader, err);
    if (failed && !node_config_read_literally(work->config_path, &work->settings))
        return failed;
    pg_config_take(&work->config, &work->settings);
    known_servers_use(work->config.state_directory);
    work->home = our_file_path(OUR_FILE_CHANGE, work->settings.state_directory);
    return 0;
}

static int main_run_task(struct work *work, struct err *err)
{
    const bool runs_beside = work->order.task == WORK_SEND || work->order.task == WORK_BACKUPS;
    int failed = main_read_settings(work, err);

    if (!failed && !runs_beside && !file_exists(work->home.text))
        failed = file_make_directory(work->home.text, 0700, err);
    if (!failed && !runs_beside)
        failed = main_take_lock(work, err);
    /* That worker may have changed the paths. */
    if (!failed)
        failed = main_read_settings(work, err);
    if (failed)
        return failed;
    failed = tasks[work->order.task][work->order.wish.kind](work, err);
    /* post_upgrade may wait for an operator, and the old WAL need not wait for that. */
    int unarchived = work->order.task == WORK_SETTLE ? kept_archive(work, failed ? NULL : err) : 0;
    work_end_notes(work);
    return failed ? failed : unarchived;
}

/* A worker that was killed may still be in a call of the kernel. The lock lasts until this process ends. */
static int main_await_last_rejoin(const char *state_directory, struct err *err)
{
    int lock = open(state_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (lock < 0)
        return err_set_errno(err, errno, "could not open directory '%s'", state_directory);
    (void)flock(lock, LOCK_EX); /* not every file system locks a directory */
    return 0;
}

/* If the daemon has died already, the first line ends this process by SIGPIPE. */
static int main_rejoin(void)
{
    static char words[REJOIN_ORDER_BYTES_MAX];
    static struct rejoin_task task;
    struct err err = { 0 };

    task.daemon = stdout;
    if (rejoin_order_read(words, isatty(STDIN_FILENO) ? 0 : fread(words, 1, sizeof words, stdin), &task.order, &err) <
        0) {
        (void)fprintf(stderr, "ERROR: %s\n", err.text);
        return err_exit_status(err.code);
    }
    known_servers_use(task.order.config.state_directory);
    int failed = main_await_last_rejoin(task.order.config.state_directory, &err);
    if (!failed)
        failed = rejoin_run(&task, &err);
    rejoin_say(&task, REJOIN_END "%d %s", -failed, failed ? err.text : "");
    return failed ? err_exit_status(err.code) : 0;
}

static void main_put_line(void *ctx, const char *word)
{
    (void)ctx;
    (void)printf("%.*s\n", (int)strcspn(word, "\n"), word);
}

/* Only raftmgrd gives these orders, and it never runs as root on a data node. The unit tests may give them as root. */
static bool main_is_internal(const char *option)
{
    return strcmp(option, REJOIN_OPTION) == 0 || strcmp(option, SOURCE_OPTION) == 0 ||
           strcmp(option, SAVED_WAL_OPTION) == 0 || strcmp(option, WARM_OPTION) == 0;
}

int main(int argc, char **argv)
{
    static struct work work;
    struct err err = { 0 };

    bool dumps = argc > 0 && strcmp(path_name(argv[0]), "pg_dump") == 0;
    if (!dumps && argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("raftmgr-worker %s\n", RAFTMGR_VERSION) < 0;
    /* Each task works on files of PostgreSQL's user. Without arguments, the usage is printed below. */
    if (geteuid() == 0 && (dumps || (argc > 1 && !main_is_internal(argv[1])))) {
        (void)fputs("ERROR: this program must not run as root\n", stderr);
        return err_exit_status(ERR_CONFIG);
    }
    if (dumps)
        return upgrade_dump_main(argc, argv);
    no_core_begin();
    if (argc == 5 && strcmp(argv[1], RESTORE_FILTER_OPTION) == 0)
        return archive_get(argv[2], argv[3], argv[4]);
    if (argc > 3 && strcmp(argv[argc - 3], "--wal") == 0)
        return main_read_order(&work, argc - 3, argv, &err) < 0 || main_read_settings(&work, &err) < 0
                   ? fprintf(stderr, "ERROR: %s\n", err.text) > 0
                   : restore_wal(&work, argv[argc - 2], argv[argc - 1]);
    if (argc == 2 + SAVED_WAL_WORDS && strcmp(argv[1], SAVED_WAL_OPTION) == 0)
        return saved_wal_task_main(argv + 2); /* it completes its copy even if raftmgrd ends */
    (void)signal(SIGTERM, main_end_group);
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (argc == 2 && strcmp(argv[1], SOURCE_OPTION) == 0)
        return source_main();
    if (argc == 2 && strcmp(argv[1], WARM_OPTION) == 0)
        return warm_main();
    if (argc == 3 && strcmp(argv[1], REJOIN_OPTION) == 0)
        return main_rejoin();
    (void)signal(SIGPIPE, SIG_IGN);
    if (main_read_order(&work, argc, argv, &err) < 0) {
        (void)fprintf(stderr, "ERROR: %s\n", err.text);
        return err_exit_status(err.code);
    }
    work.result.code = main_run_task(&work, &err);
    if (work.result.code != 0)
        (void)text_copy(work.result.text, sizeof work.result.text, err.text);
    if (work.result.code != 0)
        (void)fprintf(stderr, "ERROR: %s\n", err.text);
    if (work.order.task < WORK_SEND)
        work_result_write(&work.result, main_put_line, NULL);
    return work.result.code != 0 ? err_exit_status(err.code) : 0;
}
