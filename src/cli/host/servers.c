/*
 * servers.c - see servers.h.
 *
 * Debian's list, the units, the processes and the usual places each offer data directories. The most likely one is
 * taken if it is the only one of its rank. Root never runs PostgreSQL's programs: their owner may have chosen them.
 */
#include "cli/host/servers.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path_user.h"
#include "base/proc.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/host/neighbours.h"
#include "cli/rights/apart.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/connections/programs.h"

#define SYSTEM_UID_MAX 999
#define FIRST_USER_OID 16384
#define PGDG_PROGRAMS "/usr/pgsql-"
#define SOURCE_PREFIX "/usr/local/pgsql"

enum rank { RANK_NONE, RANK_USUAL, RANK_OF_UNIT, RANK_HAS_DATA, RANK_RUNS, RANK_DEBIAN, RANK_SAME_NAME };

struct search {
    const struct cli *cli;
    enum rank rank;
    bool several;
    struct path best;
    struct path best_given;      /* the same with its links */
    uid_t offerer, best_offerer; /* the user whose configuration or process names it; 0: root */
    char list[HINT_SIZE / 2];
    struct err passed; /* why a server was passed over */
};

/* A host that joins loses its data, so there a server is no better for running. */
static void servers_offer(struct search *search, const char *directory, enum rank rank)
{
    const struct path real = system_real_path(directory);
    struct postmaster_file postmaster;

    if (rank < RANK_RUNS && programs_major(directory))
        rank =
            !servers_get_clone(search->cli) && system_server_runs(directory, &postmaster) ? RANK_RUNS : RANK_HAS_DATA;
    if (rank < search->rank || neighbours_check_directory(search->cli->cluster, directory, &search->passed) < 0)
        return;
    if (rank > search->rank) {
        search->rank = rank;
        search->best = real;
        search->best_offerer = search->offerer;
        search->best_given = path_of("%s", directory);
        search->list[0] = '\0';
        search->several = false;
    }
    search->several = search->several || strcmp(real.text, search->best.text) != 0;
    const struct path item = text_of(" '%s'", real.text);
    if (!strstr(search->list, item.text))
        (void)text_append(search->list, sizeof search->list, item.text);
}

static void servers_offer_debian(void *context, const struct debian_server *server)
{
    struct search *search = context;

    search->offerer = server->reader;
    servers_offer(search, server->data_directory,
                  strcmp(server->name, search->cli->cluster) == 0  ? RANK_SAME_NAME
                  : server->runs || servers_get_clone(search->cli) ? RANK_DEBIAN
                                                                   : RANK_HAS_DATA);
}

/* Any user can start a server. raftmgrd gets that user's name and some of root's rights, so root has to ask for it. */
static void servers_offer_running(struct search *search)
{
    pid_t pid;
    struct postmaster_file postmaster;
    struct system_user usual = { 0 };
    struct stat owner;

    (void)system_find_user(search->cli->options.owner ? search->cli->options.owner : "postgres", &usual, NULL);
    for (AUTO(folder) processes = folder_of("/proc"); proc_next(&processes, &pid);) {
        char name[sizeof "post"] = ""; /* postgres or postmaster. Another process may be in a directory that hangs */
        if (proc_read(pid, "comm", name, sizeof name) <= 0 || strcmp(name, "post") != 0)
            continue;
        const struct path directory = system_process_link(pid, "cwd");
        if (stat(directory.text, &owner) < 0 || !S_ISDIR(owner.st_mode))
            continue;
        if (owner.st_uid > SYSTEM_UID_MAX && owner.st_uid != usual.uid) {
            if (file_exists(path_of("%s/postmaster.pid", directory.text).text))
                (void)err_set(&search->passed, ERR_REFUSED, "that in '%s' belongs to an ordinary user", directory.text);
        } else if (owner.st_uid != 0 && system_server_runs(directory.text, &postmaster) && postmaster.pid == pid) {
            search->offerer = owner.st_uid;
            servers_offer(search, directory.text, RANK_HAS_DATA);
        }
    }
}

