/* texts.h - small functions on texts. They neither allocate nor fail, because a process that calls them is failing. */
#ifndef RAFTMGR_FENCE_TEXTS_H
#define RAFTMGR_FENCE_TEXTS_H

#include <postgres.h>

static inline bool fence_begins_with(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

/* Returns whether the text is printable ASCII. */
static inline bool fence_is_plain(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return *text == '\0';
}

/* Continues FNV-1a. */
static inline uint64 fence_hash(uint64 key, const char *text)
{
    const uint64 prime = UINT64_C(1099511628211);

    for (key *= prime; *text; text++)
        key = (key ^ (uint8)*text) * prime;
    return key;
}

/* A name may be invalid in the reader's encoding, which would fail its query. */
static inline void fence_write_hex(const char *name, char ret_hex[2 * NAMEDATALEN])
{
    ret_hex[0] = '\0';
    for (size_t i = 0; i < NAMEDATALEN - 1 && name[i]; i++)
        (void)snprintf(ret_hex + 2 * i, sizeof "ff", "%02x", (uint8)name[i]);
}

#endif
