/* node_user.c - see node_user.h. */
#include "cli/rights/node_user.h"

#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/our_file.h"
#include "base/path_user.h"
#include "base/proc.h"
#include "base/program.h"
#include "base/user.h"
#include "cli/rights/apart.h"
#include "cli/rights/rights.h"
#include "pg/node_config.h"

#define USUAL_USER "postgres"
#define SIGNS_MAX 6
#define FIRST_PERSON_UID 1000 /* nobody, who stands for a group of writers, is above it too */
#define COMMAND_LINE_SIZE 4096

uid_t node_user_choose(const struct node_user_facts *facts)
{
    bool is_vouched_for = facts->is_confirmed || (facts->is_chosen && facts->has_node);

    return facts->owner != 0 && (facts->changer == 0 || is_vouched_for) ? facts->owner : facts->changer;
}

static uid_t node_user_named(const char *name)
{
    const struct passwd *entry = getpwnam(name);

    return entry ? entry->pw_uid : (uid_t)strtoul(name, NULL, 10);
}

uid_t node_user_of_unit(const char *unit)
{
    const char *const argv[] = { "systemctl", "show", "--property=User", "--value", "--", unit, NULL };
    AUTO(buf) name = { .max = TEXT_SIZE };

    if (program_run(&(struct program){ .argv = argv, .output = &name, .log = PROGRAM_SILENT, .tied = true }, NULL) < 0)
        return 0;
    return node_user_named(text_of("%.*s", (int)strcspn((char *)name.bytes, "\n"), (char *)name.bytes).text);
}

/*
 * Whether systemd would run this file as that user. It goes by the text of the path, because a link could lead to the
 * file of another cluster. Any folder has a unit by the template, so root must have made that cluster's directories
 * too.
 */
static bool node_user_has_unit(uid_t user, const char *config)
{
    const struct path folder = path_parent(config);
    const char *name = strcmp(folder.text, HOST_CLUSTER_ROOT) == 0 ? "" : path_name(folder.text);

    if (strcmp(config, host_cluster_config(name).text) != 0 ||
        (name[0] && (host_cluster_check_name(name, NULL) < 0 || !host_cluster_is_set_up(name))))
        return false;
    uid_t of_unit = node_user_of_unit(host_cluster_unit(name, "raftmgrd").text);
    return user == (of_unit ? of_unit : node_user_named(USUAL_USER));
}

/* Whether a raftmgrd of that user has this path on its command line. */
static bool node_user_has_daemon(uid_t user, const char *config)
{
    pid_t pid;
    struct stat process;

    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);) {
        char words[COMMAND_LINE_SIZE] = "";
        if (stat(processes.path.text, &process) < 0 || process.st_uid != user ||
            proc_read(pid, "comm", words, sizeof words) <= 0 || strcmp(words, "raftmgrd\n") != 0)
            continue;
        ssize_t length = proc_read(pid, "cmdline", words, sizeof words);
        for (const char *word = words; word < words + length; word += strlen(word) + 1)
            if (strcmp(strchr(word, '/') ? strchr(word, '/') : word, config) == 0)
                return true;
    }
    return false;
}

/* A file that rmctl has only found in the current directory may be that of any user. */
static bool node_user_is_chosen(uid_t changer, const char *config)
{
    const struct options *options = &rights_cli()->options;
    const char *caller = getenv("SUDO_UID");
    const struct path directory = path_parent(config);
    bool is_named = options->config_file ||
                    (options->argument_count > 0 && file_is_same(options->arguments[0], config)) ||
                    strcmp(directory.text, "/etc") == 0;

    return changer >= FIRST_PERSON_UID && changer != node_user_named(USUAL_USER) &&
           (is_named || (caller && strtoul(caller, NULL, 10) == changer));
}

