/*
 * report.c - rmctl report: one archive for a bug report.
 *
 * It is needed most when something is broken. So a part that fails is listed in the archive and the others go on, and
 * whatever reads this host's disks runs in a thread that is abandoned after a time limit.
 */
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/json_text.h"
#include "base/memory.h"
#include "base/program.h"
#include "base/rand.h"
#include "base/text.h"
#include "base/tree.h"
#include "cli/control.h"
#include "cli/host/system.h"
#include "cli/report/parts.h"
#include "cli/report/target.h"
#include "cli/report/values.h"
#include "cli/rights/rights.h"
#include "cli/rights/stand_in.h"
#include "cli/say.h"
#include "cli/show/status_text.h"

#define DAEMON_WAIT_MS 5000
#define DISK_WAIT_S 20 /* for all parts together */
#define EVENTS_MAX 1000
#define PARTS_MAX 16
#define SCRATCH_BYTES (32U << 20)

struct report_work {
    struct report_source *source;
    struct label name;   /* of the directory in the archive */
    struct path scratch; /* has that directory */
    struct buf missing;  /* a line for each part that is missing or incomplete */
    struct err unwritten;
    bool abandoned; /* a thread may still read the source */
};

/* A thread's own data. It is never freed if the thread has been abandoned. */
struct report_job {
    pthread_t thread;
    bool started;
    const struct report_source *source;
    const struct report_part *part;
    struct cli *cli;
    struct buf text;
    struct err err;
    int failed;
};

static void *report_run_job(void *argument)
{
    struct report_job *job = argument;

    job->failed =
        job->part ? job->part->collect(job->source, &job->text, &job->err) : cli_load_settings(job->cli, &job->err);
    return NULL;
}

static struct report_job *report_begin_job(struct report_job wanted)
{
    struct report_job *job = memory_new(sizeof *job);

    *job = wanted;
    buf_init(&job->text, PART_BYTES_MAX);
    int number = pthread_create(&job->thread, NULL, report_run_job, job);
    job->started = number == 0;
    if (!job->started)
        job->failed = err_set_errno(&job->err, number, "could not start a thread");
    return job;
}

/* False: it still runs. */
static bool report_await_job(const struct report_job *job, int64_t until_us)
{
    const struct timespec until = { .tv_sec = until_us / 1000000 };

    return !job->started || pthread_timedjoin_np(job->thread, NULL, &until) == 0;
}

/* -- the files of the archive ------------------------------------------------------------------------------------- */

static void report_store(struct report_work *work, const char *file, const void *bytes, size_t length)
{
    if (!work->unwritten.code)
        (void)file_write(path_of("%s/%s/%s", work->scratch.text, work->name.text, file).text, bytes, length,
                         0600 | FILE_NEW, &work->unwritten);
}

/* The reason may quote a line of a configuration file, so the archive gets it redacted. */
static void report_miss(struct report_work *work, const char *what, const char *reason)
{
    say(SAY_WARNING, "missing or incomplete: %s: %s", what, reason);
    buf_print(&work->missing, "%s: ", what);
    redact_text(&work->source->redactor, reason, &work->missing);
    buf_add(&work->missing, "\n");
}

static void report_store_json(struct report_work *work, const char *file, json_t *value)
{
    values_redact_json(&work->source->redactor, value);
    char *text = json_dumps(value, JSON_INDENT(1));

    if (text)
        report_store(work, file, text, strlen(text));
    free(text);
}

/* It is made from the redacted object. */
static void report_store_status_text(struct report_work *work, json_t *object)
{
    AUTO(status) status = { 0 };
    char hint[HINT_SIZE] = "";
    struct err err;
    char *text = NULL;
    size_t length = 0;

    FILE *out = status_take(0, json_incref(object), &status, hint, &err) == 0 ? open_memstream(&text, &length) : NULL;
    if (!out)
        return;
    status_text(&status, true, &(struct page){ .out = out });
    if (fclose(out) == 0)
        report_store(work, "status.txt", text, length);
    free(text);
}

static void report_store_settings(struct report_work *work, const json_t *shown)
{
    static const char *const sections[] = { "cluster", "node", "postgresql" };
    AUTO(buf) text = { .max = PART_BYTES_MAX };

    for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
        json_t *section = json_object_get(shown, sections[i]);
        bool parameters = strcmp(sections[i], "postgresql") == 0;
        buf_print(&text, "# %s\n", sections[i]);
        for (void *at = json_object_iter(section); at; at = json_object_iter_next(section, at))
            (parameters ? values_put_parameter : values_put_setting)(&work->source->redactor, json_object_iter_key(at),
                                                                     json_text(json_object_iter_value(at)), &text);
    }
    report_store(work, "cluster-settings.conf", text.bytes, text.length);
}

