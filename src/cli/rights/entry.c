/* entry.c - see entry.h. */
#include "cli/rights/entry.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path_user.h"
#include "base/text.h"
#include "base/user.h"
#include "cli/rights/apart.h"
#include "cli/rights/descriptors.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/node_config.h"

struct entry_question {
    const char *config;
    enum node_user_sign sign;
};

struct entry_answer {
    struct node_user_facts facts;
    bool is_private; /* root may read the file for that user, who cannot choose what it is */
    bool is_closed;  /* it is root's and that user cannot read it, but may be able to replace it */
    bool needs_no_groups;
};

struct entry_trial {
    uid_t user;
    const char *config; /* NULL: root reads it */
    const char *socket, *state, *data;
};

/* A file that rmctl has only found in the current directory may be that of any user. */
static bool entry_is_named(const char *config)
{
    const struct options *options = &rights_cli()->options;

    return options->config_file || (options->argument_count > 0 && file_is_same(options->arguments[0], config)) ||
           strcmp(path_parent(config).text, "/etc") == 0;
}

static int entry_skip_line(void *context, const struct ini_entry *entry, struct err *err)
{
    (void)context;
    (void)entry;
    (void)err;
    return 0;
}

/* Returns whether the command will open the data directory. If not, a disk that hangs must not delay it. */
static bool entry_uses_data(const struct settings *settings)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    if (!rights_cli()->checks_data || !text_copy(address.sun_path, sizeof address.sun_path, settings->control_socket))
        return rights_cli()->reads_data;
    AUTO_FD fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) == 0 ||
           (errno != ENOENT && errno != ECONNREFUSED);
}

/* Runs in a child process. Returns 1 if the user reaches all of these paths without groups. */
static int entry_try_without_groups(void *context, struct buf *ret, struct err *err)
{
    const struct entry_trial *trial = context;

    (void)ret;
    return user_become_without_groups(trial->user, err) == 0 &&
           (!trial->config || ini_load(trial->config, entry_skip_line, NULL, err) == 0) &&
           (access(trial->socket, W_OK) == 0 || errno != EACCES) &&
           (access(trial->state, X_OK) == 0 || errno != EACCES) && (access(trial->data, X_OK) == 0 || errno != EACCES);
}

/* Runs in a child process. A file with errors, or one of repmgr, still gives the paths that it has. */
static int entry_look(const void *context, void *ret, struct err *err)
{
    static struct settings_reader reader; /* too large for the stack */
    static struct settings settings;
    const struct entry_question *question = context;
    const char *config = question->config;
    struct entry_answer *answer = ret;
    struct stat found;

    node_config_begin(config, &reader, &settings);
    if (ini_load(config, settings_accept, &reader, err) < 0)
        (void)ini_load_literally(config, settings_accept, &reader, err);
    settings_derive(&settings);
    answer->facts = node_user_gather(config, &settings, question->sign, entry_is_named(config));
    uid_t user = node_user_choose(&answer->facts);
    bool is_roots = lstat(config, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == 0;
    /* A descriptor of root's script is closed with the change of the user. */
    answer->is_private = answer->facts.changer == 0 || descriptors_have_path(config);
    /* Status and health checks must not wait for a directory server, which may be down with the network. */
    struct entry_trial trial = { user, answer->is_private ? NULL : config, settings.control_socket,
                                 question->sign == NODE_USER_BY_SOCKET ? "/" : settings.state_directory,
                                 entry_uses_data(&settings) ? settings.data_directory : "/" };
    answer->needs_no_groups =
        user != 0 && rights_only_need_socket() && apart_run(0, entry_try_without_groups, &trial, NULL, NULL) > 0;
    if (answer->is_private || answer->needs_no_groups || user_become(user, err) < 0 || access(config, R_OK) == 0)
        return 0;
    answer->is_private = answer->facts.is_chosen && user != answer->facts.changer;
    answer->is_closed = is_roots;
    return 0;
}

int entry_find_user(const char *config, enum node_user_sign sign, uid_t *ret, struct err *err)
{
    struct entry_answer answer = { 0 };

    int failed = apart_fill(entry_look, &(struct entry_question){ config, sign }, &answer, sizeof answer, err);
    *ret = node_user_choose(&answer.facts);
    return failed;
}

static void entry_drop(const struct node_user_facts *facts, const char *config)
{
    struct err problem = { 0 };

    if (node_user_explain(facts, config, &problem) < 0)
        say(SAY_WARNING, "%s", problem.text);
    rights_drop(node_user_choose(facts));
}

static void entry_enter(const char *config, enum node_user_sign sign, bool reads_closed)
{
    struct entry_answer answer = { 0 };
    struct err err = { 0 };
    struct stat found;

    if (!rights_must_drop())
        return;
    rights_pin(config, NULL);
    /* A pipe can be read only once. One of another user is no reason to stay root. */
    if (stat(config, &found) == 0 && !S_ISREG(found.st_mode)) {
        rights_drop(path_user_find(config));
        return;
    }
    if (apart_fill(entry_look, &(struct entry_question){ config, sign }, &answer, sizeof answer, &err) < 0)
        rights_fail(&err);
    if (answer.needs_no_groups)
        rights_spare_groups();
    if (!answer.is_private && !(answer.is_closed && reads_closed))
        entry_drop(&answer.facts, config);
}

void entry_begin(const char *config, enum node_user_sign sign)
{
    entry_enter(config, sign, false);
}

void entry_begin_unless_closed(const char *config, enum node_user_sign sign)
{
    entry_enter(config, sign, true);
}

void entry_finish(const char *config, const struct settings *settings, enum node_user_sign sign)
{
    if (!rights_must_drop())
        return;
    const struct node_user_facts facts = node_user_gather(config, settings, sign, entry_is_named(config));
    entry_drop(&facts, config);
}
