/*
 * candidate_config.c - the configuration of a candidate that no application reaches. See candidate.h.
 *
 * The node's files cannot serve as they are: they name the present directories, and include the settings of the present
 * server. So all their lines are put into one file, without those by which a server reaches beyond its directory.
 */

#include "base/file.h"
#include "base/our_file.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/connections/server_signal.h"
#include "pg/files/named_paths.h"
#include "pg/files/parameters.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/signal_files.h"
#include "worker/candidate.h"
#include "worker/layout.h"

#define OUTPUT_BYTES_MAX (1U << 20)
#define NO_TRIGGER_FILE_MAJOR 16
#define NO_STATS_FILES_MAJOR 15
#define SUMMARIES_MAJOR 17

/* These go on the command line, where they also win over ALTER SYSTEM. */
static const char *const alone[] = {
    "listen_addresses=",
    "unix_socket_group=",
    "unix_socket_permissions=0700",
    "archive_mode=off",
    "archive_cleanup_command=",
    "recovery_end_command=",
    "primary_conninfo=",
    "primary_slot_name=",
    "hot_standby=on",
    "wal_log_hints=on", /* without it, a reader would change files that an upgrade shares with the old data */
    "restart_after_crash=off",
    "cluster_name=candidate",
    "update_process_title=on",
    "logging_collector=off",
    "log_destination=stderr",
    "log_min_messages=warning",
    "log_line_prefix=%m ",
    "lc_messages=C",
};

/* The present server needs its memory. */
static const char *const beside[] = { "shared_buffers=128MB", "huge_pages=off", "ssl=off" };

struct flat {
    unsigned major;
    struct buf text;
};

static void flat_release(struct flat *flat)
{
    buf_release(&flat->text);
}

static void flat_put(struct flat *flat, const char *name, const char *value)
{
    settings_text_put_setting(&flat->text, name, value);
}

static void flat_take(void *ctx, const char *file, const char *name, const char *value)
{
    struct flat *flat = ctx;
    /* raftmgrd would write a shared parameter again. */
    bool dropped = places_is_dropped(name, flat->major) && strcmp(path_name(file), SHARED_FILE) != 0;

    if (strcmp(path_name(file), SETTINGS_FILE) != 0 && strcmp(path_name(file), LIMIT_FILE) != 0 &&
        !settings_text_is_include(name) && !settings_text_owns(name) && !dropped &&
        strcmp(name, "external_pid_file") != 0 && strncmp(name, "recovery_target", strlen("recovery_target")) != 0)
        flat_put(flat, name, value);
}

static int flat_make(const struct work *work, const struct places *places, struct flat *flat, struct err *err)
{
    struct layout *layout;

    flat->major = places->major;
    buf_init(&flat->text, SETTINGS_BYTES_MAX);
    int failed = layout_read(work, &layout, err);
    if (failed)
        return failed;
    const struct pg_config source = places_config_source(work, layout);
    named_paths_each_setting(&source, flat_take, flat);
    flat_put(flat, "data_directory", places->data.text);
    flat_put(flat, "wal_log_hints", "on");
    return file_make_directory(places->config.text, 0700, err);
}

static int flat_write(const struct places *places, const char *name, const struct flat *flat, struct err *err)
{
    if (flat->text.failed)
        return err_set(err, ERR_TOO_BIG, "the configuration of PostgreSQL is too large");
    return candidate_put_file(places, name, flat->text.bytes, flat->text.length, err);
}

/* --- what the next version refuses --- */

struct refusal {
    char names[TEXT_SIZE / 2];
    char first[NAME_SIZE];
    struct path file; /* that has the first one */
};

static void refusal_find_file(void *ctx, const char *file, const char *name, const char *value)
{
    struct refusal *refusal = ctx;

    (void)value;
    if (text_is_same(name, refusal->first))
        refusal->file = path_of("%s", file);
}

