/*
 * service.c - lists what PostgreSQL has from Patroni's unit, and loses when raftmgrd next starts it.
 *
 * A variable or directive is left out only if it is known to concern Patroni alone, or if raftmgrd's unit has it too.
 */
#include "cli/patroni/move.h"

#include <unistd.h>

#include "base/file.h"

#define ADD_IT "if PostgreSQL needs it, add it to raftmgrd's unit"

/* systemd sets these for each run, or only Patroni reads them. raftmgrd supplies those of the last line. */
#define OWN_VARIABLES                                                                                                  \
    "@(PATRONI_*|PATRONICTL_*|PYTHON@(UNBUFFERED|DONTWRITEBYTECODE|FAULTHANDLER|WARNINGS)|VIRTUAL_ENV|SHLVL|"          \
    "?(OLD)PWD|_|INVOCATION_ID|JOURNAL_STREAM|NOTIFY_SOCKET|SYSTEMD_EXEC_PID|WATCHDOG_@(PID|USEC)|"                    \
    "MEMORY_PRESSURE_@(WATCH|WRITE)|KUBERNETES_*|"                                                                     \
    "RUNTIME_DIRECTORY|PG_OOM_ADJUST_@(FILE|VALUE))"
/* Programs rarely depend on these, so they are reported without a need for acceptance. */
#define MINOR_VARIABLES                                                                                                \
    "@(LANG?(UAGE)|LC_*|SHELL|TERM|?(PG_)MALLOC_ARENA_MAX|@(STATE|CACHE|LOGS|CONFIGURATION)_DIRECTORY|"                \
    "ETCD?(CTL)_*|CONSUL_*)"

/* These describe how Patroni itself runs, or other checks cover them. */
#define OWN_DIRECTIVES                                                                                                 \
    "@(Description|Documentation|Condition*|Assert*|Type|User|Exec@(Start|Reload|Stop|StopPost)|*Kill@(Mode|Signal)|"  \
    "SendSIG*|Timeout*|Restart*|StartLimit*|SuccessExitStatus|WatchdogSec|NotifyAccess|PIDFile|WantedBy|Alias|Also|"   \
    "DefaultInstance|*Environment?(File)|Syslog*|Standard*|WorkingDirectory|PermissionsStartOnly|RuntimeDirectory*|"   \
    "RemoveIPC|PrivateTmp|Group|Wants|Requires|BindsTo|Upholds|After|X-*)"
/* Without these, the server sees other files or another network, or lacks a right. */
#define VITAL_DIRECTIVES                                                                                               \
    "@(Bind?(ReadOnly)Paths|Root@(Directory|Image)|MountImages|TemporaryFileSystem|@(Network|IPC)NamespacePath|"       \
    "JoinsNamespaceOf|@(Load|Set|Import)Credential*|AmbientCapabilities)"
/* The values of other directives are not shown, because they can contain a password. */
#define SHOWN_DIRECTIVES "@(Limit*|Memory*|CPU*|IO*|NUMA*|Nice|Slice|UMask|RequiresMountsFor|Supplementary*)"
#define STORES "@(etcd|consul|zookeeper|patroni?raft)*"

/* Whether the next PATH has each directory of this one. A directory that does not exist has no programs. */
static bool service_keeps_path(const char *path, const char *next)
{
    struct path list = text_of("%s", path);

    for (char *rest = list.text, *directory; (directory = strsep(&rest, ":"));) {
        struct path others = text_of("%s", next);
        bool found = !file_is_directory(directory);
        for (char *more = others.text, *other; !found && (other = strsep(&more, ":"));)
            found = file_is_same(directory, other);
        if (!found)
            return false;
    }
    return true;
}

/* Patroni gives the server PG_MALLOC_ARENA_MAX in place of its own MALLOC_ARENA_MAX. */
static bool service_variable_is_idle(const struct move *move, const char *name, const char *value)
{
    bool is_replaced = false;

    EACH_ITEM (pair, move->environment)
        is_replaced = is_replaced || move_matches("PG_MALLOC_ARENA_MAX=*", pick_text(pair, ""));
    return (strcmp(name, "MALLOC_ARENA_MAX") == 0 && is_replaced) ||
           (strcmp(name, "PG_MALLOC_ARENA_MAX") == 0 && !value[0]);
}