/* Where the packages of PGDG and of Red Hat, and PostgreSQL's manual, have the data of these programs. */
static struct path servers_usual_data(const char *bindir)
{
    if (strncmp(bindir, PGDG_PROGRAMS, strlen(PGDG_PROGRAMS)) == 0)
        return path_of("/var/lib/pgsql/%lu/data", strtoul(bindir + strlen(PGDG_PROGRAMS), NULL, 10));
    return path_of("%s", strcmp(bindir, "/usr/bin") == 0 ? "/var/lib/pgsql/data" : SOURCE_PREFIX "/data");
}

static void servers_list_programs(glob_t *ret)
{
    *ret = (glob_t){ 0 };
    (void)glob("{/usr," SOURCE_PREFIX "," PGDG_PROGRAMS "[1-9][0-9]}/bin/pg_ctl", GLOB_BRACE, NULL, ret);
}

static void servers_offer_installed(struct search *search)
{
    const char *wanted = search->cli->options.new_bindir;
    struct server_unit unit;
    glob_t programs;
    AUTO(buf) output = { 0 };

    for (char *shown = units_show(&output); units_next(&shown, &unit);)
        if (unit.data_directory[0] && (!wanted || file_is_same(wanted, unit.bindir)))
            servers_offer(search, unit.data_directory, RANK_OF_UNIT);
    servers_list_programs(&programs);
    for (size_t i = 0; i < programs.gl_pathc; i++) {
        const struct path bindir = path_parent(programs.gl_pathv[i]);
        if (!wanted || file_is_same(wanted, bindir.text))
            servers_offer(search, servers_usual_data(bindir.text).text, RANK_USUAL);
    }
    globfree(&programs);
}

static bool servers_has_databases(const char *directory)
{
    for (AUTO(folder) base = folder_of(path_of("%s/base", directory).text); folder_next(&base);)
        if (strtoul(base.name, NULL, 10) >= FIRST_USER_OID)
            return true;
    return false;
}

/* The operator may have forgotten to make a server for a further cluster. Then the only one has another purpose. */
static int servers_check_guess(struct cli *cli, const char *directory, struct err *err)
{
    bool managed = file_exists(path_of("%s/raftmgr.id", directory).text);

    if (!host_cluster_is_named(cli->cluster) ||
        !(managed || (servers_get_clone(cli) && servers_has_databases(directory))))
        return 0;
    (void)text_copy(cli->hint, sizeof cli->hint,
                    "make another server (Debian: pg_createcluster), or name this one with --pgdata");
    return err_set(err, ERR_REFUSED, "the server in '%s' %s", directory,
                   managed ? "has belonged to a cluster before" : "has databases, which a clone would replace");
}

static int servers_choose(struct cli *cli, struct path *ret, uid_t *ret_offerer, struct err *err)
{
    struct search search = { .cli = cli };
    const char *variable = getenv("PGDATA");

    debian_list_servers(servers_offer_debian, &search);
    if (search.rank < RANK_DEBIAN) {
        servers_offer_running(&search);
        search.offerer = 0;
        servers_offer_installed(&search);
        if (variable && variable[0] == '/')
            servers_offer(&search, variable, RANK_OF_UNIT);
    }
    *ret = search.best_given;
    *ret_offerer = search.best_offerer;
    if (search.several) {
        (void)text_print(cli->hint, sizeof cli->hint, "they are in%s", search.list);
        return err_set(
            err, ERR_USAGE,
            "there are several PostgreSQL servers on this host: name the data directory of one with --pgdata");
    }
    if (search.rank != RANK_NONE)
        return search.rank == RANK_SAME_NAME ? 0 : servers_check_guess(cli, ret->text, err);
    (void)text_print(cli->hint, sizeof cli->hint,
                     "%s, or name a data directory with --pgdata. For a witness, use --witness",
                     search.passed.text[0] ? "make another server (Debian: pg_createcluster)" : "install PostgreSQL");
    return err_set(err, ERR_NOT_FOUND, "found no PostgreSQL server for this cluster%s%s",
                   search.passed.text[0] ? ": " : "", search.passed.text);
}

