/* clone_copy.c - makes the copy of `rmctl standby clone`, and a standby of it. See clone_call.h. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "cli/clone/clone_call.h"
#include "cli/ending_signals.h"
#include "cli/say.h"
#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/settings_file.h"
#include "pg/files/wal.h"

#define SOURCE_WAIT_S 60

/* Appends an option and its value, quoted for a shell if needed. */
static void clone_copy_put_word(char *text, size_t size, const char *option, const char *word)
{
    bool bare = *word && !word[strcspn(word, " \t\n\"'\\$`&;|<>()*?[]{}#~!")];

    if (*word)
        text_add(text, size, "", bare ? "%s%s %s" : "%s%s '%s'", option[0] ? " " : "", option, word);
}

static void clone_copy_put_mapping(char *text, size_t size, const char *mapping)
{
    char line[CONNINFO_SIZE];

    for (const char *at = mapping; *at; at += strcspn(at, "\n"), at += *at == '\n') {
        (void)snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
        clone_copy_put_word(text, size, "-T", line);
    }
}

/* Shows the command of the user's own, or Barman's. */
static int clone_copy_show_restore(const struct clone_call *call, const char *before, struct err *err)
{
    struct clone_command command;
    char text[WORDS_BYTES_MAX + 4 * WORDS_MAX] = "";

    int failed = clone_command_make(&command, &call->options, err);
    for (size_t i = 0; i < command.words.count; i++)
        clone_copy_put_word(text, sizeof text, "", command.words.items[i]);
    if (!failed)
        say(SAY_INFO, "%s\n %s", before, text);
    return failed;
}

/*
 * Shows the pg_basebackup command exactly as repmgr does, since people and scripts know that line. The job runs an
 * equivalent command, with more options for timeouts and against password prompts.
 */
int clone_call_show_command(const struct clone_call *call, const char *before, struct err *err)
{
    char text[8 * PATH_SIZE] = "";
    char bindir[PATH_SIZE];
    struct conninfo_facts source;
    const struct clone_options *options = &call->options;

    if (clone_is_restore(&options->how))
        return clone_copy_show_restore(call, before, err);
    int failed = conninfo_read(options->source_conninfo, &source, err);
    if (!failed)
        failed = programs_find(options->bindir, options->data_directory, bindir, err);
    if (failed)
        return failed;
    clone_copy_put_word(text, sizeof text, "-D", clone_paths_copy(options->data_directory).text);
    clone_copy_put_word(text, sizeof text, "-h", source.host[0] ? source.host : source.hostaddr);
    clone_copy_put_word(text, sizeof text, "-p", source.port);
    clone_copy_put_word(text, sizeof text, "-U",
                        options->replication_user[0] ? options->replication_user : call->facts.user);
    clone_copy_put_word(text, sizeof text, "-c", options->fast_checkpoint ? "fast" : "");
    clone_copy_put_mapping(text, sizeof text, options->how.tablespace_mapping);
    clone_copy_put_word(text, sizeof text, "--waldir", options->how.waldir);
    clone_copy_put_word(text, sizeof text, "-X", "stream");
    clone_copy_put_word(text, sizeof text, "-S", clone_slot_of_source(options));
    say(SAY_INFO, "%s\n  %s/pg_basebackup -l \"repmgr base backup\" %s %s", before, bindir, text,
        options->how.basebackup_options);
    return 0;
}

/* --- progress --- */

static bool clone_copy_show_line(void *context, const char *line)
{
    struct clone_call *call = context;
    char text[CLONE_PROGRESS_SIZE];

    if (strcmp(line, CLONE_WAITS_LINE) == 0 && !call->options.fast_checkpoint)
        say(SAY_NOTICE, "waiting for a checkpoint on the source, which may take minutes; -c requests a fast one");
    if (call->cli->options.verbose) {
        fprintf(stderr, "%s\n", line);
        return true;
    }
    if (call->cli->options.quiet || !clone_progress_take(&call->progress, line, clock_boot_us(), text))
        return true;
    call->drawn = call->progress.terminal;
    if (call->drawn)
        fprintf(stderr, "\r%s\033[K", text); /* clears the rest of a longer line */
    else
        say(SAY_INFO, "copied: %s", text);
    return true;
}

