/* announce.c - see announce.h. RFC 5227 describes the packet of ARP, and RFC 4861 that of IPv6. */
#include "address/announce.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define ON_THIS_LINK_ONLY 255 /* the hop limit that receivers demand */

/* Some switches and routers take only the request, and some only the reply. */
static bool announce_by_arp(int fd, unsigned index, const struct ip *ip, const uint8_t *hardware)
{
    struct sockaddr_ll all = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP), .sll_ifindex = (int)index, .sll_halen = ETH_ALEN
    };
    struct ether_arp arp = { .ea_hdr = { htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, 4, htons(ARPOP_REQUEST) } };

    memset(all.sll_addr, 0xff, ETH_ALEN);
    memcpy(arp.arp_sha, hardware, ETH_ALEN);
    memcpy(arp.arp_spa, ip->bytes, sizeof arp.arp_spa);
    memcpy(arp.arp_tpa, ip->bytes, sizeof arp.arp_tpa);
    if (sendto(fd, &arp, sizeof arp, MSG_DONTWAIT, (struct sockaddr *)&all, sizeof all) < 0)
        return false;
    arp.arp_op = htons(ARPOP_REPLY);
    memcpy(arp.arp_tha, hardware, ETH_ALEN);
    return sendto(fd, &arp, sizeof arp, MSG_DONTWAIT, (struct sockaddr *)&all, sizeof all) >= 0;
}

static bool announce_by_advertisement(int fd, unsigned index, const struct ip *ip, const uint8_t *hardware)
{
    struct sockaddr_in6 from = { .sin6_family = AF_INET6, .sin6_scope_id = index };
    struct sockaddr_in6 all = { .sin6_family = AF_INET6, .sin6_scope_id = index };
    struct {
        struct nd_neighbor_advert head;
        struct nd_opt_hdr option;
        uint8_t hardware[ETH_ALEN];
    } packet = { .option = { ND_OPT_TARGET_LINKADDR, 1 } };
    int hops = ON_THIS_LINK_ONLY;

    packet.head.nd_na_type = ND_NEIGHBOR_ADVERT;
    packet.head.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
    memcpy(&packet.head.nd_na_target, ip->bytes, sizeof packet.head.nd_na_target);
    memcpy(packet.hardware, hardware, ETH_ALEN);
    from.sin6_addr = packet.head.nd_na_target;
    return inet_pton(AF_INET6, "ff02::1", &all.sin6_addr) == 1 &&
           setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops) == 0 &&
           bind(fd, (struct sockaddr *)&from, sizeof from) == 0 &&
           sendto(fd, &packet, sizeof packet, MSG_DONTWAIT, (struct sockaddr *)&all, sizeof all) >= 0;
}

static bool announce_on(int fd, unsigned index, const struct ip *ip)
{
    struct ifreq request = { 0 };

    if (!if_indextoname(index, request.ifr_name) || ioctl(fd, SIOCGIFHWADDR, &request) < 0)
        return false;
    if (request.ifr_hwaddr.sa_family != ARPHRD_ETHER)
        return true;
    const uint8_t *hardware = (const uint8_t *)request.ifr_hwaddr.sa_data;
    return ip->is_v6 ? announce_by_advertisement(fd, index, ip, hardware) : announce_by_arp(fd, index, ip, hardware);
}

int announce(const struct interface *interface, const struct ip *ip, struct err *err)
{
    /* To close a packet socket takes some ten milliseconds. This one receives nothing, so it can stay. */
    static int packets = -1;

    if (!ip->is_v6 && packets < 0)
        packets = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int fd = ip->is_v6 ? socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6) : packets;
    int failed = fd >= 0 && announce_on(fd, interface->index, ip)
                     ? 0
                     : err_set_errno(err, errno, "could not announce %s", ip->text);
    if (fd >= 0 && ip->is_v6)
        (void)close(fd);
    return failed;
}