/* "": programs_find() has to look. */
static struct path servers_guess_programs(const struct host_server *server)
{
    struct path found = path_of("%s", server->unit.bindir);
    unsigned major = programs_major(server->data_directory);
    char command[PATH_SIZE];
    glob_t programs;

    if (!found.text[0] && file_read_start(AT_FDCWD, path_of("%s/postmaster.opts", server->data_directory).text, command,
                                          sizeof command) > 0) {
        command[strcspn(command, "\"\n")] = '\0';
        found = path_parent(command);
    }
    if (found.text[0] == '/' && file_exists(path_of("%s/pg_ctl", found.text).text))
        return found;
    found.text[0] = '\0';
    servers_list_programs(&programs);
    for (size_t i = 0; i < programs.gl_pathc; i++) {
        found = path_parent(programs.gl_pathv[i]);
        if (strcmp(system_real_path(servers_usual_data(found.text).text).text, server->data_directory) == 0 ||
            strcmp(found.text, path_of(PGDG_PROGRAMS "%u/bin", major).text) == 0)
            break;
    }
    globfree(&programs);
    return found;
}

static int servers_ask_port(const struct host_server *server)
{
    const struct path program = path_of("%s/postgres", server->bindir);
    const char *const argv[] = { program.text, "-C", "port", "-D", server->data_directory, NULL };
    AUTO(buf) output = { 0 };
    const char *answer = system_read(argv, &output);

    return answer ? (int)strtol(answer, NULL, 10) : 0;
}

int servers_ask_programs(struct cli *cli, struct host_server *server, struct err *err)
{
    if (server->is_debian && !cli->options.new_bindir)
        return 0;
    const struct path guess = servers_guess_programs(server);
    const char *given = cli->options.new_bindir;
    unsigned of_data = programs_major(server->data_directory);

    if (access(server->data_directory, F_OK) < 0 && errno == EACCES)
        return err_set(err, ERR_REFUSED, "user %s cannot reach '%s'", server->owner.name, server->data_directory);
    int failed = programs_find(given ? given : guess.text, server->data_directory, server->bindir, err);
    if (failed && !given && !guess.text[0])
        (void)err_set(err, ERR_CONFIG, "PostgreSQL's binaries were not found");
    if (!failed)
        failed = programs_version(server->bindir, &server->major, err);
    if (!failed && of_data && of_data != server->major)
        failed = err_set(err, ERR_CONFIG, "'%s' is of PostgreSQL %u, but the binaries in '%s' are of PostgreSQL %u",
                         server->data_directory, of_data, server->bindir, server->major);
    if (failed)
        (void)text_print(cli->hint, sizeof cli->hint,
                         "--bindir names the directory of pg_ctl, which user %s must be able to run",
                         server->owner.name);
    else if (!server->port && of_data)
        server->port = servers_ask_port(server);
    return failed;
}

static int servers_find_owner(const struct cli *cli, struct host_server *server, struct err *err)
{
    const char *name = cli->options.owner;
    AUTO(folder) folder = { 0 };

    if (server->is_debian)
        return system_find_user(server->debian.owner, &server->owner, err);
    if (programs_major(server->data_directory))
        return system_find_owner(server->data_directory, &server->owner, err);
    if (!servers_get_clone(cli))
        return err_set(err, ERR_NOT_FOUND,
                       "there is no data directory at '%s': the first host needs a server that runs",
                       server->data_directory);
    int failed = folder_open(&folder, server->data_directory, err);
    while (!failed && folder_next(&folder))
        if (strcmp(folder.name, "lost+found") != 0)
            return err_set(err, ERR_REFUSED, "'%s' is neither empty nor a data directory", server->data_directory);
    if (failed && (failed != -(int)ERR_NOT_FOUND || file_exists(server->data_directory)))
        return failed;
    if (!name && system_find_owner(server->data_directory, &server->owner, NULL) == 0)
        return 0;
    return system_find_user(name ? name : server->unit.user[0] ? server->unit.user : "postgres", &server->owner, err);
}

