/* hba_rules.c - see hba_rules.h. */
#include "pg/files/hba_rules.h"

#include "base/text.h"
#include "pg/files/hba.h"
#include "pg/files/settings_text.h"

#define MARK " # kept by \"rmctl hba\" in cluster " /* and its identifier */
#define MARK_SIZE 64

enum { ACCESS_AGENT = 1, ACCESS_REPLICATION = 2 };

struct rule {
    struct hba_span kind;
    struct hba_span databases;
    struct hba_span users;
    bool rejects;
    bool remote; /* it is for other hosts */
};

static bool hba_rules_has(struct hba_span field, const char *text)
{
    return memmem(field.at, (size_t)(field.end - field.at), text, strlen(text)) != NULL;
}

/* False: the line has no rule. */
static bool hba_rules_parse(const char *text, struct rule *ret)
{
    struct hba_span line = hba_span_of(text);
    struct hba_span field;

    if (!hba_next_field(&line, &ret->kind) || !hba_next_field(&line, &ret->databases) ||
        !hba_next_field(&line, &ret->users))
        return false;
    ret->rejects = false;
    ret->remote = !hba_is(ret->kind, "local");
    while (hba_next_field(&line, &field)) {
        ret->rejects = ret->rejects || hba_lists(field, "reject", false);
        if (strncmp(field.at, "127.", strlen("127.")) == 0 || strncmp(field.at, "::1/", strlen("::1/")) == 0)
            ret->remote = false;
    }
    return true;
}

/* Groups, files of names and regular expressions may stand for anybody. */
static bool hba_rules_may_name(const struct rule *rule, const char *user)
{
    return hba_lists(rule->users, "all", true) || hba_rules_has(rule->users, "+") || hba_rules_has(rule->users, "@") ||
           hba_rules_has(rule->users, "/") || (user[0] && hba_lists(rule->users, user, false));
}

static bool hba_rules_concerns(const struct hba_owner *owner, const struct rule *rule)
{
    return hba_rules_may_name(rule, owner->user) || hba_rules_may_name(rule, owner->replication_user) ||
           hba_lists(rule->databases, "replication", true) || hba_rules_has(rule->databases, "@");
}

bool hba_rules_locks_out(const struct hba_owner *owner, const char *text)
{
    struct rule rule;

    return hba_rules_parse(text, &rule) && rule.rejects && hba_rules_concerns(owner, &rule);
}

static unsigned hba_rules_access(const struct hba_owner *owner, const char *text)
{
    struct rule rule;
    unsigned access = 0;
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    while (hba_next_line(&text, owner->continues, &line)) {
        if (!hba_rules_parse((const char *)line.bytes, &rule) || rule.rejects || !rule.remote)
            continue;
        if (hba_lists(rule.databases, "replication", true) &&
            hba_rules_may_name(&rule, owner->replication_user[0] ? owner->replication_user : owner->user))
            access |= ACCESS_REPLICATION;
        if (!hba_is(rule.databases, "replication") && hba_rules_may_name(&rule, owner->user))
            access |= ACCESS_AGENT;
    }
    return access;
}

bool hba_rules_lose_access(const struct hba_owner *owner, const char *before, const char *after)
{
    return (hba_rules_access(owner, before) & ~hba_rules_access(owner, after)) != 0;
}

static void hba_rules_mark(const struct hba_owner *owner, char *mark)
{
    (void)snprintf(mark, MARK_SIZE, MARK "%016" PRIx64, owner->cluster_id);
}

/* Whether the line is a rule with the mark of some cluster. ret->value is empty if it is none that a cluster could
 * keep. */
static bool hba_rules_is_marked(const char *line, size_t length, struct shared_parameter *ret)
{
    const char *mark = memmem(line, length, MARK, strlen(MARK));
    char rule[2 * SHARED_VALUE_SIZE];

    if (!mark || line[strspn(line, " \t")] == '#')
        return false;
    (void)text_print(rule, sizeof rule, "%.*s", (int)(mark - line), line);
    if (shared_tidy_rule(rule, ret->value))
        ret->value[0] = '\0';
    return true;
}

bool hba_rules_has_mark(const char *line)
{
    struct shared_parameter row;

    return hba_rules_is_marked(line, strlen(line), &row);
}