static bool node_user_owns_file(uid_t user, const char *path)
{
    struct stat found;

    return lstat(path, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == user;
}

static struct node_user_facts node_user_gather(const char *config, const struct settings *settings,
                                               enum node_user_sign sign)
{
    const char *data = settings->node_kind == NODE_DATA ? settings->data_directory : "";
    const char *socket = settings->control_socket;
    const char *state = settings->state_directory;
    const char *runtime = settings->runtime_directory;
    const char *const signs[][SIGNS_MAX] = {
        [NODE_USER_BY_SOCKET] = { socket, runtime, state, data, settings->secret_file, settings->tls_key_file },
        [NODE_USER_BY_STATE] = { socket, state, data, settings->secret_file, settings->tls_key_file, runtime },
        [NODE_USER_BY_DATA] = { data, state, settings->secret_file, settings->tls_key_file, socket, runtime },
    };
    struct node_user_facts facts = { .changer = path_user_of_config(config) };

    /* A witness may run as root, if all that it uses is root's. */
    if (facts.changer == 0 && path_user_find(socket) == 0 && path_user_owner(socket) == 0 && file_exists(socket))
        return facts;
    for (size_t i = 0; i < SIGNS_MAX && facts.owner == 0; i++)
        facts.owner = path_user_owner(signs[sign][i]);
    /* Root's own file may still name a path that another user can change. */
    for (size_t i = 0; i < SIGNS_MAX && facts.owner == 0 && facts.changer == 0; i++)
        facts.changer = signs[sign][i][0] ? path_user_find(signs[sign][i]) : 0;
    if (facts.owner == 0 || facts.changer == 0 || facts.changer == facts.owner)
        return facts;
    facts.is_confirmed = node_user_has_daemon(facts.owner, config) || node_user_has_unit(facts.owner, config);
    facts.is_chosen = node_user_is_chosen(facts.changer, config);
    facts.has_node =
        facts.is_chosen && (facts.owner == node_user_named(USUAL_USER) ||
                            node_user_owns_file(facts.owner, our_file_path(OUR_FILE_MEMBER, state).text) ||
                            (data[0] && node_user_owns_file(facts.owner, path_of("%s/PG_VERSION", data).text)));
    return facts;
}

/* A file with errors, or one of repmgr, still gives the paths that it has. */
static struct node_user_facts node_user_read(const char *config, enum node_user_sign sign)
{
    static struct settings_reader reader; /* too large for the stack */
    static struct settings settings;
    struct err ignored;

    node_config_begin(config, &reader, &settings);
    if (ini_load(config, settings_accept, &reader, &ignored) < 0)
        (void)ini_load_literally(config, settings_accept, &reader, &ignored);
    settings_derive(&settings);
    return node_user_gather(config, &settings, sign);
}

struct node_user_question {
    const char *config;
    enum node_user_sign sign;
};

struct node_user_answer {
    uid_t user;
    bool is_private; /* that user can neither read the file nor change it */
    bool is_closed;  /* it is root's and that user cannot read it, but may be able to replace it */
};

static int node_user_look(const void *context, void *ret, struct err *err)
{
    const struct node_user_question *question = context;
    struct node_user_answer *answer = ret;
    const struct node_user_facts facts = node_user_read(question->config, question->sign);

    answer->user = node_user_choose(&facts);
    bool is_roots = node_user_owns_file(0, question->config);
    if (answer->user == 0 || user_become(answer->user, err) < 0 || access(question->config, R_OK) == 0)
        return 0;
    answer->is_private = facts.changer == 0 || (facts.is_chosen && answer->user != facts.changer);
    answer->is_closed = is_roots;
    return 0;
}

int node_user_find(const char *config, enum node_user_sign sign, uid_t *ret, struct err *err)
{
    const struct node_user_question question = { config, sign };
    struct node_user_answer answer = { 0 };

    int failed = apart_fill(node_user_look, &question, &answer, sizeof answer, err);
    *ret = answer.user;
    return failed;
}

static void node_user_begin(const char *config, enum node_user_sign sign, bool reads_apart)
{
    const struct node_user_question question = { config, sign };
    struct node_user_answer answer = { 0 };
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
    if (apart_fill(node_user_look, &question, &answer, sizeof answer, &err) < 0)
        rights_fail(&err);
    if (!answer.is_private && !(answer.is_closed && reads_apart))
        rights_drop(answer.user);
}

void node_user_enter(const char *config, enum node_user_sign sign)
{
    node_user_begin(config, sign, false);
}

void node_user_enter_unless_closed(const char *config, enum node_user_sign sign)
{
    node_user_begin(config, sign, true);
}

void node_user_finish(const char *config, const struct settings *settings, enum node_user_sign sign)
{
    if (!rights_must_drop())
        return;
    const struct node_user_facts facts = node_user_gather(config, settings, sign);
    rights_drop(node_user_choose(&facts));
}