static int refusal_explain(const struct pg_config *source, unsigned major, const char *output, struct err *err)
{
    static const char before[] = "parameter \"";
    struct refusal refusal = { 0 };
    char name[NAME_SIZE];

    for (const char *at = output; (at = strstr(at, before)) != NULL;) {
        at += strlen(before);
        (void)text_print(name, sizeof name, "%.*s", (int)strcspn(at, "\""), at);
        if (!refusal.names[0])
            (void)text_copy(refusal.first, sizeof refusal.first, name);
        if (strstr(output, text_of("%s%s\"", before, name).text) == at - strlen(before)) /* its first mention */
            text_list_add(refusal.names, sizeof refusal.names, "%s", name);
    }
    if (!refusal.names[0])
        return err_set(err, ERR_CONFIG, "PostgreSQL %u refuses the configuration: %.*s", major,
                       (int)strcspn(output, "\n"), output);
    named_paths_each_setting(source, refusal_find_file, &refusal);
    if (strcmp(path_name(refusal.file.text), SHARED_FILE) == 0)
        return err_set(err, ERR_CONFIG, "PostgreSQL %u refuses %s: run \"rmctl config reset %s\"", major, refusal.names,
                       shell_word(refusal.first).text);
    return err_set(err, ERR_CONFIG, "PostgreSQL %u refuses %s: remove or correct that, first in '%s'", major,
                   refusal.names, refusal.file.text);
}

/* The server reads its configuration, and ends. `output` gets its messages. */
static int refusal_ask(const struct work *work, const struct places *places, const char *file, struct buf *output,
                       struct err *err)
{
    const struct path program = path_of("%s/postgres", places->bindir.text);
    const struct path setting = text_of("config_file=%s", file);
    const char *const argv[] = { "sh",
                                 "-c",
                                 "exec \"$@\" 2>&1",
                                 "sh",
                                 program.text,
                                 "-C",
                                 "work_mem",
                                 "-D",
                                 places->data.text,
                                 "-c",
                                 setting.text,
                                 "-c",
                                 "lc_messages=C",
                                 "-c",
                                 "log_line_prefix=",
                                 NULL };

    buf_init(output, OUTPUT_BYTES_MAX);
    return work_run(work, &(struct program){ .argv = argv, .output = output }, err);
}

bool candidate_runs(const struct places *places)
{
    return server_signal(places->data.text, 0, NULL) > 0;
}

/* ERR_CONFIG names the settings that the candidate's version refuses. */
static int candidate_check_settings(struct work *work, const struct places *places, struct err *err)
{
    const char *name = candidate_runs(places) ? "check.conf" : "postgresql.conf";
    AUTO(flat) flat = { 0 };
    AUTO(buf) of_lines = { 0 };
    AUTO(buf) of_files = { 0 };

    int failed = flat_make(work, places, &flat, err);
    if (!failed)
        failed = flat_write(places, name, &flat, err);
    if (failed)
        return failed;
    const struct pg_config source = places_config_source(work, layout_storage());
    failed = refusal_ask(work, places, path_of("%s/%s", places->config.text, name).text, &of_lines, err);
    if (failed)
        return of_lines.length ? refusal_explain(&source, places->major, (const char *)of_lines.bytes, err) : failed;
    /* That file has only the lines that can be read. The next generation has no earlier configuration to start with. */
    const struct path main_conf = settings_file_main_path(&source);
    (void)refusal_ask(work, places, main_conf.text, &of_files, NULL);
    for (char *rest = (char *)of_files.bytes, *line; (line = strsep(&rest, "\n"));) {
        const char *reason = strstr(line, "syntax error in");
        reason = reason ? reason : strstr(line, "could not open configuration");
        if (reason && !strstr(reason, SETTINGS_FILE) && !strstr(reason, "/latch-"))
            return err_set(err, ERR_CONFIG, "correct PostgreSQL's configuration first: %s", reason);
    }
    return 0;
}

int places_configure(struct work *work, const struct places *places, struct err *err)
{
    int has_config = places_take_config(work, places, err);

    if (has_config <= 0)
        return has_config;
    int failed = candidate_check_settings(work, places, err);
    if (!failed && file_exists(path_of("%s/PG_VERSION", places->data.text).text))
        failed = data_directory_make(places->data.text, path_of("%s/pg_replslot", places->data.text).text, err);
    return failed ? failed : signal_files_make_standby(places->data.text, err);
}

