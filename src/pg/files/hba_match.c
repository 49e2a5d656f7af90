/* hba_match.c - see hba_match.h. It follows check_hba() of PostgreSQL's hba.c. */
#include "pg/files/hba_match.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdlib.h>

#include "base/text.h"
#include "pg/files/hba_line.h"

enum match { MATCH_NO, MATCH_MAYBE, MATCH_YES };

struct address {
    size_t size; /* 0: none */
    uint8_t bytes[sizeof(struct in6_addr)];
};

struct rule {
    struct hba_span kind, databases, users;
    struct hba_name address;
    struct address network, mask; /* if the address is a number */
    struct hba_name method;
    bool asks_for_certificate; /* by its options */
};

static struct address address_of_text(const char *text)
{
    struct address address = { 0 };

    if (inet_pton(AF_INET, text, address.bytes) == 1)
        address.size = sizeof(struct in_addr);
    else if (inet_pton(AF_INET6, text, address.bytes) == 1)
        address.size = sizeof(struct in6_addr);
    return address;
}

static struct address address_of_socket(const struct sockaddr *socket)
{
    char text[NI_MAXHOST] = "";

    if (socket && (socket->sa_family == AF_INET || socket->sa_family == AF_INET6))
        (void)getnameinfo(socket,
                          socket->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6), text,
                          sizeof text, NULL, 0, NI_NUMERICHOST);
    text[strcspn(text, "%")] = '\0';
    return address_of_text(text);
}

static struct address address_of_prefix(size_t size, unsigned long bits)
{
    struct address mask = { .size = size };

    for (size_t i = 0; i < bits && i < 8 * size; i++)
        mask.bytes[i / 8] |= (uint8_t)(0x80 >> i % 8);
    return mask;
}

static bool address_is_in(const struct address *address, const struct address *network, const struct address *mask)
{
    for (size_t i = 0; i < address->size; i++)
        if ((address->bytes[i] ^ network->bytes[i]) & mask->bytes[i])
            return false;
    return address->size == network->size;
}

static bool address_is_near(const struct address *address, bool same_host)
{
    struct ifaddrs *all = NULL;
    bool found = false;

    if (getifaddrs(&all) < 0)
        return false;
    for (const struct ifaddrs *at = all; at && !found; at = at->ifa_next) {
        const struct address own = address_of_socket(at->ifa_addr);
        const struct address mask =
            same_host ? address_of_prefix(own.size, 8 * own.size) : address_of_socket(at->ifa_netmask);
        found = address_is_in(address, &own, &mask);
    }
    freeifaddrs(all);
    return found;
}

static bool rule_take_word(struct hba_span *line, struct hba_name *ret)
{
    struct hba_span field;

    return hba_next_field(line, &field) && hba_next_name(&field, ret);
}

/* False: the line is no rule for TCP. */
static bool rule_read(const struct buf *text, struct rule *ret)
{
    struct hba_span line = hba_span_of((const char *)text->bytes);

    if (!hba_next_field(&line, &ret->kind) || hba_lists(ret->kind, "local", false) ||
        !hba_next_field(&line, &ret->databases) || !hba_next_field(&line, &ret->users) ||
        !rule_take_word(&line, &ret->address) || !rule_take_word(&line, &ret->method))
        return false;
    ret->asks_for_certificate = memmem(line.at, (size_t)(line.end - line.at), "clientcert", strlen("clientcert"));
    char *prefix = strchr(ret->address.text, '/');
    if (prefix)
        *prefix++ = '\0';
    ret->network = address_of_text(ret->address.text);
    ret->mask =
        prefix ? address_of_prefix(ret->network.size, strtoul(prefix, NULL, 10)) : address_of_text(ret->method.text);
    return prefix || ret->network.size == 0 || rule_take_word(&line, &ret->method);
}

/* name: NULL for a replication connection, which only its keyword matches. */
static enum match rule_match_list(struct hba_span list, const char *name)
{
    enum match best = MATCH_NO;
    struct hba_name item;

    while (hba_next_name(&list, &item)) {
        const bool is_keyword = !item.quoted && strcmp(item.text, name ? "all" : "replication") == 0;
        if (is_keyword || (name && strcmp(item.text, name) == 0))
            return MATCH_YES;
        const bool is_pattern = item.text[0] == '/' || item.text[0] == '+' || strncmp(item.text, "same", 4) == 0;
        if (hba_file_of(&item) || (name && is_pattern))
            best = MATCH_MAYBE;
    }
    return best;
}

/* client: without a size it stands for any other host. */
static enum match rule_match_address(const struct rule *rule, const struct address *client)
{
    const bool same_host = strcmp(rule->address.text, "samehost") == 0;
    const bool is_loopback = strncmp(rule->address.text, "127.", 4) == 0 || strcmp(rule->address.text, "::1") == 0 ||
                             strcmp(rule->address.text, "localhost") == 0;

