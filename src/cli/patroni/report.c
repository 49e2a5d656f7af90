/* report.c - the report of the check, as JSON and as text. docs/reference/patroni.md describes its members. */
#include "cli/patroni/move.h"

#include <stdarg.h>

#include "base/memory.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cli/say.h"

static const struct {
    const char *name;
    const char *heading;
} fates[] = {
    [FATE_CARRIED] = { "carried_over", "Carried over" },
    [FATE_UNNEEDED] = { "not_needed", "Not needed" },
    [FATE_LOST] = { "no_successor", "Without a successor" },
};

json_t *report_new(void)
{
    return json_pack(
        "{s:i, s:[], s:[], s:[], s:[], s:[ssssss], s:[ssssss]}", "version", 1, "order", "settings", "refusals",
        "needs_acceptance", "effects",
        "The move creates the role and the database repmgr, and adds rules for them to pg_hba.conf.",
        "It pauses and stops Patroni, and keeps systemd from starting it. PostgreSQL keeps running.",
        "A host's health checks fail from the stop of its Patroni until raftmgr has taken over.",
        "There is no automatic failover until all hosts have moved. Two data nodes then need a witness.",
        "A failover begins after 5 s of silence. \"rmctl config set timeouts default\" shortens that to 1 s.",
        "Unless primary_start_timeout or rejoin is set above, a crashed primary is replaced at once, and rewound.",
        "cannot_see", "confd, vip-manager and other readers of Patroni's store: its keys expire after the move",
        "scripts that call patronictl, or change something through the REST API",
        "health checks whose path only contains a known one, such as /replicas: raftmgrd answers 404",
        "configuration management that starts Patroni without its unit, or replaces pg_hba.conf",
        "firewalls between the hosts, which must let raftmgr's port pass",
        "the settings of the other hosts, and members that have been down for long");
}

/* Keys and names come from files and from the store, so they must not give the terminal orders or begin a line. */
static json_t *report_text(const char *text)
{
    AUTO_TEXT copy = strdup(text);

    if (copy)
        utf8_make_printable(copy, "");
    return json_string(copy ? copy : "");
}

void report_setting(struct move *move, const char *source, const char *key, enum fate fate, const char *accept,
                    const char *text)
{
    json_t *open = pick(move->report, "needs_acceptance");
    json_auto_t *name = accept ? report_text(accept) : json_null();
    const char *shown = pick_text(name, "");

    (void)json_array_append_new(pick(move->report, "settings"),
                                json_pack("{s:o, s:s, s:s, s:o, s:O}", "key", report_text(key), "source", source,
                                          "fate", fates[fate].name, "text", report_text(text), "accept", name));
    if (accept && !move_accepts(move, accept) && !move_accepts(move, shown) && !pick_row(open, "", shown))
        (void)json_array_append(open, name);
}

void report_loss(struct move *move, const char *accept, const char *format, ...)
{
    char text[2 * ERR_TEXT_MAX];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    report_setting(move, "server", "", FATE_LOST, accept, text);
}

void report_effect(struct move *move, const char *sentence)
{
    (void)json_array_append_new(pick(move->report, "effects"), json_string(sentence));
}

void report_refusal(struct move *move, const char *name, const char *format, ...)
{
    char text[ERR_TEXT_MAX];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    json_t *refusal = json_pack("{s:s}", "name", name);
    pick_put(refusal, "text", report_text(text));
    (void)json_array_append_new(pick(move->report, "refusals"), refusal);
}

static void report_print_part(const char *format, ...) PRINTF_LIKE(1, 2);
static void report_print_part(const char *format, ...)
{
    char text[PATH_TEXT_SIZE];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    utf8_make_printable(text, "");
    (void)fputs(text, stdout);
}

