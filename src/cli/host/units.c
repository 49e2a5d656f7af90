/* units.c - see units.h. The note of a disabled unit lies where only root writes, since root enables what it names. */
#include "cli/host/units.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path_user.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/host/debian.h"
#include "cli/host/system.h"
#include "cli/say.h"
#include "pg/connections/postmaster.h"

#define NOTE "disabled-by-raftmgr"
#define MEMBER_NOTE "run-by-raftmgr" /* for packaging/raftmgr-generator */
#define LINE_SIZE 8192

static const char show_script[] =
#include "cli/host/units_show.sh.inc"
    ;

char *units_show(struct buf *ret)
{
    const char *const argv[] = { "/bin/sh", "-c", show_script, NULL };

    return system_has_systemd() ? system_read(argv, ret) : NULL;
}

/* Copies the word that follows `key`. systemctl puts a variable with blanks in quotes. "${PGDATA}" is no value. */
static void units_take_word(const char *line, const char *key, char *ret, size_t size)
{
    const char *at = strstr(line, key);

    if (!at)
        return;
    bool quoted = at > line && at[-1] == '"';
    at += strlen(key);
    at += strspn(at, " =");
    if (*at != '$')
        (void)text_print(ret, size, "%.*s", (int)strcspn(at, quoted ? "\"" : " "), at);
}

static void units_take_command(const char *command, const char *environment, struct server_unit *unit)
{
    char program[PATH_SIZE] = "";
    char port[16] = "";

    units_take_word(command, "path=", program, sizeof program);
    const char *name = path_name(program);
    if (strcmp(name, "postgres") != 0 && strcmp(name, "postmaster") != 0 && strcmp(name, "pg_ctl") != 0)
        return;
    (void)text_copy(unit->bindir, sizeof unit->bindir, program[0] == '/' ? path_parent(program).text : "");
    units_take_word(environment, "PGDATA=", unit->data_directory, sizeof unit->data_directory);
    units_take_word(command, " -D", unit->data_directory, sizeof unit->data_directory);
    units_take_word(command, " --pgdata", unit->data_directory, sizeof unit->data_directory);
    if (unit->data_directory[0] != '/')
        unit->data_directory[0] = '\0';
    units_take_word(environment, "PGPORT=", port, sizeof port);
    units_take_word(command, " -p", port, sizeof port);
    unit->port = (int)strtol(port, NULL, 10);
}

bool units_next(char **shown, struct server_unit *ret)
{
    char command[LINE_SIZE] = "";
    char environment[LINE_SIZE] = "";
    char pid[16] = "";
    const struct {
        const char *key;
        char *value;
        size_t size;
    } fields[] = {
        { "Id=", ret->name, sizeof ret->name },
        { "User=", ret->user, sizeof ret->user },
        { "RuntimeDirectory=", ret->runtime_directory, sizeof ret->runtime_directory },
        { "MainPID=", pid, sizeof pid },
        { "ExecStart=", command, sizeof command },
        { "Environment=", environment, sizeof environment },
    };

    *ret = (struct server_unit){ 0 };
    for (const char *line; (line = strsep(shown, "\n")) && (line[0] || !ret->name[0]);) {
        for (size_t i = 0; i < ARRAY_LEN(fields); i++)
            if (strncmp(line, fields[i].key, strlen(fields[i].key)) == 0)
                (void)text_copy(fields[i].value, fields[i].size, line + strlen(fields[i].key));
        ret->enabled = ret->enabled || strcmp(line, "UnitFileState=enabled") == 0;
        ret->active = ret->active || strcmp(line, "ActiveState=active") == 0;
    }
    ret->main_pid = (int)strtol(pid, NULL, 10);
    if (strstr(command, "pg_ctlcluster"))
        ret->main_pid = -1; /* Debian's */
    units_take_command(command, environment, ret);
    return ret->name[0] != '\0';
}

/* Returns the process of the running server, or 0. */
static pid_t units_find_server(const char *data_directory, uid_t owner)
{
    struct postmaster_file postmaster;
    struct stat process;

    return system_server_runs(data_directory, &postmaster) &&
                   stat(path_of("/proc/%d", (int)postmaster.pid).text, &process) == 0 && process.st_uid == owner
               ? postmaster.pid
               : 0;
}

bool units_find_around(const char *data_directory, uid_t owner, char *ret_name)
{
    pid_t server = units_find_server(data_directory, owner);

    return server != 0 && package_find_unit_of(server, ret_name);
}

static bool units_is_directory_of(const char *named, const char *data_directory, uid_t owner)
{
    return named[0] && strcmp(system_real_path(named).text, system_real_path(data_directory).text) == 0 &&
           (path_user_owner(named) == owner || path_user_owner(named) == 0);
}

