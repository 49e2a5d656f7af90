/* shared_rules.c - see shared_rules.h. */
#include "core/shared_rules.h"

#include "base/text.h"

#define PREFIX "raftmgr.hba_"
#define DIGITS 10 /* of its number, which is hexadecimal */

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

bool shared_find_rule(const struct shared_parameters *shared, struct shared_parameter *row)
{
    struct shared_parameter kept;
    uint64_t number = shared->version;

    for (const char *at = shared_next_rule(shared->text, &kept); at; at = shared_next_rule(at, &kept)) {
        if (strcmp(kept.value, row->value) == 0) {
            *row = kept;
            return true;
        }
        /* An import may bring more rules than the cluster has had versions. */
        uint64_t behind = shared_rule_number(kept.name) + 1;
        number = behind > number ? behind : number;
    }
    (void)text_print(row->name, sizeof row->name, PREFIX "%010" PRIx64, number);
    return false;
}

bool shared_inherit_rule(struct shared_parameters *shared, const char *rule)
{
    struct shared_parameter row;
    unsigned count = 0;

    for (const char *at = shared_next_rule(shared->text, &row); at; at = shared_next_rule(at, &row), count++)
        if (strcmp(row.value, rule) == 0)
            return true;
    (void)text_print(row.name, sizeof row.name, PREFIX "%010x%02x", 0u, count);
    return shared_set(shared, row.name, rule);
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
