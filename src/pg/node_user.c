/* node_user.c - see node_user.h. */
#include "pg/node_user.h"

#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/our_file.h"
#include "base/path_user.h"
#include "base/proc.h"
#include "base/program.h"

#define USUAL_USER "postgres"
#define SIGNS_MAX 6
#define COMMAND_LINE_SIZE 4096

uid_t node_user_choose(const struct node_user_facts *facts)
{
    bool is_vouched_for = facts->is_confirmed || (facts->is_chosen && facts->has_node);

    return facts->owner != 0 && (facts->changer == 0 || is_vouched_for) ? facts->owner : facts->changer;
}

bool node_user_may_inspect(const struct node_user_facts *facts)
{
    return facts->has_node && node_user_choose(facts) != facts->owner;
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

static bool node_user_is_chosen(uid_t changer, bool is_named)
{
    const char *caller = getenv("SUDO_UID");

    return path_user_is_person(changer) && (is_named || (caller && strtoul(caller, NULL, 10) == changer));
}

static bool node_user_owns_file(uid_t user, const char *path)
{
    struct stat found;

    return lstat(path, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == user;
}

struct node_user_facts node_user_gather(const char *config, const struct settings *settings, enum node_user_sign sign,
                                        bool is_named)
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
    facts.is_chosen = node_user_is_chosen(facts.changer, is_named);
    facts.has_node = (facts.is_chosen || is_named) &&
                     (!path_user_is_person(facts.owner) ||
                      node_user_owns_file(facts.owner, our_file_path(OUR_FILE_MEMBER, state).text) ||
                      (data[0] && node_user_owns_file(facts.owner, path_of("%s/PG_VERSION", data).text)));
    return facts;
}

int node_user_explain(const struct node_user_facts *facts, const char *config, struct err *err)
{
    if (facts->owner == 0 || node_user_choose(facts) == facts->owner)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "user %u can change '%s', so root does not become the node's user %u for it: give the file and its "
                   "directories to root or to that user, or run the command as that user",
                   (unsigned)facts->changer, config, (unsigned)facts->owner);
}