int hba_rules_inherit(const char *text, uint64_t cluster_id, struct shared_parameters *ret, struct err *err)
{
    const struct hba_owner owner = { .cluster_id = cluster_id };
    struct shared_parameter row;
    char mark[MARK_SIZE];

    hba_rules_mark(&owner, mark);
    for (size_t length; *text; text += length + (text[length] == '\n')) {
        length = strcspn(text, "\n");
        if (!memmem(text, length, mark, strlen(mark)) && hba_rules_is_marked(text, length, &row) && row.value[0] &&
            !shared_inherit_rule(ret, row.value))
            return err_set(err, ERR_TOO_BIG, "there is no room for '%.*s': remove the comment of some lines",
                           (int)strcspn(row.value, "="), row.value);
    }
    return 0;
}

static void hba_rules_put(const struct hba_owner *owner, const struct shared_parameters *shared, bool behind,
                          struct buf *ret)
{
    struct shared_parameter row;
    struct rule rule;
    char mark[MARK_SIZE];

    hba_rules_mark(owner, mark);
    for (const char *at = shared_next_rule(shared->text, &row); at; at = shared_next_rule(at, &row)) {
        if ((!hba_rules_parse(row.value, &rule) || hba_rules_concerns(owner, &rule)) != behind)
            continue;
        if (ret->length > 0 && ret->bytes[ret->length - 1] != '\n')
            buf_put_u8(ret, '\n');
        buf_print(ret, "%s%s", row.value, mark);
        buf_put_u8(ret, '\n');
    }
}

/* Another cluster that uses the same file writes its line again. The file must not grow for ever then. */
static bool hba_rules_has_comment(const char *text, const char *line, size_t length)
{
    for (const char *at = strstr(text, "# "); at; at = strstr(at + 1, "# "))
        if (strncmp(at + strlen("# "), line, length) == 0)
            return true;
    return false;
}

void hba_rules_render(const struct hba_owner *owner, const char *text, const struct shared_parameters *shared,
                      struct buf *ret)
{
    const char *whole = text;
    struct shared_parameter row;
    char mark[MARK_SIZE];

    hba_rules_mark(owner, mark);
    hba_rules_put(owner, shared, false, ret);
    while (*text) {
        size_t length = strcspn(text, "\n");
        length += text[length] == '\n';
        bool own = memmem(text, length, mark, strlen(mark)) != NULL;
        bool earlier = !own && hba_rules_is_marked(text, length, &row) && row.value[0];
        bool replaced = own || (earlier && shared_find_rule(shared, &row));
        if (!replaced && earlier && owner->inherited && !hba_rules_has_comment(whole, text, length))
            buf_add(ret, "# ");
        if (!replaced)
            buf_put(ret, text, length);
        text += length;
    }
    hba_rules_put(owner, shared, true, ret);
}

/* The directory of a file of names belongs to the host. */
static uint32_t hba_rules_digest(uint32_t digest, struct hba_span field)
{
    struct hba_name name;

    while (hba_next_name(&field, &name)) {
        const char *file = hba_file_of(&name);
        const char *text = file ? basename(file) : name.text;
        digest = hba_digest(digest, file ? "@" : name.quoted ? "\"" : ",", 1);
        digest = hba_digest(digest, text, strlen(text));
    }
    return hba_digest(digest, " ", 1);
}

static bool hba_rules_is_plain_option(struct hba_span field)
{
    static const char names[] =
        " map clientcert clientname pamservice pam_use_hostname include_realm krb_realm ldapserver "
        "ldapport ldapscheme ldaptls ldapprefix ldapsuffix ldapbasedn ldapbinddn ldapurl "
        "ldapsearchattribute ldapsearchfilter radiusservers radiusports radiusidentifiers issuer "
        "scope validator delegate_ident_mapping ";
    const char *equals = memchr(field.at, '=', (size_t)(field.end - field.at));
    unsigned quotes = 0;

    for (const char *at = field.at; at < field.end; at++)
        quotes += *at == '"';
    return equals && strstr(names, label_of(" %.*s ", (int)(equals - field.at), field.at).text) && quotes % 2 == 0 &&
           !hba_rules_has(field, "passw") && !hba_rules_has(field, "secret") && !hba_rules_has(field, "bindpas") &&
           !(hba_rules_has(field, "://") && hba_rules_has(field, "@"));
}