/* -- collecting --------------------------------------------------------------------------------------------------- */

/* NULL: it has failed, and `files` are noted as missing. */
static json_t *report_ask(struct report_work *work, const char *request, json_t *arguments, const char *files)
{
    char path[PATH_SIZE];
    char hint[HINT_SIZE] = "";
    json_t *result = NULL;
    struct err err;

    if (control_ask(control_socket_path(&work->source->settings, path), request, arguments, DAEMON_WAIT_MS, &result,
                    hint, &err) < 0)
        report_miss(work, files, err.text);
    return result;
}

/* These requests only read the daemon's memory, so they need no majority. */
static void report_collect_from_daemon(struct report_work *work)
{
    json_auto_t *status = report_ask(work, "status", NULL, "status, events and the cluster's settings");

    work->source->daemon_answers = status != NULL;
    if (!status)
        return;
    values_allow_members(&work->source->redactor, status);
    report_store_json(work, "status.json", status);
    report_store_status_text(work, status);
    json_auto_t *events = report_ask(work, "cluster_event", json_pack("{s:i}", "limit", EVENTS_MAX), "events.json");
    if (events)
        report_store_json(work, "events.json", events);
    json_auto_t *why = report_ask(work, "why", NULL, "why.json");
    (void)json_object_del(why, "status");
    if (why)
        report_store_json(work, "why.json", why);
    json_auto_t *settings = report_ask(work, "config_show", NULL, "cluster-settings.conf");
    if (settings)
        report_store_settings(work, settings);
}

static void report_collect_from_host(struct report_work *work)
{
    struct report_job *jobs[PARTS_MAX];
    size_t count = 0;
    int64_t until_us = clock_wall_us() + DISK_WAIT_S * INT64_C(1000000);

    for (const struct report_part *part = report_parts; part->file && count < PARTS_MAX; part++)
        if (!part->needs_postgresql || work->source->settings.node_kind == NODE_DATA)
            jobs[count++] = report_begin_job((struct report_job){ .source = work->source, .part = part });
    for (size_t i = 0; i < count; i++) {
        struct report_job *job = jobs[i];
        if (!report_await_job(job, until_us)) {
            work->abandoned = true;
            report_miss(work, job->part->file, "it could not be read in time, so its disk may hang");
            continue;
        }
        if (job->failed || job->text.failed)
            report_miss(work, job->part->file, job->failed ? job->err.text : "it is too large");
        if (job->text.length > 0)
            report_store(work, job->part->file, job->text.bytes, job->text.length);
        buf_release(&job->text);
        free(job);
    }
}

/* A file with errors gives the settings that could be read. ret_problem says why others may be missing. */
static int report_load_settings(struct cli *cli, struct report_source *ret, struct err *ret_problem, struct err *err)
{
    struct report_job *job = report_begin_job((struct report_job){ .cli = cli });
    bool ended = report_await_job(job, clock_wall_us() + DISK_WAIT_S * INT64_C(1000000));
    bool job_failed = ended && job->failed;
    struct system_user usual;

    if (job_failed)
        *ret_problem = job->err;
    if (ended)
        free(job);
    else
        (void)err_set(ret_problem, ERR_TIMEOUT, "the configuration could not be read in time, so a disk may hang");
    stand_in_stay_tied(); /* that thread has changed the user */
    /* The node's user is not known then, so the parts are collected as the usual one. */
    if (!ended && cli->config_path[0] && rights_must_drop() && system_find_user("postgres", &usual, NULL) == 0) {
        settings_init(&cli->settings);
        rights_drop(usual.uid);
    }
    if (!cli->config_path[0] || (ended ? job_failed && access(cli->config_path, R_OK) < 0 : rights_must_drop())) {
        *err = *ret_problem;
        return -(int)err->code;
    }
    ret->settings = cli->settings;
    settings_derive(&ret->settings);
    (void)text_copy(ret->config_path, sizeof ret->config_path, cli->config_path);
    redactor_init(&ret->redactor);
    redactor_allow(&ret->redactor, ret->config_path);
    values_allow_settings(&ret->redactor, &ret->settings);
    return 0;
}

/* -- the archive -------------------------------------------------------------------------------------------------- */

static struct label report_make_name(const struct settings *settings)
{
    const time_t now_s = clock_wall_us() / 1000000;
    const char *node = settings->node_name;
    char moment[32] = "";
    struct tm utc;

    (void)strftime(moment, sizeof moment, "%Y%m%d-%H%M%S", gmtime_r(&now_s, &utc));
    return label_of("raftmgr-report-%s-%s", redact_is_plain(node, strlen(node), "_-.") ? node : "node", moment);
}

