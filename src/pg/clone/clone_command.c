/*
 * clone_command.c - the command line that makes the copy: of pg_basebackup, of Barman, or the user's own. See clone.h.
 *
 * No command runs in a shell of this host. Barman's host is reached by ssh, whose shell gets every word in quotes.
 */
#include <pwd.h>
#include <unistd.h>

#include "base/shell.h"
#include "pg/clone/clone.h"

#include "pg/connections/programs.h"
#include "pg/files/clone_paths.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/unfinished.h"

static int clone_command_add_connection(struct clone_command *command, const struct clone_options *options,
                                        struct err *err)
{
    char name[2 * NAME_SIZE];
    AUTO(buf) nameless = { .max = SETTINGS_CONNINFO_MAX };
    AUTO(buf) conninfo = { .max = SETTINGS_CONNINFO_MAX };

    (void)snprintf(name, sizeof name, CLONE_NAME_PREFIX "%s", options->node_name);
    int failed = conninfo_for_program(options->source_conninfo, options->replication_user, options->passfile, &nameless,
                                      command->environment, err);
    if (!failed)
        failed = conninfo_change((const char *)nameless.bytes, &(struct conninfo_pair){ "application_name", name }, 1,
                                 &conninfo, err);
    buf_put_u8(&conninfo, 0);
    if (!failed)
        failed = words_add(&command->words, "-d", err);
    return failed ? failed : words_add(&command->words, (const char *)conninfo.bytes, err);
}

/* Adds -T for each line of the mapping. */
static int clone_command_add_mapping(struct words *words, const char *mapping, struct err *err)
{
    char line[CONNINFO_SIZE];
    int failed = 0;

    for (const char *at = mapping; *at && !failed; at += strcspn(at, "\n"), at += *at == '\n') {
        (void)snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
        failed = words_add(words, "-T", err);
        if (!failed)
            failed = words_add(words, line, err);
    }
    return failed;
}

void clone_options_take(struct clone_options *options, const struct pg_config *config)
{
    struct conninfo_facts own = { 0 };

    (void)conninfo_read(config->conninfo, &own, NULL);
    (void)text_copy(options->own_host, sizeof options->own_host, own.host[0] ? own.host : own.hostaddr);
    (void)text_copy(options->node_name, sizeof options->node_name, config->node_name);
    (void)text_copy(options->data_directory, sizeof options->data_directory, config->data_directory);
    (void)text_copy(options->bindir, sizeof options->bindir, config->bindir);
    (void)text_copy(options->passfile, sizeof options->passfile, config->passfile);
    (void)text_copy(options->replication_user, sizeof options->replication_user, config->replication_user);
    (void)text_copy(options->environment_file, sizeof options->environment_file,
                    settings_file_environment_path(config).text);
    options->how = config->clone;
}

const char *clone_method(const struct clone_config *how)
{
    return how->command[0] ? "clone_command" : how->barman_host[0] ? "barman" : "pg_basebackup";
}

bool clone_is_restore(const struct clone_config *how)
{
    return how->command[0] || how->barman_host[0];
}

void clone_forget_restore(struct clone_config *how)
{
    how->command[0] = how->barman_host[0] = '\0';
}

int clone_check_method(const struct clone_config *how, struct err *err)
{
    if (!how->barman_host[0] || (!how->waldir[0] && !how->tablespace_mapping[0]))
        return 0;
    return err_set(err, ERR_CONFIG,
                   "a clone from Barman cannot use %s: remove it, or set clone_command in place of barman_host",
                   how->waldir[0] ? "waldir" : "tablespace_mapping");
}

static int clone_command_make_basebackup(struct clone_command *ret, const struct clone_options *options,
                                         const char *copy, struct err *err)
{
    char bindir[PATH_SIZE];
    char program[PROGRAM_PATH_SIZE];
    char waldir[PATH_SIZE];
    /* The default status interval equals our wal_sender_timeout, and on a full link the request for one comes late. */
    const char *const fixed[] = {
        program, "-l", UNFINISHED_CLONE_LABEL, "-D", copy, "-X", "stream", "-P", "--no-password", "--status-interval=1"
    };
    const struct {
        const char *name;
        const char *value;
    } given[] = { { "-c", options->fast_checkpoint ? "fast" : "" },
                  { "-S", clone_slot_of_source(options) },
                  { "--waldir", waldir } };

    /* The old WAL may have been set aside, and a link to it leads nowhere then. */
    (void)text_copy(waldir, sizeof waldir, options->how.waldir);
    data_directory_follow_links(waldir);

    int failed = programs_find(options->bindir, options->data_directory, bindir, err);
    if (failed)
        return failed;
    (void)programs_path(bindir, "pg_basebackup", program);
    for (size_t i = 0; i < ARRAY_LEN(fixed) && !failed; i++)
        failed = words_add(&ret->words, fixed[i], err);
    for (size_t i = 0; i < ARRAY_LEN(given) && !failed; i++) {
        if (given[i].value[0])
            failed = words_add(&ret->words, given[i].name, err);
        if (given[i].value[0] && !failed)
            failed = words_add(&ret->words, given[i].value, err);
    }
    if (!failed)
        failed = clone_command_add_mapping(&ret->words, options->how.tablespace_mapping, err);
    if (!failed)
        failed = words_split(&ret->words, options->how.basebackup_options, err);
    return failed ? failed : clone_command_add_connection(ret, options, err);
}

