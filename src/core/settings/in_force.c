/* in_force.c - see in_force.h. */
#include "core/settings/in_force.h"

#include <stdlib.h>

#include "base/shell.h"
#include "base/text.h"
#include "base/text_list.h"
#include "core/problems/mentions.h"
#include "core/settings/shared_rules.h"

#define EXPONENT_MAX 308
#define REAL_PRECISION 1e-5 /* PostgreSQL shows six digits */

/* In bytes or microseconds. Unknown: 0. */
static double in_force_unit(const char *name)
{
    static const struct {
        const char *name;
        double size;
    } units[] = { { "B", 1 },       { "kB", 0x1p10 }, { "8kB", 0x1p13 }, { "MB", 0x1p20 },
                  { "GB", 0x1p30 }, { "TB", 0x1p40 }, { "us", 1 },       { "ms", 1e3 },
                  { "s", 1e6 },     { "min", 60e6 },  { "h", 3600e6 },   { "d", 86400e6 } };

    for (size_t i = 0; i < ARRAY_LEN(units); i++)
        if (strcmp(units[i].name, name) == 0)
            return units[i].size;
    return 0;
}

/* Digits with a point and an exponent. strtod() would depend on the locale. */
static double in_force_decimal(const char *text, char **end)
{
    double number = (double)strtoll(text, end, 10);
    double place = text[strspn(text, " ")] == '-' ? -1 : 1;

    if (**end == '.')
        for ((*end)++; **end >= '0' && **end <= '9'; (*end)++) {
            place /= 10;
            number += place * (**end - '0');
        }
    long exponent = **end == 'e' || **end == 'E' ? strtol(*end + 1, end, 10) : 0;
    for (long i = 0; i < EXPONENT_MAX && (i < exponent || -i > exponent); i++)
        number *= exponent > 0 ? 10 : 0.1;
    return number;
}

/* A whole number may be octal or hexadecimal. */
static double in_force_number(const char *text, const struct shown_value *shown)
{
    char *end;
    double number = (double)strtoll(text, &end, 0);

    if (strcmp(shown->type, "real") == 0 || (*end && strchr(".eE", *end)))
        number = in_force_decimal(text, &end);
    end += strspn(end, " ");
    return *end && in_force_unit(shown->unit) > 0 ? number * in_force_unit(end) / in_force_unit(shown->unit) : number;
}

/* "on" or "off" for each spelling of these, and otherwise the word itself. */
static const char *in_force_word(const char *word)
{
    static const char *const spellings[] = { "on", "1",  "t", "tr", "tru", "true", "y",     "ye", "yes", "off",
                                             "0",  "of", "f", "fa", "fal", "fals", "false", "n",  "no" };
    const char *meaning = "on";

    for (size_t i = 0; i < ARRAY_LEN(spellings); i++) {
        meaning = strcmp(spellings[i], "off") == 0 ? "off" : meaning;
        if (text_is_same(spellings[i], word))
            return meaning;
    }
    return word;
}

static bool in_force_is_same(const char *wanted, const struct shown_value *shown)
{
    bool whole = strcmp(shown->type, "integer") == 0;

    if (strcmp(shown->type, "bool") == 0 || strcmp(shown->type, "enum") == 0)
        return text_is_same(in_force_word(wanted), in_force_word(shown->setting));
    if (!whole && strcmp(shown->type, "real") != 0)
        return strcmp(wanted, shown->setting) == 0;
    double present = in_force_number(shown->setting, shown);
    double gap = in_force_number(wanted, shown) - present;
    return gap * gap <= (whole ? 0.25 : present * present * REAL_PRECISION * REAL_PRECISION);
}

enum difference in_force_judge(const char *wanted, const struct shown_value *shown)
{
    static const char *const own[] = { "global", "database", "user", "database user", "client", "override", "session" };

    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        if (strcmp(own[i], shown->source) == 0)
            return shown->from_cluster ? DIFFERENCE_NONE : DIFFERENCE_FILES;
    /* The source covers what PostgreSQL shows in other words, such as DateStyle. */
    if (in_force_is_same(wanted, shown) || (shown->from_cluster && !shown->pending_restart))
        return DIFFERENCE_NONE;
    if (strcmp(shown->source, "command line") == 0)
        return DIFFERENCE_COMMAND_LINE;
    return shown->pending_restart ? DIFFERENCE_RESTART : DIFFERENCE_FILES;
}