static void report_store_notes(struct report_work *work)
{
    AUTO(buf) text = { .max = PART_BYTES_MAX };

    buf_print(&text,
              "Made by \"rmctl report\" at %s.\n\n"
              "Passwords, keys, commands and SQL text are left out. " REDACTED " stands for such a value, or for\n"
              "the rest of a message from the first word on that raftmgr does not know. Of PostgreSQL's log, only\n"
              "messages about starting, stopping, recovery, replication and archiving are kept, in English.\n\n"
              "missing.txt lists what could not be collected.\n",
              clock_wall_text(clock_wall_us()).text);
    report_store(work, "README.txt", text.bytes, text.length);
    if (work->missing.length == 0)
        buf_add(&work->missing, "Nothing is missing.\n");
    report_store(work, "missing.txt", work->missing.bytes, work->missing.length);
}

/* Checks the target, or stores the archive there. Root does that for its own command, in its own directory. */
static int report_use_target(struct cli *cli, const struct report_work *work, const struct buf *archive,
                             struct err *err)
{
    AUTO(buf) hint = { .max = HINT_SIZE };

    int failed = rights_of_root()
                     ? root_ask(ROOT_STORE_REPORT, ROOT_WORDS_OF(work->name.text, archive ? "store" : "check"), archive,
                                &hint, err)
                     : report_target_use(&cli->options, work->name.text, archive, &hint, err);
    (void)text_print(cli->hint, sizeof cli->hint, "%.*s", (int)hint.length, hint.bytes ? (const char *)hint.bytes : "");
    return failed;
}

static int report_pack(struct cli *cli, const struct report_work *work, struct err *err)
{
    const struct path archive = path_of("%s/archive.tar.gz", work->scratch.text);
    const char *const argv[] = { "timeout", "60",         "tar", "--owner=0",        "--group=0",     "--force-local",
                                 "-czf",    archive.text, "-C",  work->scratch.text, work->name.text, NULL };
    const char *const env[] = { "TAR_OPTIONS=", NULL };
    AUTO(buf) bytes = { .max = PART_BYTES_MAX };

    int failed = program_run(&(struct program){ .argv = argv, .env = env, .name = "tar", .tied = true }, err);
    if (!failed)
        failed = file_read(archive.text, &bytes, err);
    return failed ? failed : report_use_target(cli, work, &bytes, err);
}

/*
 * The parts are gathered beside the archive, since the disk of /tmp may be the one that is full. The node's user may
 * not be able to write to root's directory, so root's command prefers a file system in memory.
 */
static struct path report_find_scratch(const struct report_work *work, const char *path)
{
    const char *const places[] = { "/dev/shm", work->source->settings.runtime_directory, "/tmp", "/var/tmp" };

    for (size_t i = 0; i < ARRAY_LEN(places) && rights_of_root(); i++)
        if (access(places[i], W_OK) == 0 && file_room(places[i], 0) > SCRATCH_BYTES)
            return path_of("%s", places[i]);
    return rights_of_root() ? path_of("/tmp") : path_parent(path);
}

static int report_write(struct cli *cli, struct report_work *work, const struct err *problem, struct err *err)
{
    const struct path path = report_target_path(&cli->options, work->name.text);

    work->scratch =
        path_of("%s/.raftmgr-report-%016" PRIx64, report_find_scratch(work, path.text).text, rand_identity());
    int failed = report_use_target(cli, work, NULL, err);
    if (!failed)
        failed = file_make_directory(work->scratch.text, 0700 | FILE_NEW, err);
    if (failed)
        return failed;
    (void)file_make_directory(path_of("%s/%s", work->scratch.text, work->name.text).text, 0700, &work->unwritten);
    if (problem->code)
        report_miss(work, "raftmgr.conf", problem->text);
    report_collect_from_daemon(work);
    report_collect_from_host(work);
    report_store_notes(work);
    *err = work->unwritten;
    failed = err->code ? -(int)err->code : report_pack(cli, work, err);
    (void)tree_remove(work->scratch.text, 0, NULL);
    if (failed)
        return failed;
    puts(path.text);
    say(SAY_HINT, "the archive has the names and addresses of your hosts, but no passwords, keys or SQL text. For a "
                  "problem with a failover, make one on every node");
    return 0;
}

int run_report(struct cli *cli, struct err *err)
{
    static struct report_source source; /* an abandoned thread may read it until the process ends */
    struct report_work work = { .source = &source, .missing.max = PART_BYTES_MAX };
    struct err problem = { 0 };

    cli->reports = true;
    int failed = report_load_settings(cli, &source, &problem, err);
    if (failed)
        return failed;
    cli->hint[0] = '\0';
    work.name = report_make_name(&source.settings);
    failed = report_write(cli, &work, &problem, err);
    buf_release(&work.missing);
    if (!work.abandoned)
        redactor_release(&source.redactor);
    return failed;
}