static void clone_copy_show_removal(const char *path)
{
    say(SAY_NOTICE, "removing an unfinished copy, \"%s\"", path);
}

/* The files of another system or major version are not this node's own. */
static bool clone_copy_has_own_files(const struct clone_call *call)
{
    struct control control;

    if (call->foreign && !clone_call_is_member(call)) /* the data may be an earlier copy, with the source's settings */
        return false;
    const struct path path = settings_file_path(&call->config);
    return file_exists(path.text) && control_read(call->config.data_directory, &control, NULL) == 0 &&
           control.system_identifier == call->facts.system_identifier;
}

/* --- the copy --- */

/*
 * A member gets no upstream here, since its name may confirm commits: raftmgrd sets it when it knows the agreed state
 * of the cluster. A new node streams from the primary if it is started by hand, as repmgr's quick start does it. Not so
 * a delayed one, whose delay raftmgrd sets.
 */
static struct pg_conf clone_copy_upstream(const struct clone_call *call)
{
    const struct clone_facts *facts = &call->facts;
    struct pg_conf conf = { .upstream = 0 };

    if (call->foreign || call->of_follower) /* raftmgrd compares the WAL before it connects the server to a source */
        return conf;
    if (call->offline || facts->has_node || call->later.apply_delay[0] || call->cli->settings.recovery_min_apply_delay)
        return conf;
    conf.upstream = facts->primary_id;
    (void)text_copy(conf.upstream_conninfo, sizeof conf.upstream_conninfo, facts->primary_conninfo);
    (void)text_copy(conf.slot, sizeof conf.slot, call->options.slot);
    return conf;
}

static int clone_copy_configure(void *ctx, struct err *err)
{
    return clone_call_write_config(ctx, err);
}

/* Removes the mark if pg_basebackup has removed its files. Otherwise the mark stays with the unfinished copy. */
static void clone_copy_clean_up(const struct clone_call *call)
{
    enum clone_directory left = CLONE_DIRECTORY_OTHER;
    const struct path path = clone_paths_copy(call->config.data_directory);
    const char *copy = path.text;

    bool made = call->directory != CLONE_DIRECTORY_EMPTY || strcmp(copy, call->config.data_directory) != 0;
    (void)clone_directory(copy, &left, NULL);
    if (clone_places_has_outside(&call->places)) { /* the mark says that the next clone may remove these files */
        (void)text_copy(call->cli->hint, sizeof call->cli->hint,
                        "the next clone removes what was copied into tablespaces");
        return;
    }
    if (left == CLONE_DIRECTORY_EMPTY && made)
        (void)file_drop_directory(copy, NULL);
    if (left == CLONE_DIRECTORY_EMPTY || left == CLONE_DIRECTORY_ABSENT)
        (void)clone_places_end(&call->config, NULL);
    else
        (void)text_print(call->cli->hint, sizeof call->cli->hint,
                         clone_is_restore(&call->options.how)
                             ? "\"%s\" holds what was copied: the next clone runs the command there again"
                             : "\"%s\" holds what was copied: the next clone removes it",
                         copy);
}

static int clone_copy_fit(const struct clone_call *call, const char *copy, struct err *err)
{
    AUTO(clone_lineage) lineage = { 0 };

    int failed = clone_read_lineage(&call->options, &lineage, err);
    return failed ? failed : clone_fit(copy, &lineage, err);
}

/* Checks what the program has made. */
static int clone_copy_judge(void *ctx, int failed, struct err *err)
{
    struct clone_call *call = ctx;
    const struct path copy = clone_paths_copy(call->config.data_directory);
    bool restores = clone_is_restore(&call->options.how);

    if (call->drawn)
        fputc('\n', stderr);
    call->drawn = false;
    if (!failed)
        failed = clone_check_copy(copy.text, restores ? 0 : call->facts.system_identifier, err);
    if (!failed && restores && !call->offline)
        failed = clone_copy_fit(call, copy.text, err);
    call->job.unfit = failed == -ERR_STALE;
    if (failed || !call->cli->options.verify_backup)
        return failed;
    say(SAY_INFO, "verifying the copy (pg_verifybackup)...");
    failed = clone_verify(&call->options, err);
    if (!failed)
        say(SAY_NOTICE, "the copy is as its manifest says");
    return failed;
}

