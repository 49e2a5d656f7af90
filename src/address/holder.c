/* holder.c - see holder.h. */
#include "address/holder.h"

#include <net/if.h>
#include <poll.h>
#include <unistd.h>

#include "address/announce.h"
#include "address/refusal.h"
#include "address/router.h"
#include "address/server.h"
#include "base/link.h"
#include "base/log.h"
#include "core/node/facts/address.h"

#define SECOND_US INT64_C(1000000)
#define RENEW_US (SECOND_US / 2)
#define CHECK_US (2 * SECOND_US) /* without the addresses: whether the host could take them */
/* A packet may be lost, and a frozen host answers for the address until its kernel removes it. So the announcement is
 * repeated, with growing pauses, for ever: the last pause also mends what a cut network has missed. */
#define ANNOUNCE_FIRST_US (SECOND_US / 20)
#define ANNOUNCE_LAST_US (5 * SECOND_US)
#define REFUSE_US (10 * SECOND_US) /* longer than most changes of the primary take */

void holder_order(struct holder *holder, int64_t until_us)
{
    if (until_us == ADDRESS_AS_BEFORE)
        return;
    if (!holder->ordered || (until_us != holder->until_us && !holder->held))
        holder->look_at_us = 0;
    holder->ordered = true;
    holder->until_us = until_us;
}

/* ret_refusal: gets a socket if the host had the address. It may be NULL. */
static int holder_remove(const struct ip *ip, int *ret_refusal, struct err *err)
{
    struct interface interface;

    int failed = interface_find(ip, &interface, err);
    if (failed || !interface.has_address)
        return failed;
    if (ret_refusal && *ret_refusal <= 0)
        *ret_refusal = refusal_open(&interface, ip);
    log_line(LOG_INFO, "address.removed", "address=%s", ip->text);
    return interface_take(&interface, ip, err);
}

static void holder_end_refusals(struct holder *holder)
{
    for (size_t i = 0; i < IP_LIST_MAX; i++) {
        if (holder->refusals[i] > 0)
            (void)close(holder->refusals[i]);
        holder->refusals[i] = 0;
    }
}

void holder_change(struct holder *holder, const struct ip_list *addresses)
{
    holder_end_refusals(holder);
    for (size_t i = 0; i < holder->addresses.count; i++) {
        bool stays = false;
        for (size_t j = 0; j < addresses->count; j++)
            stays = stays || memcmp(&holder->addresses.at[i], &addresses->at[j], sizeof addresses->at[j]) == 0;
        if (!stays)
            (void)holder_remove(&holder->addresses.at[i], NULL, NULL); /* or the kernel does it */
    }
    holder->addresses = *addresses;
    holder->look_at_us = 0;
}

/* An order does not outlive the postmaster for which it was given. */
static bool holder_wants(struct holder *holder, int64_t now_us)
{
    if (holder->postmaster < 0 && now_us < holder->until_us)
        holder->postmaster = server_open_postmaster(holder->data_directory);
    struct pollfd ended = { .fd = holder->postmaster, .events = POLLIN };
    if (holder->postmaster >= 0 && now_us < holder->until_us && poll(&ended, 1, 0) <= 0)
        return true;
    if (holder->postmaster >= 0) {
        (void)close(holder->postmaster);
        holder->look_at_us = 0;
    }
    holder->postmaster = -1;
    holder->until_us = ADDRESS_NOT;
    return false;
}

static int holder_keep(struct holder *holder, const struct ip *ip, int64_t now_us, struct err *err)
{
    int64_t left_s = (holder->until_us - now_us - 1) / SECOND_US + 1;
    struct interface interface;

    int failed = interface_find(ip, &interface, err);
    if (!failed)
        failed = interface_give(&interface, ip, left_s < INTERFACE_LIFE_MAX_S ? (uint32_t)left_s : INTERFACE_LIFE_MAX_S,
                                err);
    if (failed)
        return failed;
    if (!interface.has_address) {
        log_line(LOG_INFO, "address.added", "address=%s", ip->text);
        holder->announce_at_us = holder->announce_pause_us = 0;
    }
    return now_us >= holder->announce_at_us ? announce(&interface, ip, err) : 0;
}

/* The kernel takes an address on a card without a link, and reports no error for its announcement. */
static int holder_check_link(const struct ip *ip, struct err *err)
{
    struct interface interface;
    char name[IF_NAMESIZE];

    if (interface_find(ip, &interface, NULL) < 0 || !if_indextoname(interface.index, name) || !link_is_lost(name))
        return 0;
    return err_set(err, ERR_SYSTEM,
                   "%s, the network interface of %s, has no link: check cable and switch (\"ip link\")", name,
                   ip->text);
}

static int holder_check_told(const struct ip *ip, struct err *err)
{
    struct interface interface;

    int failed = interface_find(ip, &interface, err);
    if (!failed && (!interface.in_network || router_has(ip)))
        failed = err_set(
            err, ERR_REFUSED,
            "%s %s: correct it by 'rmctl config set'. Only this node's raftmgr.conf may name such an address", ip->text,
            interface.in_network ? "is a router of this host" : "is not inside a network of this host");
    return failed;
}

static void holder_look(struct holder *holder, bool wanted, int64_t now_us)
{
    struct err problem = { 0 };

    if (!holder->held)
        holder->announce_at_us = holder->announce_pause_us = 0; /* the address may be left from before */
    for (size_t i = 0; i < holder->addresses.count; i++) {
        const struct ip *ip = &holder->addresses.at[i];
        bool keeps = (!holder->told || holder_check_told(ip, &problem) == 0) && wanted;
        (void)(keeps ? holder_keep(holder, ip, now_us, &problem) : holder_remove(ip, &holder->refusals[i], &problem));
    }
    if (holder->held)
        holder->refuse_until_us = now_us + REFUSE_US;
    if (wanted || problem.text[0] || now_us >= holder->refuse_until_us)
        holder_end_refusals(holder);
    holder->held = wanted && !problem.text[0];
    for (size_t i = 0; i < holder->addresses.count && !problem.text[0]; i++)
        if (holder_check_link(&holder->addresses.at[i], &problem) == 0)
            (void)server_check_listening(holder->data_directory, &holder->addresses.at[i], &problem);
    if (problem.text[0] && strcmp(problem.text, holder->problem.text) != 0)
        log_line(LOG_WARN, "address.failed", "error=%s", log_quoted(problem.text).text);
    holder->problem = problem;
    holder->look_at_us = now_us + (wanted ? RENEW_US : CHECK_US);
    if (!holder->held)
        return;
    if (now_us >= holder->announce_at_us) {
        holder->announce_pause_us += holder->announce_pause_us / 2 + ANNOUNCE_FIRST_US;
        if (holder->announce_pause_us > ANNOUNCE_LAST_US)
            holder->announce_pause_us = ANNOUNCE_LAST_US;
        holder->announce_at_us = now_us + holder->announce_pause_us;
    }
    if (holder->announce_at_us < holder->look_at_us)
        holder->look_at_us = holder->announce_at_us;
}

int64_t holder_turn(struct holder *holder, int64_t now_us)
{
    if (!holder->ordered)
        return INT64_MAX;
    bool wanted = holder_wants(holder, now_us);
    if (now_us >= holder->look_at_us)
        holder_look(holder, wanted, now_us);
    for (size_t i = 0; i < holder->addresses.count; i++)
        if (holder->refusals[i] > 0)
            refusal_answer(holder->refusals[i], &holder->addresses.at[i]);
    return wanted && holder->until_us < holder->look_at_us ? holder->until_us : holder->look_at_us;
}