/* Rules take no place. */
static uint32_t in_force_place(const struct shared_parameters *shared, const char *name)
{
    struct shared_parameter row;
    uint32_t place = 0;

    for (const char *at = shared->text; (at = shared_next(at, &row)) && strcmp(row.name, name) != 0;)
        place += !shared_is_rule(row.name);
    return place % (32 * IN_FORCE_WORDS);
}

void in_force_note(struct differing *differing, const struct shared_parameters *shared, const char *name)
{
    uint32_t place = in_force_place(shared, name);

    differing->words[place / 32] |= UINT32_C(1) << place % 32;
    differing->count = differing->count > place / 32 ? differing->count : place / 32 + 1;
}

bool in_force_differs(const struct differing *differing, const struct shared_parameters *shared, const char *name)
{
    uint32_t place = in_force_place(shared, name);

    return differing->words[place / 32] >> place % 32 & 1;
}

/* A standby keeps a raised value as long as its primary has it. A standby cluster cannot restart that primary. */
static void in_force_list_command_line(const struct in_force *own, const struct pg_status *pg, bool follows,
                                       struct problems *problems)
{
    char names[TRAITS_NAMES_SIZE];

    (void)text_copy(names, sizeof names, own->on_command_line);
    for (const struct raised_parameter *raised = own->raised; raised < own->raised + own->raised_count; raised++) {
        if (follows)
            problems_advise(problems, PROBLEM_SOURCE_PARAMETER_HIGHER,
                            advice_anywhere("rmctl config set --postgresql %s %" PRIu32, shell_word(raised->name).text,
                                            raised->value),
                            "it runs with a higher %s than the cluster's, because the source needs that. To keep the "
                            "value after a promotion, run",
                            raised->name);
        else if (pg->conf.apply_delay_ms != 0)
            problems_add(problems, PROBLEM_PARAMETER_AWAITS_DELAY,
                         "it runs with a higher %s than the cluster's, because the WAL that waits for its delay needs "
                         "that. It can be restarted with the lower value when it has replayed the change",
                         raised->name);
        else
            text_list_add(names, TRAITS_NAMES_SIZE, "%s", raised->name);
    }
    /* A delayed standby replays the lower value long after the operator's work, and the higher one does no harm. */
    if (own->left_higher[0] && pg->conf.apply_delay_ms != 0)
        problems_add(problems, PROBLEM_PARAMETER_LEFT_HIGHER,
                     "it still runs with a higher %s than the cluster's, which its delayed WAL has needed. To lower "
                     "that: " MENTION_RESTART,
                     own->left_higher);
    else if (own->left_higher[0])
        text_list_take(names, sizeof names, ", ", own->left_higher);
    const bool with_primary = pg->state == PG_STANDBY && pg->conf.apply_delay_ms == 0;
    if (names[0] && !strstr(pg->pending_restart, names) && !strstr(pg->pending_parameters, names))
        problems_add(problems, PROBLEM_SHARED_PARAMETER_OVERRIDDEN, "its command line overrides the cluster's %s: %s",
                     names, with_primary ? MENTION_RESTART_ALL : MENTION_RESTART);
}

void in_force_list_problems(const struct in_force *own, const struct pg_status *pg, bool follows,
                            struct problems *problems)
{
    if (pg->state != PG_PRIMARY && pg->state != PG_STANDBY)
        return;
    in_force_list_command_line(own, pg, follows, problems);
    if (own->in_files[0])
        problems_add(problems, PROBLEM_SHARED_PARAMETER_OVERRIDDEN, "the cluster's %s is not active: %s", own->in_files,
                     pg->config_error[0] ? "correct the error in its configuration, and reload"
                                         : "run ALTER SYSTEM RESET for it there, " MENTION_OR_RESTART);
    if (own->commit_overruled)
        problems_add(problems, PROBLEM_SYNCHRONOUS_COMMIT_IGNORED,
                     "synchronous_commit in its postgresql.conf has no effect, because a failover could lose commits: "
                     "set it with ALTER ROLE, or run \"rmctl config set durability async\"");
    if (own->lacks_include)
        problems_add(problems, PROBLEM_INCLUDES_MISSING,
                     "raftmgrd cannot write its include lines into postgresql.conf, so other programs can start this "
                     "server: add them to your template, as the manual's page on PostgreSQL settings shows");
}
