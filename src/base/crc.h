/* crc.h - CRC-32C, the checksum of PostgreSQL's small files. */
#ifndef RAFTMGR_CRC_H
#define RAFTMGR_CRC_H

#include "base/base.h"

#define CRC_POLYNOMIAL 0x82F63B78U

static inline uint32_t crc_of(const uint8_t *bytes, size_t length)
{
    uint32_t sum = UINT32_MAX;

    for (size_t i = 0; i < length; i++) {
        sum ^= bytes[i];
        for (int bit = 0; bit < 8; bit++)
            sum = sum >> 1 ^ (sum & 1 ? CRC_POLYNOMIAL : 0);
    }
    return ~sum;
}

#endif