static void servers_describe(struct host_server *server, uid_t owner)
{
    const struct debian_server *debian = &server->debian;

    server->runs = system_server_runs(server->data_directory, &server->postmaster);
    server->is_debian = debian_find_server(server->data_directory, &server->debian, NULL) == 0;
    if (!server->is_debian) {
        (void)units_find(server->data_directory, owner, &server->unit);
        server->port = server->runs ? server->postmaster.port : server->unit.port;
        return;
    }
    (void)text_copy(server->data_directory, sizeof server->data_directory, debian->data_directory);
    (void)text_copy(server->config_directory, sizeof server->config_directory, debian->config_directory);
    server->major = (unsigned)strtoul(debian->version, NULL, 10);
    server->port = debian->port;
    server->runs = debian->runs;
}

/* Root creates the directory, or gives it away, and makes its owner the user of raftmgrd. */
static int servers_check_links(const char *given, const struct host_server *server, uid_t offerer, uid_t found,
                               bool is_asked_for, struct err *err)
{
    if (server->is_debian)
        return 0;
    if (offerer != 0 && (found != offerer || server->owner.uid != offerer))
        return err_set(err, ERR_REFUSED,
                       "a server of user %u names '%s', which is not that user's: if you mean it, use --pgdata",
                       (unsigned)offerer, server->data_directory);
    /* Without --owner, the owner is that of the directory or the usual user. */
    if (!is_asked_for && found != server->owner.uid && strcmp(server->owner.name, "postgres") != 0 &&
        strcmp(server->owner.name, server->unit.user) != 0)
        return err_set(err, ERR_REFUSED, "'%s' has changed meanwhile", server->data_directory);
    return given_path_check(given, server->data_directory, err);
}

static int servers_look(struct cli *cli, struct host_server *ret, struct err *err)
{
    const struct options *options = &cli->options;
    struct path given = path_of("%s", options->pgdata ? options->pgdata : "/");
    uid_t offerer = 0;

    *ret = (struct host_server){ 0 };
    int failed = options->pgdata ? neighbours_check_directory(cli->cluster, given.text, err)
                                 : servers_choose(cli, &given, &offerer, err);
    const struct path directory = system_real_path(given.text);
    if (failed)
        return failed;
    if (!text_copy(ret->data_directory, sizeof ret->data_directory, directory.text) || !text_is_line(directory.text))
        return err_set(err, ERR_USAGE, "the path of the data directory is too long, or has several lines");
    uid_t found = path_user_owner(ret->data_directory);
    ret->is_named_by_root = offerer == 0;
    servers_describe(ret, found);
    failed = servers_find_owner(cli, ret, err);
    if (!failed && options->owner && strcmp(options->owner, ret->owner.name) != 0)
        failed = err_set(err, ERR_REFUSED, "'%s' belongs to user %s, and raftmgrd has to run as that user",
                         ret->data_directory, ret->owner.name);
    return failed ? failed : servers_check_links(given.text, ret, offerer, found, options->owner != NULL, err);
}

struct servers_answer {
    struct host_server server;
    char hint[HINT_SIZE];
};

static int servers_look_apart(const void *context, void *ret, struct err *err)
{
    struct cli *cli = (struct cli *)context; /* the child's copy */
    struct servers_answer *answer = ret;

    int failed = servers_look(cli, &answer->server, err);
    (void)text_copy(answer->hint, sizeof answer->hint, cli->hint);
    return failed;
}

int servers_find(struct cli *cli, struct host_server *ret, struct err *err)
{
    struct servers_answer answer = { 0 };

    int failed = apart_fill(servers_look_apart, cli, &answer, sizeof answer, err);
    *ret = answer.server;
    (void)text_copy(cli->hint, sizeof cli->hint, answer.hint);
    return failed;
}