/* --- the user's own command --- */

/* Adds a word of the command with the directory in place of %d. */
static int clone_command_add_word(struct words *words, const char *word, const char *copy, struct err *err)
{
    char text[WORDS_BYTES_MAX] = "";
    char letter[2] = "";
    bool fits = true;

    for (const char *at = word; *at; at++) {
        bool escape = at[0] == '%' && (at[1] == 'd' || at[1] == '%');
        at += escape;
        letter[0] = *at;
        fits = text_append(text, sizeof text, escape && *at == 'd' ? copy : letter) && fits;
    }
    return fits ? words_add(words, text, err) : err_set(err, ERR_CONFIG, "clone_command is too long");
}

static int clone_command_make_own(struct clone_command *ret, const struct clone_options *options, const char *copy,
                                  struct err *err)
{
    struct words template = { .count = 0 };
    char password[CONNINFO_ENV_SIZE];
    AUTO(buf) source = { .max = SETTINGS_CONNINFO_MAX };

    int failed = words_split(&template, options->how.command, err);
    for (size_t i = 0; i < template.count && !failed; i++)
        failed = clone_command_add_word(&ret->words, template.items[i], copy, err);
    if (!failed && template.count == 0)
        failed = err_set(err, ERR_CONFIG, "clone_command names no program");
    if (failed || !options->source_conninfo[0])
        return failed;
    failed = conninfo_for_program(options->source_conninfo, options->replication_user, options->passfile, &source,
                                  password, err);
    if (!failed)
        (void)snprintf(ret->environment, sizeof ret->environment, "RAFTMGR_SOURCE=%s", (const char *)source.bytes);
    return failed;
}

/* --- Barman --- */

/* Barman copies to this host by ssh, as the user that runs this program. */
static int clone_command_make_remote(struct words *words, const struct words *barman, const struct clone_config *how,
                                     struct err *err)
{
    char text[WORDS_BYTES_MAX / 2] = "barman";
    bool fits = true;

    for (size_t i = 1; i < barman->count; i++)
        fits = fits && text_append(text, sizeof text, " ") && shell_append(text, sizeof text, barman->items[i]);
    if (!fits)
        return err_set(err, ERR_CONFIG, "the command for Barman is too long");
    const char *const all[] = { "--", how->barman_host, text };
    int failed = words_split(words, "ssh -o BatchMode=yes", err);
    if (!failed)
        failed = words_split(words, how->ssh_options, err);
    for (size_t i = 0; i < ARRAY_LEN(all) && !failed; i++)
        failed = words_add(words, all[i], err);
    return failed;
}

int clone_command_for_barman(struct words *ret, const struct clone_config *how, const char *const *arguments,
                             struct err *err)
{
    struct words barman = { .count = 0 };
    bool local = strcmp(how->barman_host, "localhost") == 0;
    struct words *words = local ? ret : &barman;

    int failed = words_split(words, how->barman_config[0] ? "barman --config" : "barman", err);
    if (!failed && how->barman_config[0])
        failed = words_add(words, how->barman_config, err);
    for (; *arguments && !failed; arguments++)
        failed = words_add(words, *arguments, err);
    return failed || local ? failed : clone_command_make_remote(ret, &barman, how, err);
}

int clone_command_begin_recover(struct words *ret, const struct clone_options *options, struct err *err)
{
    const struct passwd *user = getpwuid(geteuid());
    char back[TEXT_SIZE + NAME_SIZE + 8];
    bool local = strcmp(options->how.barman_host, "localhost") == 0;

    (void)snprintf(back, sizeof back, "ssh %.63s@%.255s", user ? user->pw_name : "postgres", options->own_host);
    int failed = words_split(ret, local ? "recover" : "recover --remote-ssh-command", err);
    return failed || local ? failed : words_add(ret, back, err);
}

static int clone_command_make_barman(struct clone_command *ret, const struct clone_options *options, const char *copy,
                                     struct err *err)
{
    const char *const rest[] = { options->how.barman_server, "latest", copy };
    struct words arguments = { .count = 0 };

    int failed = clone_check_method(&options->how, err);
    if (!failed)
        failed = clone_command_begin_recover(&arguments, options, err);
    for (size_t i = 0; i < ARRAY_LEN(rest) && !failed; i++)
        failed = rest[i][0] ? words_add(&arguments, rest[i], err) : 0;
    return failed ? failed : clone_command_for_barman(&ret->words, &options->how, arguments.items, err);
}

int clone_command_make(struct clone_command *ret, const struct clone_options *options, struct err *err)
{
    const struct path copy = clone_paths_copy(options->data_directory);

    *ret = (struct clone_command){ 0 };
    return options->how.command[0]       ? clone_command_make_own(ret, options, copy.text, err)
           : options->how.barman_host[0] ? clone_command_make_barman(ret, options, copy.text, err)
                                         : clone_command_make_basebackup(ret, options, copy.text, err);
}

bool clone_read_progress(const char *line, uint64_t *ret_done_kb, uint64_t *ret_total_kb)
{
    if (sscanf(line, " %" SCNu64 "/%" SCNu64 " kB", ret_done_kb, ret_total_kb) != 2 || *ret_total_kb == 0)
        return false;
    if (*ret_done_kb > *ret_total_kb) /* the total is an estimate */
        *ret_done_kb = *ret_total_kb;
    return true;
}