static void service_list_variable(struct move *move, const char *pair)
{
    size_t length = strcspn(pair, "=");
    const struct path name = text_of("%.*s", (int)length, pair);
    const char *value = pair + length + (pair[length] != '\0');
    const char *next = json_string_value(json_object_get(move->next_unit.variables, name.text));

    if (move_matches(OWN_VARIABLES, name.text) || service_variable_is_idle(move, name.text, value))
        return;
    if (next && (strcmp(value, next) == 0 || (move_matches("@(HOME|PGDATA)", name.text) && file_is_same(value, next)) ||
                 (strcmp(name.text, "PATH") == 0 && service_keeps_path(value, next))))
        return;
    report_setting(move, "environment", name.text, FATE_LOST,
                   move_matches(MINOR_VARIABLES, name.text) ? NULL : "environment",
                   "if PostgreSQL or its archive_command needs it, add it to raftmgrd's unit");
}

static void service_list_directive(struct move *move, const char *name)
{
    const json_t *value = json_object_get(move->unit, name);
    const json_t *next = json_object_get(move->next_unit.properties, name);
    bool is_shown = value && move_matches(SHOWN_DIRECTIVES, name);

    /* systemd shows the same placeholder for all values that it cannot print. */
    if (move_matches(OWN_DIRECTIVES, name) || (json_equal(value, next) && !pick_is(value, "", "[unprintable]")))
        return;
    report_setting(move, "unit", text_of("%s=%s", name, is_shown ? pick_text(value, "") : "...").text, FATE_LOST,
                   move_matches(VITAL_DIRECTIVES, name) ? "unit" : NULL, ADD_IT);
}

/* Whether a property of raftmgrd's unit, such as After, lists this unit. */
static bool service_next_lists(const struct move *move, const char *property, const char *unit)
{
    return strstr(text_of(" %s ", pick_text(move->next_unit.properties, property)).text, text_of(" %s ", unit).text);
}

static void service_list_dependencies(struct move *move)
{
    struct path list = text_of("%s", pick_text(move->unit, "After"));

    EACH (item, move->next_unit.not_started) {
        const char *unit = *item;
        report_setting(move, "unit", text_of("Wants=%s", unit).text, FATE_LOST,
                       move_matches(STORES, unit) ? NULL : "unit",
                       "only Patroni's unit starts it at a boot: enable it, or add it to raftmgrd's unit");
    }
    for (char *rest = list.text, *unit; (unit = strsep(&rest, " "));)
        if (move_matches("!(systemd-*|-.mount|run.mount|tmp.mount)", unit) &&
            move_matches("*.@(service|mount)", unit) && !move_matches(STORES, unit) &&
            !service_next_lists(move, "After", unit))
            report_setting(move, "unit", text_of("After=%s", unit).text, FATE_LOST, NULL, ADD_IT);
}

/* Patroni's user reads the unit's files here, and root may have closed one that has a password. */
static void service_list_closed_files(struct move *move)
{
    struct path list = text_of("%s %s", pick_text(move->unit, "FragmentPath"), pick_text(move->unit, "DropInPaths"));

    for (char *rest = list.text, *file; (file = strsep(&rest, " "));)
        if (file[0] && access(file, R_OK) < 0)
            report_setting(move, "unit", file, FATE_LOST, NULL,
                           "Patroni's user cannot read it, so compare its directives with raftmgrd's unit yourself");
}

void service_list_losses(struct move *move)
{
    EACH_ITEM (pair, move->environment)
        service_list_variable(move, pick_text(pair, ""));
    EACH_ITEM (directive, pick(move->unit, "directives"))
        service_list_directive(move, pick_text(directive, ""));
    if (move->next_unit.has_other_group)
        report_setting(move, "unit", text_of("Group=%s", pick_text(move->unit, "Group")).text, FATE_LOST, "unit",
                       ADD_IT);
    service_list_dependencies(move);
    service_list_closed_files(move);
}