/* The running server goes on with its log file. Without one it would hold the output of this command open. */
static struct path servers_find_log(const struct host_server *server)
{
    const struct path log = system_process_link(server->postmaster.pid, "fd/2");
    struct stat found;

    if (stat(log.text, &found) < 0 || !S_ISREG(found.st_mode) || access(log.text, W_OK) < 0)
        return path_of("%s/raftmgr-server.log", server->data_directory);
    return log;
}

/* The server's former options are in its configuration by now, and may have had a relative path. */
static int servers_run_pg_ctl(const struct host_server *server, const char *action, const char *log, struct err *err)
{
    const struct path program = path_of("%s/pg_ctl", server->bindir);
    const struct path options = server->config_directory[0]
                                    ? text_of("--config-file='%s/postgresql.conf'", server->config_directory)
                                    : (struct path){ "" };
    const char *const argv[] = { program.text,           action, "-s", "-t", "3600",       "-D",
                                 server->data_directory, "-l",   log,  "-o", options.text, NULL };

    int failed = system_run(argv, err);
    if (!failed)
        say(SAY_NOTICE, "ran \"%s %s -D %s\"", program.text, action, server->data_directory);
    return failed;
}

bool servers_need_root(const struct host_server *server, const char *action)
{
    if (strcmp(action, "reload") == 0)
        return false;
    if (!server->is_debian)
        return server->unit.active;
    const struct label unit = debian_unit(&server->debian);
    const char *const active[] = { "systemctl", "is-active", "--quiet", unit.text, NULL };
    /* A server that was started by hand is stopped by hand, and its unit starts it again. */
    return system_has_systemd() && (strcmp(action, "start") == 0 || system_run(active, NULL) == 0);
}

static int servers_run_pg_ctlcluster(const struct debian_server *server, const char *action, struct err *err)
{
    int failed = debian_control(server, action, err);

    if (!failed)
        say(SAY_NOTICE, "ran 'pg_ctlcluster %s %s %s'", server->version, server->name, action);
    return failed;
}

static int servers_act(const struct host_server *server, const char *action, const char *log, struct err *err)
{
    return servers_need_root(server, action) ? root_ask(ROOT_INIT_SERVER, ROOT_WORDS_OF(action), NULL, NULL, err)
           : server->is_debian               ? servers_run_pg_ctlcluster(&server->debian, action, err)
                                             : servers_run_pg_ctl(server, action, log, err);
}

int servers_control(const struct host_server *server, const char *action, struct err *err)
{
    return servers_act(server, action,
                       server->is_debian || servers_need_root(server, action) ? "" : servers_find_log(server).text,
                       err);
}

int servers_run_while_stopped(const struct host_server *server, servers_work_fn *work, struct err *err)
{
    const struct path log =
        server->is_debian || servers_need_root(server, "start") ? (struct path){ "" } : servers_find_log(server);

    int failed = servers_act(server, "stop", log.text, err);
    if (failed)
        return failed;
    failed = work(server, err);
    int unstarted = servers_act(server, "start", log.text, err);
    return unstarted ? unstarted : failed;
}

int servers_control_as_root(const struct host_server *server, const char *action, struct err *err)
{
    const struct path unit = text_of("%s", server->is_debian ? debian_unit(&server->debian).text : server->unit.name);

    int failed = system_control(action, unit.text, err);
    if (!failed)
        say(SAY_NOTICE, "ran 'systemctl %s %s'", action, unit.text);
    return failed;
}

struct advice servers_advise_start(const struct host_server *server)
{
    if (server->is_debian)
        return advice_here("pg_ctlcluster %s %s start", shell_word(server->debian.version).text,
                           shell_word(server->debian.name).text);
    if (server->unit.name[0])
        return advice_here("systemctl start %s", shell_word(server->unit.name).text);
    return advice_here("runuser -u %s -- %s/pg_ctl start -D %s", shell_word(server->owner.name).text,
                       shell_word(server->bindir).text, shell_word(server->data_directory).text);
}
