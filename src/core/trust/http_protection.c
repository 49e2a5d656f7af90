/* http_protection.c - see http_protection.h. */
#include "core/trust/http_protection.h"

#include "base/text.h"

#define BOTH (HTTP_TLS | HTTP_LOGIN)
#define REMEDY "set %s in its raftmgr.conf, and run 'systemctl reload raftmgrd'"

static const struct {
    const char *lack, *settings;
} words[] = {
    [HTTP_TLS] = { "no TLS", "http_cert_file and http_key_file" },
    [HTTP_LOGIN] = { "no login", "http_password_file" },
    [BOTH] = { "no TLS and no login", "http_cert_file, http_key_file and http_password_file" },
};

static bool protection_is_in_file(const struct settings *settings, const char *name)
{
    return settings_in_file(settings, settings_find(name));
}

uint32_t http_protection_of(const struct settings *settings)
{
    return HTTP_KNOWN | (settings->http_cert_file[0] || settings->http_key_file[0] ? HTTP_TLS : 0U) |
           (settings->http_password_file[0] ? HTTP_LOGIN : 0U) |
           (!settings->http_listen[0] && protection_is_in_file(settings, "http_listen") ? HTTP_NO_PORT : 0U);
}

/* Returns what the file does not mention. An empty value shows that the operator wants to do without it. */
static uint32_t protection_find_unmentioned(const struct settings *settings)
{
    uint32_t named = (protection_is_in_file(settings, "http_cert_file") ? HTTP_TLS : 0U) |
                     (protection_is_in_file(settings, "http_password_file") ? HTTP_LOGIN : 0U);

    return BOTH & ~(named | http_protection_of(settings));
}

/*
 * Returns the bits that all known ports of this kind of member share, with HTTP_KNOWN; 0: there is no such port. New
 * members do not count, or two of them would take each other's lack of protection for the cluster's.
 */
static uint32_t protection_find_shared(const struct http_comparison *comparison, bool of_witnesses)
{
    uint32_t shared = 0;

    for (const struct http_peer *peer = comparison->peers; peer < comparison->peers + comparison->peer_count; peer++)
        if (peer->is_witness == of_witnesses &&
            (peer->protection & (HTTP_KNOWN | HTTP_NO_PORT | HTTP_NEW)) == HTTP_KNOWN)
            shared = shared ? shared & peer->protection : peer->protection;
    return shared;
}

/* Returns whether no member is left to compare with: all have reported as new, or an established one has no port. */
static bool protection_has_no_example(const struct http_comparison *comparison)
{
    uint32_t reported = 0;

    for (uint32_t i = 0; i < comparison->peer_count; i++) {
        const uint32_t protection = comparison->peers[i].protection;
        if ((protection & (HTTP_KNOWN | HTTP_NEW)) == HTTP_KNOWN)
            return true;
        reported += protection & HTTP_KNOWN;
    }
    return reported == comparison->peer_count;
}

/*
 * Returns what a new node needs, with HTTP_KNOWN if the reports suffice. Witnesses count only in place of the data
 * nodes, because no load balancer checks them, and so they are easily left without TLS.
 */
static uint32_t protection_find_required(const struct http_comparison *comparison)
{
    uint32_t required = protection_find_shared(comparison, false);

    if (required)
        return required;
    if (comparison->peer_count == 0)
        return HTTP_KNOWN;
    if (!comparison->has_waited)
        return 0;
    required = protection_find_shared(comparison, true);
    return !required && protection_has_no_example(comparison) ? HTTP_KNOWN : required;
}

/*
 * If no established member reports in time, the port opens for the health checks. This node may be the primary by
 * then, and load balancers could not find it otherwise.
 */
static void protection_judge_new(const struct http_comparison *comparison, struct http_verdict *verdict)
{
    const struct settings *settings = comparison->settings;
    uint32_t required = comparison->is_current ? protection_find_required(comparison) : 0;
    uint32_t unmentioned = protection_find_unmentioned(settings);
    uint32_t lacking = required & unmentioned;
    const bool waits = !required && !comparison->has_waited;

    verdict->is_new = required ? lacking != 0 : unmentioned != 0;
    /* A port in the node's own file is open from the start, because probes of a container need it during the join. */
    const bool withholds = verdict->is_new && !protection_is_in_file(settings, "http_listen");
    const uint32_t missing = required ? lacking : unmentioned;
    verdict->closes = withholds && missing & HTTP_TLS && (required || waits);
    verdict->locks = withholds && missing & HTTP_LOGIN && !verdict->closes;
    if (!verdict->is_new || !settings->http_listen[0])
        return;
    const char *effect = verdict->locks ? "refuses all logins, because it " : "";
    if (lacking)
        (void)text_print(verdict->problem, TEXT_SIZE, "its HTTP port %shas %s, unlike the other nodes: " REMEDY,
                         verdict->closes ? "stays closed, because it " : effect, words[lacking].lack,
                         words[lacking].settings);
    else if (verdict->locks && !waits)
        (void)text_copy(verdict->problem, TEXT_SIZE,
                        "its HTTP port refuses all logins until an older member reports whether it has a login: start "
                        "the members that are down, or remove them");
}

static void protection_note_difference(const struct http_comparison *comparison, struct http_verdict *verdict)
{
    uint32_t absent = BOTH & ~http_protection_of(comparison->settings);

    for (const struct http_peer *peer = comparison->peers; peer < comparison->peers + comparison->peer_count; peer++) {
        uint32_t lacking = peer->protection & absent;
        if (!lacking || peer->protection & HTTP_NO_PORT)
            continue;
        (void)text_print(verdict->note, TEXT_SIZE, "its HTTP port has %s, unlike that of %s: " REMEDY,
                         words[lacking].lack, peer->name, words[lacking].settings);
        return;
    }
}

struct http_verdict http_protection_judge(const struct http_comparison *comparison)
{
    struct http_verdict verdict = { 0 };

    if (comparison->is_new)
        protection_judge_new(comparison, &verdict);
    if (!verdict.is_new && comparison->settings->http_listen[0])
        protection_note_difference(comparison, &verdict);
    return verdict;
}
