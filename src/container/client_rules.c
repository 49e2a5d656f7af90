/* client_rules.c - reads the user's pg_hba.conf for the adoption, with the files that it includes. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <strings.h>

#include "container/tasks.h"
#include "pg/files/hba.h"
#include "pg/files/hba_match.h"

#define FIELDS_MAX 6 /* type, databases, users, address, perhaps a mask, and the method */
#define ADDRESS_FIELD 3
#define IP_BYTES_MAX 16

/* Returns the number of bytes of a numeric address, or 0. */
static size_t client_rules_read_ip(const char *text, uint8_t ret[IP_BYTES_MAX])
{
    return inet_pton(AF_INET, text, ret) == 1 ? 4 : inet_pton(AF_INET6, text, ret) == 1 ? IP_BYTES_MAX : 0;
}

/* The range is everybody, or has only addresses of the container itself. mask: the field behind the address. */
static bool client_rules_range_stays(char *address, const char *mask, bool *ret_has_mask)
{
    uint8_t ip[IP_BYTES_MAX];
    uint8_t mask_bytes[IP_BYTES_MAX];
    char *slash = strchr(address, '/');
    long bits = 0;

    if (slash)
        *slash = '\0';
    const size_t length = client_rules_read_ip(address, ip);
    *ret_has_mask = length > 0 && !slash;
    if (length == 0 || (!slash && client_rules_read_ip(mask, mask_bytes) != length))
        return false;
    if (slash)
        bits = strtol(slash + 1, NULL, 10);
    for (size_t i = 0; !slash && i < length; i++)
        bits += __builtin_popcount(mask_bytes[i]);
    if (length == 4)
        return bits == 0 || (ip[0] == 127 && bits >= 8);
    return bits == 0 || (memcmp(ip, &in6addr_loopback, length) == 0 && bits == 128);
}

/* Returns how many fields of a rule show why it depends on the client's address, or 0. Its options may have secrets. */
static size_t client_rules_judge(const struct hba_span *fields, size_t count)
{
    static struct hba_name names[FIELDS_MAX]; /* too large for the stack */
    bool has_mask = false;

    if (count <= ADDRESS_FIELD + 1 || hba_is(fields[0], "local"))
        return 0;
    for (size_t i = 0; i < FIELDS_MAX; i++)
        if (i >= count || !hba_next_name(&(struct hba_span){ fields[i].at, fields[i].end }, &names[i]))
            names[i].text[0] = '\0';
    struct hba_name *address = &names[ADDRESS_FIELD];
    const bool is_own =
        strcasecmp(address->text, "localhost") == 0 || (!address->quoted && strcmp(address->text, "samehost") == 0);
    const bool stays = is_own || (!address->quoted && strcmp(address->text, "all") == 0) ||
                       client_rules_range_stays(address->text, names[ADDRESS_FIELD + 1].text, &has_mask);
    const size_t method = ADDRESS_FIELD + 1 + has_mask;
    /* ident asks the client's host who the client is, and PAM's modules get its address. */
    const bool asks_host = strcmp(names[method].text, "ident") == 0 || strcmp(names[method].text, "pam") == 0;
    return stays && !asks_host ? 0 : method < count ? method + 1 : count;
}

/* The text has a NUL behind it. */
static int client_rules_read(const struct container_node *node, struct buf *ret, struct err *err)
{
    int failed = hba_read(node->hba.text, ret, err);

    buf_put_u8(ret, 0);
    return !failed && ret->failed ? err_set(err, ERR_TOO_BIG, "the rules of '%s' are too large", node->hba.text)
                                  : failed;
}

int client_rules_print_kind(const struct container_node *node, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX + 1 };

    int failed = client_rules_read(node, &rules, err);
    if (!failed)
        (void)puts(hba_demands_tls((const char *)rules.bytes, true, true) ? "hostssl" : "host");
    return failed;
}

int client_rules_print(const struct container_node *node, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX };

    int failed = hba_read(node->hba.text, &rules, err);
    if (!failed && rules.length > 0 && (fwrite(rules.bytes, rules.length, 1, stdout) != 1 || fflush(stdout) != 0))
        failed = err_set(err, ERR_SYSTEM, "cannot write the rules of '%s'", node->hba.text);
    return failed;
}

int client_rules_print_by_address(const struct container_node *node, struct err *err)
{
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX + 1 };
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX + 1 };

    int failed = client_rules_read(node, &rules, err);
    if (failed)
        return failed;
    for (const char *at = (const char *)rules.bytes; hba_next_line(&at, true, &line);) {
        struct hba_span rest = hba_span_of((const char *)line.bytes);
        struct hba_span fields[FIELDS_MAX];
        size_t count = 0;
        while (count < FIELDS_MAX && hba_next_field(&rest, &fields[count]))
            count++;
        const size_t shown = client_rules_judge(fields, count);
        for (size_t i = 0; i < shown; i++)
            (void)printf("%.*s%c", (int)(fields[i].end - fields[i].at), fields[i].at, i + 1 < shown ? ' ' : '\n');
    }
    return 0;
}
