/* shared_rules.c - see shared_rules.h. */
#include "core/settings/shared_rules.h"

#include <stdlib.h>

#include "base/text.h"

#define PREFIX "raftmgr.hba_"
#define BEHIND_RULES "raftmgr.hba`" /* sorts right behind their names */
#define DIGITS 10                   /* of its number, which is hexadecimal */

bool shared_is_rule(const char *name)
{
    return strncmp(name, PREFIX, strlen(PREFIX)) == 0;
}

const char *shared_next_rule(const char *at, struct shared_parameter *ret)
{
    at = shared_next(at, ret);
    while (at && !shared_is_rule(ret->name))
        at = shared_next(at, ret);
    return at;
}

static uint64_t shared_rule_number(const char *name)
{
    uint64_t number = 0;

    for (const char *at = name + strlen(PREFIX); *at && at < name + strlen(PREFIX) + DIGITS; at++)
        number = number * 16 + (uint64_t)(*at <= '9' ? *at - '0' : *at - 'a' + 10) % 16;
    return number;
}

/* The line that has the byte before `at`. */
static const char *shared_line_before(const struct shared_parameters *shared, const char *at)
{
    for (at -= at > shared->text; at > shared->text && at[-1] != '\n';)
        at--;
    return at;
}

static bool shared_last_rule(const struct shared_parameters *shared, struct shared_parameter *ret)
{
    return shared_next(shared_line_before(shared, shared_seek(shared, BEHIND_RULES)), ret) && shared_is_rule(ret->name);
}

bool shared_find_rule(const struct shared_parameters *shared, struct shared_parameter *row)
{
    struct shared_parameter kept;
    char end[SHARED_VALUE_SIZE + 2];
    uint64_t number = shared->version;

    (void)text_print(end, sizeof end, "=%s\n", row->value);
    for (const char *at = strstr(shared->text, end); at; at = strstr(at + 1, end)) {
        if (shared_next(shared_line_before(shared, at), &kept) && shared_is_rule(kept.name) &&
            strcmp(kept.value, row->value) == 0) {
            *row = kept;
            return true;
        }
    }
    /* An import may bring more rules than the cluster has had versions. */
    if (shared_last_rule(shared, &kept) && shared_rule_number(kept.name) >= number)
        number = shared_rule_number(kept.name) + 1;
    (void)text_print(row->name, sizeof row->name, PREFIX "%010" PRIx64, number);
    return false;
}

bool shared_inherit_rule(struct shared_parameters *shared, const char *rule)
{
    struct shared_parameter row;

    (void)text_copy(row.value, sizeof row.value, rule);
    if (shared_find_rule(shared, &row))
        return true;
    unsigned long count = shared_last_rule(shared, &row) ? strtoul(row.name + strlen(PREFIX), NULL, 16) + 1 : 0;
    (void)text_print(row.name, sizeof row.name, PREFIX "%010x%03lx", 0u, count);
    return count <= 0xfff && shared_set(shared, row.name, rule);
}

/* The rows that raftmgr itself sets, such as the mark of a repaired archive, always find room. */
bool shared_has_room(const struct shared_parameters *shared)
{
    struct shared_parameter row;
    size_t bytes = 0;
    size_t rules = 0;

    for (const char *at = shared->text; (at = shared_next(at, &row)) != NULL;) {
        rules += shared_is_rule(row.name);
        if (shared_is_rule(row.name))
            bytes += strlen(row.value) + 1;
        else if (strncmp(row.name, SHARED_OWN_PREFIX, strlen(SHARED_OWN_PREFIX)) != 0)
            bytes += strlen(row.name) + 1 + strlen(row.value) + 1;
    }
    return bytes <= (size_t)SHARED_BYTES_MAX && rules <= SHARED_RULES_MAX;
}

const char *shared_tidy_rule(const char *text, char *ret_rule)
{
    size_t used = 0;
    bool quoted = false;

    for (const char *at = text + strspn(text, " \t"); *at && (quoted || *at != '#'); at++) {
        bool blank = !quoted && (*at == ' ' || *at == '\t');
        quoted = quoted != (*at == '"');
        if (used + 1 >= SHARED_VALUE_SIZE)
            return "it is too long";
        if (!blank)
            ret_rule[used++] = *at;
        else if (ret_rule[used - 1] != ' ' && ret_rule[used - 1] != ',')
            ret_rule[used++] = ' ';
    }
    used -= used > 0 && ret_rule[used - 1] == ' ';
    ret_rule[used] = '\0';
    if (!shared_value_is_valid(ret_rule) || strchr(text, '\n') || (used > 0 && ret_rule[used - 1] == '\\'))
        return "it must be one line";
    if (quoted)
        return "a quote is not closed";
    if (strncmp(ret_rule, "host", strlen("host")) != 0 && strncmp(ret_rule, "local ", strlen("local ")) != 0)
        return "it must begin with local, host, hostssl or the like";
    return NULL;
}
