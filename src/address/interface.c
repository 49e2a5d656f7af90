/* interface.c - see interface.h. */
#include "address/interface.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_BYTES 32768

struct request {
    struct nlmsghdr head;
    struct ifaddrmsg body;
    uint8_t attributes[128];
};

/* One address of the host. */
struct present {
    struct ifaddrmsg body;
    uint8_t bytes[16];
    struct ifa_cacheinfo life;
};

struct search {
    const struct ip *ip;
    struct interface found;
    int network_prefix; /* of the narrowest network of the host that has the address; -1: none */
    bool is_own;
};

static void request_begin(struct request *request, uint16_t type, uint16_t flags, const struct ip *ip)
{
    *request = (struct request){
        .head = { .nlmsg_len = NLMSG_LENGTH(sizeof request->body),
                  .nlmsg_type = type,
                  .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags) },
        .body = { .ifa_family = ip->is_v6 ? AF_INET6 : AF_INET },
    };
}

static void request_put(struct request *request, uint16_t type, const void *value, size_t length)
{
    struct rtattr attribute = { .rta_len = (uint16_t)RTA_LENGTH(length), .rta_type = type };
    uint8_t *at = request->attributes + (request->head.nlmsg_len - offsetof(struct request, attributes));

    memcpy(at, &attribute, sizeof attribute);
    memcpy(at + sizeof attribute, value, length);
    request->head.nlmsg_len += RTA_ALIGN(attribute.rta_len);
}

/* On a link between two hosts, IFA_ADDRESS is the other one's, and IFA_LOCAL is this one's. */
static void present_read(const uint8_t *message, size_t length, struct present *ret)
{
    struct rtattr attribute;
    bool local = false;

    *ret = (struct present){ .life = { .ifa_valid = UINT32_MAX } };
    memcpy(&ret->body, message, sizeof ret->body);
    for (size_t at = sizeof ret->body; at + sizeof attribute <= length; at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, message + at, sizeof attribute);
        if (attribute.rta_len < sizeof attribute || at + attribute.rta_len > length)
            return;
        const uint8_t *value = message + at + sizeof attribute;
        size_t size = attribute.rta_len - sizeof attribute;
        local = local || attribute.rta_type == IFA_LOCAL;
        if (attribute.rta_type == (local ? IFA_LOCAL : IFA_ADDRESS) && size <= sizeof ret->bytes)
            memcpy(ret->bytes, value, size);
        if (attribute.rta_type == IFA_CACHEINFO && size >= sizeof ret->life)
            memcpy(&ret->life, value, sizeof ret->life);
    }
}

static void search_take(struct search *search, const struct present *present)
{
    const struct ifaddrmsg *body = &present->body;

    if (body->ifa_family != (search->ip->is_v6 ? AF_INET6 : AF_INET))
        return;
    if (memcmp(present->bytes, search->ip->bytes, ip_length(search->ip)) == 0) {
        search->is_own = search->is_own || present->life.ifa_valid > INTERFACE_LIFE_MAX_S;
        search->found = (struct interface){ body->ifa_index, true, body->ifa_prefixlen };
    } else if (!search->found.has_address && body->ifa_prefixlen > search->network_prefix &&
               ip_is_in(search->ip, present->bytes, body->ifa_prefixlen)) {
        search->network_prefix = body->ifa_prefixlen;
        search->found.index = body->ifa_index;
    }
}

/* Takes the messages of one datagram. Returns 0, a negative error number, or 1 if more are to come. */
static int answer_take(const uint8_t *bytes, size_t length, struct search *search)
{
    struct nlmsghdr head;
    struct present present;
    int code = 0;

    for (size_t at = 0; at + sizeof head <= length; at += NLMSG_ALIGN(head.nlmsg_len)) {
        memcpy(&head, bytes + at, sizeof head);
        if (head.nlmsg_len < sizeof head + sizeof code || at + head.nlmsg_len > length)
            return -EPROTO;
        if (head.nlmsg_type == NLMSG_DONE || head.nlmsg_type == NLMSG_ERROR) {
            memcpy(&code, bytes + at + sizeof head, sizeof code);
            return code < 0 ? code : 0;
        }
        if (search && head.nlmsg_type == RTM_NEWADDR && head.nlmsg_len >= sizeof head + sizeof present.body) {
            present_read(bytes + at + sizeof head, head.nlmsg_len - sizeof head, &present);
            search_take(search, &present);
        }
    }
    return 1;
}

/* Returns 0, or a negative error number. The kernel answers at once. */
static int request_ask(const struct request *request, struct search *search)
{
    static uint8_t bytes[ANSWER_BYTES];
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    if (fd < 0)
        return -errno;
    int result = send(fd, request, request->head.nlmsg_len, 0) < 0 ? -errno : 1;
    while (result > 0) {
        ssize_t length = recv(fd, bytes, sizeof bytes, 0);
        result = length < 0 ? -errno : answer_take(bytes, (size_t)length, search);
    }
    (void)close(fd);
    return result;
}

int interface_find(const struct ip *ip, struct interface *ret, struct err *err)
{
    struct search search = { .ip = ip, .network_prefix = -1 };
    struct request request;

    request_begin(&request, RTM_GETADDR, NLM_F_DUMP, ip);
    int result = request_ask(&request, &search);
    if (result < 0)
        return err_set_errno(err, -result, "could not list the addresses of this host");
    if (search.is_own)
        return err_set(err, ERR_CONFIG, "%s is an address of this host itself: choose one that no host has", ip->text);
    *ret = search.found;
    if (!ret->has_address && ip->interface[0])
        ret->index = if_nametoindex(ip->interface);
    if (ret->index == 0 && ip->interface[0])
        return err_set(err, ERR_CONFIG, "this host has no network interface '%s'", ip->interface);
    if (ret->index == 0)
        return err_set(err, ERR_CONFIG, "%s is in no network of this host: correct it, or name the interface: %s%%eth0",
                       ip->text, ip->text);
    return 0;
}

static void request_for_address(struct request *request, const struct interface *interface, const struct ip *ip)
{
    request->body.ifa_index = interface->index;
    request->body.ifa_prefixlen = interface->has_address ? interface->prefix : ip->prefix;
    request_put(request, IFA_LOCAL, ip->bytes, ip_length(ip));
    request_put(request, IFA_ADDRESS, ip->bytes, ip_length(ip));
}

/* An address of IPv6 is usable at once, and is deprecated, so that the host's own connections do not come from it. */
int interface_give(const struct interface *interface, const struct ip *ip, uint32_t life_s, struct err *err)
{
    struct ifa_cacheinfo life = { .ifa_prefered = ip->is_v6 ? 0 : life_s, .ifa_valid = life_s };
    struct request request;

    request_begin(&request, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE | NLM_F_ACK, ip);
    request_for_address(&request, interface, ip);
    request.body.ifa_flags = ip->is_v6 ? IFA_F_NODAD : 0;
    request_put(&request, IFA_CACHEINFO, &life, sizeof life);
    int result = request_ask(&request, NULL);
    return result < 0 ? err_set_errno(err, -result, "could not add %s", ip->text) : 0;
}

int interface_take(const struct interface *interface, const struct ip *ip, struct err *err)
{
    struct request request;

    request_begin(&request, RTM_DELADDR, NLM_F_ACK, ip);
    request_for_address(&request, interface, ip);
    int result = request_ask(&request, NULL);
    return result < 0 && result != -EADDRNOTAVAIL ? err_set_errno(err, -result, "could not remove %s", ip->text) : 0;
}