/* --- a start --- */

static int arguments_add(struct words *words, const char *setting, struct err *err)
{
    int failed = words_add(words, "-c", err);

    return failed ? failed : words_add(words, setting, err);
}

static int arguments_add_all(const struct work *work, const struct places *places, struct words *words, struct err *err)
{
    const char *config = places->config.text;
    const struct path own[] = {
        text_of("config_file=%s/postgresql.conf", config),
        text_of("hba_file=%s/pg_hba.conf", config),
        text_of("ident_file=%s/pg_ident.conf", config),
        text_of("external_pid_file=%s/pid", config),
        text_of("port=%s", CANDIDATE_PORT),
        text_of("unix_socket_directories=\"%s\"", candidate_socket_directory(work).text),
    };
    int failed = 0;

    for (size_t i = 0; i < ARRAY_LEN(own) && !failed; i++)
        failed = arguments_add(words, own[i].text, err);
    for (size_t i = 0; i < ARRAY_LEN(alone) && !failed; i++)
        failed = arguments_add(words, alone[i], err);
    for (size_t i = 0; i < ARRAY_LEN(beside) && !failed && !places->real; i++)
        failed = arguments_add(words, beside[i], err);
    /* Its copy is never kept, and a repeated drill makes a new one. */
    if (!failed && work->order.wish.drill)
        failed = arguments_add(words, "fsync=off", err);
    if (!failed && places->major < NO_STATS_FILES_MAJOR)
        failed = arguments_add(words, "stats_temp_directory=pg_stat_tmp", err);
    if (!failed && places->major < NO_TRIGGER_FILE_MAJOR)
        failed = arguments_add(words, "promote_trigger_file=", err);
    /* A recovery skips an old timeline's last segment. The summarizer would fail there, and retain all later WAL. */
    if (!failed && places->major >= SUMMARIES_MAJOR)
        failed = arguments_add(words, "summarize_wal=off", err);
    return failed;
}

int candidate_write_config(const struct work *work, const struct places *places, const struct parameters *required,
                           struct words *ret_arguments, struct err *err)
{
    static const struct parameters defaults = { { 100, 64, 0, 10, 8 } };
    static const char tail[] = "sync_replication_slots = off\n";
    static const char lines[] = "include_if_exists 'lines.conf'\n";
    struct parameters own;
    struct parameters_args raised;
    AUTO(flat) flat = { 0 };

    int failed = flat_make(work, places, &flat, err);
    if (flat.text.length > 0 && memmem(flat.text.bytes, flat.text.length, tail, strcspn(tail, " ")))
        buf_add(&flat.text, tail);
    buf_add(&flat.text, lines);
    if (!failed)
        failed = flat_write(places, "postgresql.conf", &flat, err);
    if (!failed)
        failed = candidate_put_file(places, "pg_hba.conf", CANDIDATE_RULES, strlen(CANDIDATE_RULES), err);
    if (!failed)
        failed = candidate_put_file(places, "pg_ident.conf", "", 0, err);
    buf_put_u8(&flat.text, 0);
    if (failed)
        return failed;
    parameters_from_settings((const char *)flat.text.bytes, &own);
    for (size_t i = 0; i < PARAMETERS; i++)
        own.values[i] = own.values[i] ? own.values[i] : defaults.values[i];
    parameters_fill_args(&own, required, &raised);
    for (const char **at = raised.args; *at && !failed; at++)
        failed = words_add(ret_arguments, *at, err);
    return failed ? failed : arguments_add_all(work, places, ret_arguments, err);
}

struct path candidate_socket_directory(const struct work *work)
{
    return our_file_numbered(OUR_FILE_CANDIDATE, work->config.runtime_directory, work->config.node_id);
}

int candidate_put_file(const struct places *places, const char *name, const void *bytes, size_t length, struct err *err)
{
    return file_write(path_of("%s/%s", places->config.text, name).text, bytes, length, 0600, err);
}