    if (strcmp(rule->address.text, "all") == 0)
        return MATCH_YES;
    if (client->size == 0)
        return same_host || is_loopback ? MATCH_NO : MATCH_MAYBE;
    if (rule->network.size > 0)
        return address_is_in(client, &rule->network, &rule->mask) ? MATCH_YES : MATCH_NO;
    if (same_host || strcmp(rule->address.text, "samenet") == 0)
        return address_is_near(client, same_host) ? MATCH_YES : MATCH_NO;
    return is_loopback && !(client->size == sizeof(struct in_addr) && client->bytes[0] == 127) ? MATCH_NO : MATCH_MAYBE;
}

/* The address comes last, because samenet asks the kernel, and thousands of rules for other users may have it. */
static enum match rule_match(const struct rule *rule, const struct hba_login *login, const struct address *client)
{
    const enum match database = rule_match_list(rule->databases, login->database);
    const enum match user = rule_match_list(rule->users, login->user);
    const enum match names = database < user ? database : user;
    const enum match address = names == MATCH_NO ? MATCH_NO : rule_match_address(rule, client);

    return names < address ? names : address;
}

static void verdict_lower(struct hba_verdict *verdict, enum protection level, const char *method)
{
    if (level >= verdict->possible)
        return;
    verdict->possible = level;
    (void)text_copy(verdict->method, sizeof verdict->method, method);
}

/* Returns whether some rule may admit the client. */
static bool hba_match_client(const char *rules, bool continues, const struct hba_login *login,
                             const struct address *client, struct hba_verdict *verdict)
{
    bool with_tls = false;
    bool without_tls = false;
    struct rule rule;
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    while (hba_next_line(&rules, continues, &line)) {
        const enum match match = rule_read(&line, &rule) ? rule_match(&rule, login, client) : MATCH_NO;
        if (match == MATCH_NO)
            continue;
        const bool admits = strcmp(rule.method.text, "reject") != 0;
        if (hba_lists(rule.kind, "hostnossl", false) || hba_lists(rule.kind, "hostgssenc", false)) {
            without_tls = without_tls || admits;
            continue;
        }
        const bool by_md5 = strcmp(rule.method.text, "md5") == 0;
        /* After a refusal by a rule for TLS, libpq's default tries again without TLS, and another rule may admit it. */
        const bool for_tls = hba_lists(rule.kind, "hostssl", false);
        if (admits && !by_md5 && strcmp(rule.method.text, "scram-sha-256") != 0)
            verdict_lower(verdict, for_tls ? PROTECTION_PLAIN : PROTECTION_ENCRYPTED, rule.method.text);
        else if (admits && rule.asks_for_certificate && !login->has_certificate)
            verdict_lower(verdict, PROTECTION_PLAIN, "clientcert");
        verdict->by_md5 = verdict->by_md5 || by_md5;
        with_tls = with_tls || admits;
        if (match == MATCH_YES)
            break;
    }
    if (without_tls && !with_tls)
        verdict_lower(verdict, PROTECTION_PLAIN, "");
    return with_tls || without_tls;
}

/* A host that no rule admits may come from another address, as behind NAT. Then each rule for other hosts counts. */
void hba_match_login(const char *rules, bool continues, const struct hba_login *login, struct hba_verdict *verdict)
{
    struct addrinfo *found = NULL;
    bool is_admitted = false;

    if (login->host && getaddrinfo(login->host, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &found) != 0) {
        verdict->unresolved = true;
        return;
    }
    for (const struct addrinfo *at = found; at; at = at->ai_next) {
        const struct address client = address_of_socket(at->ai_addr);
        is_admitted = hba_match_client(rules, continues, login, &client, verdict) || is_admitted;
    }
    if (found)
        freeaddrinfo(found);
    if (!is_admitted)
        (void)hba_match_client(rules, continues, login, &(struct address){ 0 }, verdict);
}

static bool hba_has_kind(const char *rules, bool continues, const char *kind, const char *method)
{
    struct rule rule;
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };

    while (hba_next_line(&rules, continues, &line))
        if (rule_read(&line, &rule) && hba_lists(rule.kind, kind, false) &&
            (!method || strcmp(rule.method.text, method) == 0))
            return true;
    return false;
}

bool hba_depends_on_tls(const char *rules, bool continues)
{
    return hba_has_kind(rules, continues, "hostssl", NULL) || hba_has_kind(rules, continues, "hostnossl", NULL);
}

bool hba_demands_tls(const char *rules, bool continues, bool has_tls)
{
    return hba_has_kind(rules, continues, "hostnossl", "reject") ||
           (has_tls && hba_has_kind(rules, continues, "hostssl", NULL));
}