bool units_find(const char *data_directory, uid_t owner, struct server_unit *ret)
{
    struct server_unit unit;
    char around[PACKAGE_UNIT_SIZE] = "";
    int best = 0;
    AUTO(buf) output = { 0 };
    char *shown = units_show(&output);
    pid_t server = shown ? units_find_server(data_directory, owner) : 0;

    *ret = (struct server_unit){ 0 };
    if (server && !package_find_unit_of(server, around)) /* a unit that runs a script has no main process */
        around[0] = '\0';
    while (units_next(&shown, &unit)) {
        bool has_server = server && (unit.main_pid == server || strcmp(unit.name, around) == 0);
        bool names = units_is_directory_of(unit.data_directory, data_directory, owner);
        int rank = has_server ? 3 : names ? 1 + unit.enabled : 0;
        if (rank > best && unit.main_pid >= 0) {
            best = rank;
            *ret = unit;
        }
    }
    return best > 0;
}

int units_take(const struct server_unit *unit, const char *data_directory, struct err *err)
{
    if (!unit->enabled)
        return 0;
    int failed = system_write_beside_unit(unit->name, NOTE, data_directory, err);
    if (!failed)
        failed = system_control("disable", unit->name, err);
    if (!failed)
        say(SAY_NOTICE, "disabled %s: raftmgrd starts this PostgreSQL from now on", unit->name);
    return failed;
}

int units_protect(const char *data_directory, uid_t owner, struct err *err)
{
    struct server_unit unit;
    struct debian_server server;
    AUTO(buf) output = { 0 };

    if (!system_has_systemd())
        return 0;
    int failed = units_find(data_directory, owner, &unit)
                     ? system_write_beside_unit(unit.name, MEMBER_NOTE, data_directory, err)
                     : 0;
    /* Debian's package stops a failed unit at an upgrade, and would abort at the refusal. */
    if (!failed && debian_find_server(data_directory, &server, NULL) == 0) {
        const struct path name = text_of("postgresql@%s-%s.service", server.version, server.name);
        const char *state = system_read((const char *const[]){ "systemctl", "is-failed", name.text, NULL }, &output);
        if (state && strcmp(state, "failed\n") == 0)
            failed = system_control("reset-failed", name.text, err);
    }
    return failed ? failed : system_control("daemon-reload", NULL, err);
}

/* Undoes units_protect(). The generator also ignores the note of a detached directory, which other users must leave. */
static void units_release(const char *data_directory, uid_t owner)
{
    struct server_unit unit;

    if (!data_directory[0] || geteuid() != 0)
        return;
    if (units_find(data_directory, owner, &unit))
        (void)file_drop(path_of(SYSTEM_UNITS "/%s.d/" MEMBER_NOTE, unit.name).text, NULL);
    (void)system_control("daemon-reload", NULL, NULL);
}

/* NFS with root_squash may keep root from the directory. The caller has then checked its owner as that user. */
static bool units_may_be_of(const char *directory, uid_t owner)
{
    struct stat found;

    return path_user_owner(directory) == owner || (stat(directory, &found) < 0 && errno == EACCES);
}

void units_give_back(const char *data_directory, uid_t owner)
{
    char noted[PATH_SIZE];
    struct server_unit left = { 0 };
    glob_t notes = { 0 };

    units_release(data_directory, owner);
    (void)glob(SYSTEM_UNITS "/*.service.d/" NOTE, 0, NULL, &notes);
    for (size_t i = 0; i < notes.gl_pathc; i++) {
        const struct path folder = path_parent(notes.gl_pathv[i]);
        const char *name = path_name(folder.text);
        const struct path unit = path_of("%.*s", (int)(strlen(name) - strlen(".d")), name);
        if (file_read_start(AT_FDCWD, notes.gl_pathv[i], noted, sizeof noted) <= 0 ||
            !file_is_same(noted, data_directory) || !units_may_be_of(noted, owner))
            continue;
        if (geteuid() != 0 || system_control("enable", unit.text, NULL) < 0) {
            (void)text_copy(left.name, sizeof left.name, unit.text);
            continue;
        }
        say(SAY_NOTICE, "enabled %s again, which starts PostgreSQL at a boot", unit.text);
        (void)file_drop(notes.gl_pathv[i], NULL);
        (void)file_drop_directory(folder.text, NULL);
    }
    globfree(&notes);
    /* That of a host which has joined, or of a newer major version, may never have been enabled. */
    if (left.name[0] || (data_directory[0] && units_find(data_directory, owner, &left) && !left.enabled))
        say_advice(SAY_WARNING, advice_here("systemctl enable %s", shell_word(left.name).text),
                   "nothing starts PostgreSQL at a boot: as root, run");
}
