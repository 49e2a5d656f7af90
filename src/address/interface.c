/* interface.c - see interface.h. */
#include "address/interface.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/ip.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"

#define ANSWER_BYTES 32768
#define KERNEL_METRIC_V6 256u /* of the route that comes with an address */
#define ROUTE_METRIC 765400u  /* worse than that of any route which the host has to the same network */

struct request {
    struct nlmsghdr head;
    uint8_t bytes[128]; /* a body, and attributes */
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
    unsigned named_index; /* of the interface that the address names; 0: none */
};

static uint8_t family_of(const struct ip *ip)
{
    return ip->is_v6 ? AF_INET6 : AF_INET;
}

static void request_add(struct request *request, const void *value, size_t length)
{
    size_t used = request->head.nlmsg_len - sizeof request->head;

    assert(used + length <= sizeof request->bytes);
    memcpy(request->bytes + used, value, length);
    request->head.nlmsg_len += (uint32_t)RTA_ALIGN(length);
}

static void request_begin(struct request *request, uint16_t type, uint16_t flags, const void *body, size_t length)
{
    *request = (struct request){
        .head = { .nlmsg_len = sizeof request->head,
                  .nlmsg_type = type,
                  .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags) },
    };
    request_add(request, body, length);
}

/* Without a value, the next `length` bytes of the request are its value. */
static void request_put(struct request *request, uint16_t type, const void *value, size_t length)
{
    struct rtattr attribute = { .rta_len = (uint16_t)RTA_LENGTH(length), .rta_type = type };

    request_add(request, &attribute, sizeof attribute);
    if (value)
        request_add(request, value, length);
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
    const struct ip *ip = search->ip;
    struct interface *found = &search->found;
    bool is_own = present->life.ifa_valid > INTERFACE_LIFE_MAX_S;

    if (body->ifa_family != family_of(ip) || !ip_is_in(ip, present->bytes, body->ifa_prefixlen))
        return;
    if (memcmp(present->bytes, ip->bytes, ip_length(ip)) == 0) {
        search->is_own = search->is_own || is_own;
        found->index = body->ifa_index;
        found->has_address = true;
        found->prefix = body->ifa_prefixlen;
        return;
    }
    if (is_own && body->ifa_prefixlen <= ip->prefix && (!ip->interface[0] || search->named_index == body->ifa_index))
        found->in_network = true;
    if (is_own && body->ifa_prefixlen <= ip->prefix && present->life.ifa_valid > found->network_life_s)
        found->network_life_s = present->life.ifa_valid;
    if (!found->has_address && body->ifa_prefixlen > search->network_prefix) {
        search->network_prefix = body->ifa_prefixlen;
        found->index = body->ifa_index;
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
    struct ifaddrmsg body = { .ifa_family = family_of(ip) };
    struct request request;

    search.named_index = ip->interface[0] ? if_nametoindex(ip->interface) : 0;
    request_begin(&request, RTM_GETADDR, NLM_F_DUMP, &body, sizeof body);
    int result = request_ask(&request, &search);
    if (result < 0)
        return err_set_errno(err, -result, "could not list the addresses of this host");
    if (search.is_own)
        return err_set(err, ERR_CONFIG, "%s is an address of this host itself: choose one that no host has", ip->text);
    *ret = search.found;
    if (!ret->has_address && ip->interface[0])
        ret->index = search.named_index;
    if (ret->index == 0 && ip->interface[0])
        return err_set(err, ERR_CONFIG, "this host has no network interface '%s'", ip->interface);
    if (ret->index == 0)
        return err_set(err, ERR_CONFIG, "%s is in no network of this host: correct it, or name the interface: %s%%eth0",
                       ip->text, ip->text);
    return 0;
}

/* An address of IPv6 is usable at once, and is deprecated, so that the host's own connections do not come from it. */
static int address_add(const struct interface *interface, const struct ip *ip, uint32_t life_s)
{
    struct ifaddrmsg body = { .ifa_family = family_of(ip),
                              .ifa_prefixlen = (uint8_t)(8 * ip_length(ip)),
                              .ifa_flags = ip->is_v6 ? IFA_F_NODAD : 0,
                              .ifa_index = interface->index };
    struct ifa_cacheinfo life = { .ifa_prefered = ip->is_v6 ? 0 : life_s, .ifa_valid = life_s };
    struct request request;

    request_begin(&request, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE | NLM_F_ACK, &body, sizeof body);
    request_put(&request, IFA_LOCAL, ip->bytes, ip_length(ip));
    request_put(&request, IFA_ADDRESS, ip->bytes, ip_length(ip));
    request_put(&request, IFA_CACHEINFO, &life, sizeof life);
    return request_ask(&request, NULL);
}

static int address_remove(const struct interface *interface, const struct ip *ip)
{
    struct ifaddrmsg body = { .ifa_family = family_of(ip),
                              .ifa_prefixlen = interface->prefix,
                              .ifa_index = interface->index };
    struct request request;

    request_begin(&request, RTM_DELADDR, NLM_F_ACK, &body, sizeof body);
    request_put(&request, IFA_LOCAL, ip->bytes, ip_length(ip));
    request_put(&request, IFA_ADDRESS, ip->bytes, ip_length(ip));
    int result = request_ask(&request, NULL);
    return result == -EADDRNOTAVAIL ? 0 : result;
}

struct route {
    uint8_t prefix;
    uint32_t metric;
    uint32_t life_s; /* of IPv6. One of IPv4 has the address as its source, and ends with that */
};

/* A route to the address's network, by its interface. */
static int route_ask(uint16_t type, uint16_t flags, const struct interface *interface, const struct ip *ip,
                     struct route route)
{
    struct rtmsg body = { .rtm_family = family_of(ip),
                          .rtm_dst_len = route.prefix,
                          .rtm_table = RT_TABLE_MAIN,
                          .rtm_protocol = RTPROT_KERNEL, /* a network manager removes others as foreign */
                          .rtm_scope = ip->is_v6 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
                          .rtm_type = RTN_UNICAST };
    uint8_t network[sizeof ip->bytes] = { 0 };
    struct request request;

    for (unsigned bit = 0; bit < route.prefix; bit++)
        network[bit / 8] |= (uint8_t)(ip->bytes[bit / 8] & 0x80U >> bit % 8);
    request_begin(&request, type, flags | NLM_F_ACK, &body, sizeof body);
    request_put(&request, RTA_DST, network, ip_length(ip));
    request_put(&request, RTA_OIF, &interface->index, sizeof interface->index);
    request_put(&request, RTA_PRIORITY, &route.metric, sizeof route.metric);
    if (ip->is_v6)
        request_put(&request, RTA_EXPIRES, &route.life_s, sizeof route.life_s);
    else
        request_put(&request, RTA_PREFSRC, ip->bytes, ip_length(ip));
    return request_ask(&request, NULL);
}

/* The route that the prefix asks for. life_s 0: none. */
static int route_keep(const struct interface *interface, const struct ip *ip, uint32_t life_s)
{
    /* Each address has a route of its own, which stays when that of another cluster leaves this host. */
    struct route route = { ip->prefix, ROUTE_METRIC + ip->bytes[ip_length(ip) - 1], life_s };

    if (ip->prefix == 8 * ip_length(ip))
        return 0;
    if (life_s > 0)
        return route_ask(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, interface, ip, route);
    int result = route_ask(RTM_DELROUTE, 0, interface, ip, route);
    return result == -ESRCH ? 0 : result;
}

/* True also if it cannot be read: then it is not turned off again. */
static bool promotion_is_on(const struct interface *interface)
{
    char name[IF_NAMESIZE] = "";
    char value[2];

    (void)if_indextoname(interface->index, name);
    (void)file_read_start(AT_FDCWD, path_of("/proc/sys/net/ipv4/conf/%s/promote_secondaries", name).text, value,
                          sizeof value);
    return value[0] != '0';
}

/* Only root may write that file. */
static int promotion_set(const struct interface *interface, uint32_t on)
{
    struct ifinfomsg body = { .ifi_index = (int)interface->index };
    struct request request;

    request_begin(&request, RTM_SETLINK, NLM_F_ACK, &body, sizeof body);
    request_put(&request, IFLA_AF_SPEC, NULL, 3 * sizeof(struct rtattr) + sizeof on);
    request_put(&request, AF_INET, NULL, 2 * sizeof(struct rtattr) + sizeof on);
    request_put(&request, IFLA_INET_CONF, NULL, sizeof(struct rtattr) + sizeof on);
    request_put(&request, IPV4_DEVCONF_PROMOTE_SECONDARIES, &on, sizeof on);
    return request_ask(&request, NULL);
}

/*
 * Version 0.2 gives an address with its prefix. With IPv4, the host's later addresses of that network would end with
 * it. With IPv6, the host's route to the network has got its short life: to add that route again sets the life anew.
 */
static int address_remove_wide(const struct interface *interface, const struct ip *ip)
{
    if (ip->is_v6) {
        struct route route = { interface->prefix, KERNEL_METRIC_V6, interface->network_life_s };
        int result = address_remove(interface, ip);
        if (route.life_s != 0 && route.life_s != UINT32_MAX)
            (void)route_ask(RTM_NEWROUTE, NLM_F_CREATE, interface, ip, route);
        return result;
    }
    bool turned_on = !promotion_is_on(interface) && promotion_set(interface, 1) == 0;
    int result = address_remove(interface, ip);
    if (turned_on)
        (void)promotion_set(interface, 0);
    return result;
}

static bool interface_has_wide(const struct interface *interface, const struct ip *ip)
{
    return interface->has_address && interface->prefix < 8 * ip_length(ip);
}

int interface_give(const struct interface *interface, const struct ip *ip, uint32_t life_s, struct err *err)
{
    int result = interface_has_wide(interface, ip) ? address_remove_wide(interface, ip) : 0;

    if (result == 0)
        result = address_add(interface, ip, life_s);
    if (result < 0)
        return err_set_errno(err, -result, "could not add %s", ip->text);
    result = route_keep(interface, ip, interface->network_life_s > 0 ? 0 : life_s + 1);
    return result < 0 ? err_set_errno(err, -result, "could not keep the route of %s/%u", ip->text, ip->prefix) : 0;
}

int interface_take(const struct interface *interface, const struct ip *ip, struct err *err)
{
    int result = interface_has_wide(interface, ip) ? address_remove_wide(interface, ip) : address_remove(interface, ip);

    (void)route_keep(interface, ip, 0); /* or it ends by itself */
    return result < 0 ? err_set_errno(err, -result, "could not remove %s", ip->text) : 0;
}
