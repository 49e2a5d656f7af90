/* crc.h - CRC-32C, the checksum of PostgreSQL's small files. */
#ifndef RAFTMGR_CRC_H
#define RAFTMGR_CRC_H

#include "base/base.h"

#define CRC_POLYNOMIAL 0x82F63B78U

/* The checksum of some bytes that had the checksum `before`, and of these after them. */
static inline uint32_t crc_add(uint32_t before, const uint8_t *bytes, size_t length)
{
    uint32_t sum = ~before;

    for (size_t i = 0; i < length; i++) {
        sum ^= bytes[i];
        for (int bit = 0; bit < 8; bit++)
            sum = sum >> 1 ^ (sum & 1 ? CRC_POLYNOMIAL : 0);
    }
    return ~sum;
}

static inline uint32_t crc_of(const uint8_t *bytes, size_t length)
{
    return crc_add(0, bytes, length);
}

#endif