static volatile sig_atomic_t clone_copy_signal; /* that has come; 0: none */

static void clone_copy_note_signal(int number)
{
    clone_copy_signal = number;
}

/* Control-C or a lost terminal sends a signal to pg_basebackup too. pg_basebackup ends and removes its files, and then
 * rmctl drops the slot. A signal to rmctl alone does not interrupt the copy. */
static void clone_copy_outlive_signals(void)
{
    ending_signals_catch(clone_copy_note_signal, SA_RESTART);
}

/* While pg_basebackup does not run, the signal only reaches rmctl. */
static int clone_copy_check_signal(struct err *err)
{
    return clone_copy_signal ? err_set(err, ERR_CANCELED, "interrupted before the copy began") : 0;
}

static int clone_copy_tell(void *ctx, enum clone_stage stage, struct err *err)
{
    struct clone_call *call = ctx;

    if (stage == CLONE_MARKS && call->job.aside.text[0])
        say(SAY_NOTICE, "the data directory that was there is now \"%s\"", call->job.aside.text);
    if (stage == CLONE_DROPS) {
        say(SAY_WARNING, "%s", err->text);
        say(SAY_NOTICE, "the source is copied instead. Take a new backup for the next clone");
    }
    if (stage != CLONE_COPIES)
        return 0;
    call->progress = (struct clone_progress){ .terminal = isatty(STDERR_FILENO) != 0, .begun_us = clock_boot_us() };
    return clone_copy_check_signal(err); /* removing the remains of another copy may have taken long */
}

/* A backup tool may refuse each attempt, as pgBackRest does when a restore has abandoned its newest backup. */
static void clone_copy_name_other_ways(const struct clone_call *call)
{
    char *hint = call->cli->hint;

    (void)text_append(hint, sizeof call->cli->hint, hint[0] ? ". If" : "if");
    (void)text_append(hint, sizeof call->cli->hint, " the backup cannot be used, take a new one, or copy the source: ");
    (void)text_append(hint, sizeof call->cli->hint,
                      call->options.how.command[0] ? "remove clone_command from raftmgr.conf" : "add --without-barman");
}

/* raftmgrd sets the start latch. Until then, standby.signal prevents a start as a primary. */
static int clone_copy_run_job(struct clone_call *call, struct err *err)
{
    const char *state = call->config.state_directory;
    struct clone_job *job = &call->job;
    bool in_place = call->cli->options.conf_only;

    *job = (struct clone_job){ .config = &call->config,
                               .options = &call->options,
                               .places = &call->places,
                               .conf = clone_copy_upstream(call),
                               .suffix = call->suffix,
                               .saves_own = clone_copy_has_own_files(call),
                               .wants_own = !call->cli->options.copy_config,
                               .foreign = call->foreign,
                               .in_place = in_place,
                               .program = { .line = clone_copy_show_line, .ctx = call },
                               .tell = clone_copy_tell,
                               .judge = clone_copy_judge,
                               .configure = clone_copy_configure,
                               .removes = clone_copy_show_removal };
    job->unmarked = !in_place && file_make_directory(state, 0700, NULL) < 0;
    if (job->unmarked) {
        say(SAY_WARNING, "state_directory '%s' cannot be made: %s", state, strerror(errno));
        say(SAY_DETAIL, "should this clone be cut short, raftmgrd will not know that the copy is not whole");
    }
    int failed = in_place ? 0 : clone_places_remove_remains(&call->places, job->removes, err);
    if (!failed)
        failed = clone_job_run(job, err);
    if (!failed && job->has_own_config)
        say(SAY_INFO, "this node keeps its own configuration (--copy-external-config-files takes the source's)");
    if (failed && job->stage == CLONE_COPIES)
        clone_copy_clean_up(call);
    else if (failed && job->stage != CLONE_DROPS)
        (void)text_copy(call->cli->hint, sizeof call->cli->hint,
                        job->stage == CLONE_FINISHES
                            ? "the copy is complete but not usable yet: when the reason is gone, clone again"
                            : "this user must be able to write to data_directory and state_directory, or to what is "
                              "above them");
    if (failed && job->stage == CLONE_COPIES && clone_is_restore(&call->options.how) && !call->offline &&
        !clone_copy_signal)
        clone_copy_name_other_ways(call);
    return failed;
}

