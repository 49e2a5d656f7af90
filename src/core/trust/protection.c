/* protection.c - see protection.h. */
#include "core/trust/protection.h"

enum protection protections_find(const struct protections *protections, int32_t node_id)
{
    for (uint32_t i = 0; i < protections->count; i++)
        if (protections->list[i].node_id == node_id)
            return protections->list[i].level;
    return PROTECTION_UNKNOWN;
}

/* A member that has never said anything gets the highest demand, unless that could break a stream that works. */
enum protection protection_of_member(const struct member_protection *facts)
{
    if (facts->reports && facts->reported == 0)
        return PROTECTION_PLAIN;
    if (facts->reports && facts->reported >= PROTECTION_PLAIN && facts->reported <= PROTECTION_PROVED)
        return (enum protection)facts->reported;
    return facts->recorded != PROTECTION_UNKNOWN || facts->is_followed ? facts->recorded : PROTECTION_PROVED;
}

/* A level rises only after a login has worked with it. It falls by the files, or with an MD5 hash of the password. */
enum protection protection_of_own_server(const struct own_protection *facts)
{
    const enum protection kept = facts->recorded < facts->possible ? facts->recorded : facts->possible;

    if (facts->possible == PROTECTION_PROVED && facts->proved == PROTECTION_WORKS)
        return PROTECTION_PROVED;
    if (kept == PROTECTION_PROVED)
        return facts->by_md5_rule && facts->proved == PROTECTION_HASH_UNFIT ? PROTECTION_ENCRYPTED : kept;
    if (facts->possible >= PROTECTION_ENCRYPTED && facts->encrypted == PROTECTION_WORKS)
        return PROTECTION_ENCRYPTED;
    /* The others demand the proof of a server whose level is not known. */
    const bool cannot_prove = facts->possible < PROTECTION_PROVED || facts->proved != PROTECTION_UNTRIED;
    return kept == PROTECTION_UNKNOWN && cannot_prove ? PROTECTION_PLAIN : kept;
}