/* How many fields a rule has before its options. 0: the line is no rule, but perhaps the rest of one. */
static unsigned hba_rules_count_fixed(const char *words)
{
    static const char kinds[] = " host hostssl hostnossl hostgssenc hostnogssenc ";
    struct hba_span line = hba_span_of(words);
    struct hba_span field = line;

    if (!hba_next_field(&line, &field) || hba_is(field, "local"))
        return 4;
    if (!strstr(kinds, label_of(" %.*s ", (int)(field.end - field.at), field.at).text))
        return 0;
    for (int i = 0; i < 4; i++)
        (void)hba_next_field(&line, &field);
    return (hba_rules_has(field, ".") || hba_rules_has(field, ":")) && !hba_rules_has(field, "=")
               ? 6
               : 5; /* a mask is a field of its own */
}

/* Every user of a host may read the status. After a typing error, any word among the options may be a password. */
static void hba_rules_describe(const char *words, struct login_rule *rule)
{
    struct hba_span line = hba_span_of(words);
    struct hba_span field;
    char text[2 * LOGIN_RULE_SHOWN] = "";
    size_t used = 0;
    const unsigned fixed = rule->ident ? 3 : hba_rules_count_fixed(words);
    unsigned count = 0;

    rule->digest = HBA_DIGEST_BEGIN + rule->ident;
    while (hba_next_field(&line, &field)) {
        bool secret = (count++ >= fixed || (!rule->ident && hba_rules_has(field, "="))) &&
                      (fixed == 0 || !hba_rules_is_plain_option(field));
        struct hba_span shown = secret ? hba_span_of("...") : field;
        rule->digest = hba_rules_digest(rule->digest, field);
        if (used < LOGIN_RULE_SHOWN)
            used += text_print(text + used, sizeof text - used, "%s%.*s", used ? " " : "", (int)(shown.end - shown.at),
                               shown.at);
    }
    (void)text_print(rule->text, sizeof rule->text, "%s", text);
}

/* Such rules often name the other hosts, and members try these connections themselves. */
static bool hba_rules_is_internal(const struct hba_owner *owner, const struct rule *rule)
{
    return hba_is(rule->databases, "replication") ||
           (!hba_rules_has(rule->users, ",") && hba_lists(rule->users, owner->user, false));
}

static bool hba_rules_is_for_all(const char *text, const struct rule *rule)
{
    struct hba_span line = { rule->users.end, text + strlen(text) };
    struct hba_span address;

    return hba_is(rule->kind, "host") && hba_is(rule->databases, "all") && hba_is(rule->users, "all") &&
           hba_next_field(&line, &address) && (hba_is(address, "all") || hba_is(address, "0.0.0.0/0"));
}

enum hba_entry hba_rules_find_entry(const struct hba_owner *owner, const char *text)
{
    enum hba_entry entry = HBA_NOBODY;
    bool barred = false;
    struct rule rule;
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    while (hba_next_line(&text, owner->continues, &line)) {
        if (!hba_rules_parse((const char *)line.bytes, &rule) || hba_rules_is_internal(owner, &rule))
            continue;
        if (rule.rejects)
            barred = barred || hba_rules_is_for_all((const char *)line.bytes, &rule);
        else if (rule.remote)
            return barred ? HBA_BARRED : HBA_OPEN;
        else
            entry = HBA_LOCAL;
    }
    return entry;
}

uint32_t hba_rules_digest_of(const char *rule)
{
    struct login_rule described = { 0 };

    hba_rules_describe(rule, &described);
    return described.digest;
}

void hba_rules_list(const struct hba_owner *owner, const char *text, enum hba_listed which, struct login_rules *rules)
{
    struct shared_parameter row;
    struct rule rule;
    char mark[MARK_SIZE];
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    hba_rules_mark(owner, mark);
    while (rules->count < LOGIN_RULES_MAX && hba_next_line(&text, owner->continues, &line)) {
        const char *words = (const char *)line.bytes;
        if (!hba_rules_parse(words, &rule) ||
            (which != HBA_IDENT && hba_rules_is_internal(owner, &rule) != (which == HBA_INTERNAL)))
            continue;
        bool shared = strstr(words, mark) != NULL;
        if (shared && owner->unreported)
            continue;
        /* The other nodes have such a line too, though their lists lack it. */
        if (owner->unreported && !shared_tidy_rule(words, row.value))
            shared = shared_find_rule(owner->unreported, &row);
        struct login_rule *listed = &rules->list[rules->count++];
        *listed = (struct login_rule){
            .ident = which == HBA_IDENT, .internal = which == HBA_INTERNAL, .rejects = rule.rejects, .shared = shared
        };
        hba_rules_describe(words, listed);
    }
}
