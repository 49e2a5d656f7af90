/* ip.h - IP addresses as people write them: 10.0.0.100, fd00::100/64, 10.0.0.100/24%eth0. Pure. */
#ifndef RAFTMGR_BASE_IP_H
#define RAFTMGR_BASE_IP_H

#include "base/err.h"

#define IP_LIST_MAX 4
#define IP_TEXT_SIZE 48
#define IP_INTERFACE_SIZE 16

struct ip {
    bool is_v6;
    uint8_t bytes[16];
    uint8_t prefix;                    /* all bits, if the text names none */
    char text[IP_TEXT_SIZE];           /* without prefix and interface */
    char interface[IP_INTERFACE_SIZE]; /* "": the text names none */
};

struct ip_list {
    size_t count;
    struct ip at[IP_LIST_MAX];
};

static inline size_t ip_length(const struct ip *ip)
{
    return ip->is_v6 ? 16 : 4;
}

/* Reads addresses that a host can have, with commas or blanks between them. "" is an empty list. ERR_CONFIG. */
int ip_list_read(const char *text, struct ip_list *ret, struct err *err);
/* `other`, of the same family, has the same first `prefix` bits. */
bool ip_is_in(const struct ip *ip, const uint8_t *other, unsigned prefix);

#endif
