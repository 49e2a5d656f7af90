/* refusal.c - see refusal.h. RFC 9293 describes the reset. A packet with options of IP is not answered. */
#include "address/refusal.h"

#include <arpa/inet.h>
#include <linux/filter.h>
#include <net/ethernet.h>
#include <netinet/tcp.h>
#include <netpacket/packet.h>
#include <unistd.h>

#define ANSWERS_MAX 256 /* in one call: a flood must not delay an order */
#define HEADER_MAX 40
#define HOPS 64
#define V4_BEGIN 0x45 /* the version, and the length of a header without options */
#define V6_BEGIN 0x60
#define V4_FRAGMENT_AT 6
#define V4_CHECKSUM_AT 10
#define TCP_FLAGS_AT 13

/* Where the header of IP has its fields. The destination follows the source, and ends the header. */
struct layout {
    uint32_t size, length_at, hops_at, protocol_at, source_at;
};

static struct layout layout_of(const struct ip *ip)
{
    return ip->is_v6 ? (struct layout){ .size = 40, .length_at = 4, .hops_at = 7, .protocol_at = 6, .source_at = 8 }
                     : (struct layout){ .size = 20, .length_at = 2, .hops_at = 8, .protocol_at = 9, .source_at = 12 };
}

/* The kernel sorts out nearly all other packets: the host may be copying a database. */
int refusal_open(const struct interface *interface, const struct ip *ip)
{
    struct layout layout = layout_of(ip);
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, layout.protocol_at),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 4),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, layout.size + TCP_FLAGS_AT),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, TH_SYN | TH_ACK | TH_RST),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, TH_SYN, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, layout.size + sizeof(struct tcphdr)),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog filter = { ARRAY_LEN(steps), steps };
    struct sockaddr_ll link = { .sll_family = AF_PACKET,
                                .sll_protocol = htons(ip->is_v6 ? ETH_P_IPV6 : ETH_P_IP),
                                .sll_ifindex = (int)interface->index };
    int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 || (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == 0 &&
                   bind(fd, (struct sockaddr *)&link, sizeof link) == 0))
        return fd;
    (void)close(fd);
    return -1;
}

/* The checksum of the internet, over an even number of bytes and a sum so far. In the order of the network. */
static uint16_t checksum(const uint8_t *bytes, size_t length, uint32_t sum)
{
    for (size_t i = 0; i < length; i += 2)
        sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
    while (sum > UINT16_MAX)
        sum = (sum & UINT16_MAX) + (sum >> 16);
    return htons((uint16_t)~sum);
}

static bool refusal_is_due(const uint8_t *packet, const struct ip *ip)
{
    bool plain =
        ip->is_v6 || (packet[0] == V4_BEGIN && (packet[V4_FRAGMENT_AT] & 0x3f) == 0 && packet[V4_FRAGMENT_AT + 1] == 0);

    return plain && memcmp(packet + layout_of(ip).source_at + ip_length(ip), ip->bytes, ip_length(ip)) == 0;
}

static void refusal_make(const uint8_t *packet, const struct ip *ip, uint8_t *ret_answer)
{
    struct layout layout = layout_of(ip);
    size_t length = ip_length(ip);
    struct tcphdr asked;

    memcpy(&asked, packet + layout.size, sizeof asked);
    struct tcphdr reset = { .th_sport = asked.th_dport,
                            .th_dport = asked.th_sport,
                            .th_ack = htonl(ntohl(asked.th_seq) + 1),
                            .th_off = sizeof reset / 4,
                            .th_flags = TH_RST | TH_ACK };
    memset(ret_answer, 0, layout.size);
    ret_answer[0] = ip->is_v6 ? V6_BEGIN : V4_BEGIN;
    ret_answer[layout.length_at + 1] = (uint8_t)(sizeof reset + (ip->is_v6 ? 0 : layout.size));
    ret_answer[layout.hops_at] = HOPS;
    ret_answer[layout.protocol_at] = IPPROTO_TCP;
    memcpy(ret_answer + layout.source_at, ip->bytes, length);
    memcpy(ret_answer + layout.source_at + length, packet + layout.source_at, length);
    memcpy(ret_answer + layout.size, &reset, sizeof reset);
    reset.th_sum = checksum(ret_answer + layout.source_at, 2 * length + sizeof reset, IPPROTO_TCP + sizeof reset);
    memcpy(ret_answer + layout.size, &reset, sizeof reset);
    uint16_t sum = checksum(ret_answer, layout.size, 0);
    if (!ip->is_v6)
        memcpy(ret_answer + V4_CHECKSUM_AT, &sum, sizeof sum);
}

/* A packet for another host's hardware address, which a switch may flood, is on its way to the next holder. */
void refusal_answer(int fd, const struct ip *ip)
{
    size_t size = layout_of(ip).size + sizeof(struct tcphdr);
    uint8_t packet[HEADER_MAX + sizeof(struct tcphdr)];
    uint8_t answer[sizeof packet];

    for (int i = 0; i < ANSWERS_MAX; i++) {
        struct sockaddr_ll from = { 0 };
        socklen_t from_length = sizeof from;
        ssize_t length = recvfrom(fd, packet, size, 0, (struct sockaddr *)&from, &from_length);
        if (length < 0)
            return;
        if ((size_t)length < size || from.sll_pkttype != PACKET_HOST || !refusal_is_due(packet, ip))
            continue;
        refusal_make(packet, ip, answer);
        (void)sendto(fd, answer, size, 0, (struct sockaddr *)&from, sizeof from);
    }
}