static void report_print_settings(const json_t *report, enum fate fate)
{
    printf("\n%s:\n", fates[fate].heading);
    if (!pick_row(pick(report, "settings"), "fate", fates[fate].name))
        puts("  nothing");
    EACH_ITEM (setting, pick(report, "settings")) {
        if (!pick_is(setting, "fate", fates[fate].name))
            continue;
        printf("  %-11s %-43s %s", pick_text(setting, "source"), pick_text(setting, "key"), pick_text(setting, "text"));
        if (pick_flag(setting, "accept"))
            printf(" (--accept %s)", shell_word(pick_text(setting, "accept")).text);
        putchar('\n');
    }
}

static void report_print_list(const char *heading, const json_t *list, const char *path)
{
    if (json_array_size(list) > 0)
        printf("\n%s:\n", heading);
    EACH_ITEM (item, list)
        printf("  - %s\n", pick_text(item, path));
}

void report_print(const struct move *move)
{
    const json_t *report = move->report;
    const char *name;
    json_t *value;

    if (move->cli->options.json) {
        (void)json_dumpf(report, stdout, JSON_INDENT(2) | JSON_ENSURE_ASCII);
        putchar('\n');
        return;
    }
    report_print_part("%s is %s of the cluster %s, with Patroni %s in %s.", pick_text(report, "name"),
                      move_leads(move) ? "the leader" : "a replica", pick_text(report, "scope"),
                      pick_text(report, "patroni_version"), pick_text(report, "unit"));
    putchar('\n');
    for (enum fate fate = FATE_CARRIED; fate <= FATE_LOST; fate++)
        report_print_settings(report, fate);
    puts("\nThe new raftmgr.conf:");
    json_object_foreach (pick(report, "raftmgr_conf"), name, value) {
        report_print_part("  %s = '%s'", name, json_string_value(value));
        putchar('\n');
    }
    report_print_list("What changes", pick(report, "effects"), "");
    report_print_list("What this check cannot see", pick(report, "cannot_see"), "");
    report_print_list("What prevents the move", pick(report, "refusals"), "text");
    printf("\nOrder of the move:");
    EACH_ITEM (member, pick(report, "order"))
        report_print_part("%s %s", member_at ? "," : "", pick_text(member, ""));
    puts("\nEach command waits for the other hosts, so give each a terminal of its own, or use --no-wait.");
    (void)fflush(stdout);
}

int report_conclude(struct move *move, struct err *err)
{
    const json_t *refusals = pick(move->report, "refusals");
    const json_t *open = pick(move->report, "needs_acceptance");
    bool is_printed = move->cli->options.dry_run;
    char names[ERR_TEXT_MAX] = "";

    EACH_ITEM (refusal, refusals)
        if (refusal_at > 0 && !is_printed)
            say(SAY_ERROR, "%s", pick_text(refusal, "text"));
    if (json_array_size(refusals) > 0)
        return err_set(err, ERR_REFUSED, "this host cannot move: %s", pick_text(json_array_get(refusals, 0), "text"));
    EACH_ITEM (setting, pick(move->report, "settings"))
        if (!is_printed && pick_row(open, "", pick_text(setting, "accept")))
            say(SAY_WARNING, "%s has no successor: %s", pick_text(setting, "key"), pick_text(setting, "text"));
    EACH_ITEM (name, open)
        text_add(names, sizeof names, ",", "%s", pick_text(name, ""));
    if (!names[0])
        return 0;
    return err_set(err, ERR_REFUSED, "some features have no successor. To move without them, add --accept %s",
                   shell_word(names).text);
}

int report_conclude_return(struct move *move, struct err *err)
{
    char names[ERR_TEXT_MAX] = "";

    EACH_ITEM (loss, pick(move->report, "settings"))
        say(SAY_WARNING, "%s%s", pick_text(loss, "text"),
            pick_flag(loss, "accept") ? text_of(" (--accept %s)", pick_text(loss, "accept")).text : "");
    EACH_ITEM (name, pick(move->report, "needs_acceptance"))
        text_add(names, sizeof names, ",", "%s", pick_text(name, ""));
    if (!names[0])
        return 0;
    return err_set(err, ERR_REFUSED, "the way back would lose what is named above. Correct that, or add --accept %s",
                   shell_word(names).text);
}
