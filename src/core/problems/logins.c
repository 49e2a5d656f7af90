/* logins.c - see logins.h. */
#include "core/problems/logins.h"

#include "base/shell.h"
#include "base/text.h"

#define NAMED_MAX 3 /* a standby keeps these for the time when only it is left (shortfalls.h) */

void logins_report(const struct login_rules *rules, struct login_report *ret_report)
{
    ret_report->loaded = rules->loaded;
    ret_report->known = rules->known;
    ret_report->count = rules->count;
    for (uint32_t i = 0; i < rules->count; i++)
        ret_report->digests[i] = rules->list[i].digest;
}

/* The first place of a rule in the report; LOGIN_RULES_MAX: it has none. */
static uint32_t logins_find(const struct login_report *report, uint32_t digest)
{
    for (uint32_t i = 0; i < report->count; i++)
        if (report->digests[i] == digest)
            return i;
    return LOGIN_RULES_MAX;
}

uint32_t logins_count_lacking(const struct login_report *own, const struct login_report *other)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < other->count; i++)
        count += logins_find(own, other->digests[i]) == LOGIN_RULES_MAX && logins_find(other, other->digests[i]) == i;
    return count;
}

/* Whether the other node has this rule behind a rule with "reject" that only follows it here. */
static bool logins_is_hidden(const struct login_rules *own, uint32_t index, const struct login_report *other)
{
    const struct login_rule *rule = &own->list[index];
    uint32_t place = logins_find(other, rule->digest);

    for (uint32_t i = 0; i < index; i++)
        if (own->list[i].digest == rule->digest)
            return false;
    for (uint32_t i = index + 1; i < own->count && !rule->rejects; i++)
        if (own->list[i].rejects && !own->list[i].internal && logins_find(other, own->list[i].digest) < place)
            return true;
    return false;
}

/* The usual case, which has to be cheap: members compare their rules in each turn. */
static bool logins_are_equal(const struct login_rules *own, const struct login_report *other)
{
    for (uint32_t i = 0; i < own->count && i < other->count; i++)
        if (own->list[i].digest != other->digests[i])
            return false;
    return own->count == other->count;
}

/* further: how many rules follow that are not named. */
static void logins_tell(const struct login_rule *rule, uint32_t further, bool primary, const struct login_report *other,
                        const char *other_name, struct problems *told)
{
    char more[32] = "";

    if (further > 0)
        (void)text_print(more, sizeof more, " (and %" PRIu32 " more)", further);
    if (!primary)
        problems_add(told, PROBLEM_HBA_DIFFERS,
                     "its pg_hba.conf rejects clients by a rule%s that the primary lacks: remove '%s', and reload",
                     more, rule->text);
    else if (logins_find(other, rule->digest) < LOGIN_RULES_MAX)
        problems_add(told, PROBLEM_HBA_DIFFERS,
                     "%s has a rule of this node's pg_hba.conf%s behind a \"reject\": move '%s' up there, and reload",
                     other_name, more, rule->text);
    else if (rule->ident)
        problems_add(told, PROBLEM_HBA_DIFFERS,
                     "%s lacks a line of this node's pg_ident.conf%s: add '%s' there, and reload", other_name, more,
                     rule->text);
    else if (rule->rejects || strstr(rule->text, "..."))
        problems_add(told, PROBLEM_HBA_DIFFERS,
                     "%s lacks a rule of this node's pg_hba.conf%s: add it there, and reload: '%s'", other_name, more,
                     rule->text);
    else /* the rule is shown whole: it has no password, and was not cut */
        problems_advise(told, PROBLEM_HBA_RULE_MISSING,
                        advice_anywhere("rmctl hba add %s", shell_word(rule->text).text),
                        "%s lacks a rule of this node's pg_hba.conf%s. Run", other_name, more);
}

void logins_compare(const struct login_rules *own, bool primary, const struct login_report *other, int32_t other_id,
                    const char *other_name, struct problems *problems)
{
    /* A full report may lack rules that the node has. Those of the first half would be in it. */
    uint32_t limit = other->count == LOGIN_RULES_MAX ? LOGIN_RULES_MAX / 2 : LOGIN_RULES_MAX;
    const struct login_rule *named[NAMED_MAX];
    uint32_t count = 0;

    if (primary && own->known && other->known && own->count == LOGIN_RULES_MAX && !own->list[own->count - 1].internal)
        problems_add(problems, PROBLEM_HBA_NOT_COMPARED,
                     "has more rules for logins than raftmgr compares: compare pg_hba.conf and pg_ident.conf with %s's",
                     other_name);
    if (!own->known || !other->known || logins_are_equal(own, other))
        return;
    for (uint32_t i = 0; i < own->count && i < limit; i++) {
        const struct login_rule *rule = &own->list[i];
        if (rule->shared || rule->internal || (!primary && !rule->rejects))
            continue;
        if (logins_find(other, rule->digest) < LOGIN_RULES_MAX && !logins_is_hidden(own, i, other))
            continue;
        if (count < NAMED_MAX)
            named[count] = rule;
        count++;
    }
    struct problems told;
    told.count = told.unlisted = 0;
    for (uint32_t i = 0; i < count && i < NAMED_MAX; i++)
        logins_tell(named[i], i == NAMED_MAX - 1 ? count - NAMED_MAX : 0, primary, other, other_name, &told);
    problems_add_about(problems, &told, other_id);
}