static int clone_copy_data(struct clone_call *call, struct err *err)
{
    bool slow = !call->options.fast_checkpoint && !clone_is_restore(&call->options.how);

    say(SAY_INFO,
        call->directory == CLONE_DIRECTORY_EMPTY ? "checking and correcting permissions on existing directory \"%s\"..."
                                                 : "creating directory \"%s\"...",
        call->config.data_directory);
    say(SAY_NOTICE, "starting backup (using %s)...", clone_method(&call->options.how));
    say(SAY_HINT,
        slow ? "this may take some time; consider using the -c/--fast-checkpoint option" : "this may take some time");
    int failed = clone_call_show_command(call, "executing:", err);
    if (!failed)
        failed = clone_copy_check_signal(err);
    return failed ? failed : clone_copy_run_job(call, err);
}

/* A standby that lags is copied only when the primary keeps all WAL that the copy will need. */
static int clone_copy_await_source(struct clone_call *call, struct err *err)
{
    bool covered = false;

    for (int waited_s = 0; waited_s <= SOURCE_WAIT_S; waited_s++) {
        int failed = clone_copy_check_signal(err);
        if (!failed)
            failed = clone_slot_covers_source(&call->options, &covered, err);
        if (failed || covered)
            return failed;
        if (waited_s == 0)
            say(SAY_NOTICE, "waiting for the source node, which is behind the primary (at most %d s)...",
                SOURCE_WAIT_S);
        (void)sleep(1);
    }
    (void)snprintf(call->cli->hint, sizeof call->cli->hint, "clone from the primary, \"%s\", or from another standby",
                   call->facts.primary_name);
    return err_set(err, ERR_TIMEOUT,
                   "the source node has not replayed WAL that the primary may remove: a copy of it could not follow");
}

/* The old data is set aside by now, and the mark still says that this node has none. */
static int clone_copy_forget_backup(struct clone_call *call, struct err *err)
{
    clone_forget_restore(&call->options.how);
    clone_forget_restore(&call->config.clone);
    call->directory = CLONE_DIRECTORY_ABSENT;
    return clone_places_check(&call->places, &call->config, err);
}

static int clone_copy_make(struct clone_call *call, struct err *err)
{
    bool restores = clone_is_restore(&call->options.how);
    struct err lacking = { 0 };

    if (call->cli->options.conf_only) {
        if (!call->offline) /* raftmgrd rewinds data that does not fit */
            (void)clone_copy_fit(call, call->config.data_directory, &lacking);
        return clone_copy_run_job(call, err);
    }
    int failed = restores ? clone_copy_data(call, err) : 0;
    if (restores && !failed && call->offline && clone_fetch_history(&call->config, &lacking) < 0)
        say(SAY_WARNING, "the copy lacks the history file of its timeline: put that into its pg_wal (%s)",
            lacking.text);
    if (restores && (failed || !call->job.unfit))
        return failed;
    failed = restores ? clone_copy_forget_backup(call, err) : 0;
    if (!failed && call->options.primary_conninfo[0])
        failed = clone_copy_await_source(call, err);
    return failed ? failed : clone_copy_data(call, err);
}

int clone_call_copy(struct clone_call *call, struct err *err)
{
    struct err dropping;

    clone_copy_outlive_signals();
    int failed = call->offline || !call->options.slot[0] ? 0 : clone_slot_create(&call->options, &call->slot_made, err);
    if (failed)
        return failed;
    failed = clone_copy_make(call, err);
    if (failed && call->slot_made && clone_slot_drop(&call->options, &dropping) < 0) {
        say(SAY_WARNING, "slot \"%s\" is left at the primary: %s", call->options.slot, dropping.text);
        say(SAY_HINT, "drop it, or clone again: it holds back WAL");
    }
    return failed;
}
