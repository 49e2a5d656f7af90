/* addresses.c - remembers the newest address of each member. See addresses.h. The file has lines "raft_id start_no
 * epoch address number". The number may be missing. */
#include "daemon/membership/addresses.h"

#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "core/settings/settings.h"
#include "daemon/common/event_log.h"

#include <inttypes.h>

#define FILE_BYTES_MAX (ADDRESSES_MAX * (2 * ADDRESS_SIZE + 56))

static struct path addresses_path(const struct addresses *addresses)
{
    return path_of("%s/addresses", addresses->directory);
}

static bool addresses_read_line(char *line, struct known_address *ret_known)
{
    int address = 0;

    if (sscanf(line, "%" SCNx64 " %" SCNx64 " %" SCNx32 " %n", &ret_known->raft_id, &ret_known->start_no,
               &ret_known->epoch, &address) != 3 ||
        address == 0 || line[address] == '\0')
        return false;
    char *number = line + address;
    const char *name = strsep(&number, " ");
    return text_copy(ret_known->address, sizeof ret_known->address, name) &&
           text_copy(ret_known->number, sizeof ret_known->number, number ? number : "");
}

void addresses_open(struct addresses *addresses)
{
    AUTO(buf) text = { 0 };

    if (state_file_read(addresses_path(addresses).text, &text, NULL) < 0)
        return;
    char *rest = (char *)text.bytes;
    for (char *line = strsep(&rest, "\n"); line && addresses->count < ADDRESSES_MAX; line = strsep(&rest, "\n"))
        addresses->count += addresses_read_line(line, &addresses->known[addresses->count]);
}

static void addresses_save(const struct addresses *addresses)
{
    char text[FILE_BYTES_MAX] = "";
    struct err err = { 0 };

    for (uint32_t i = 0; i < addresses->count; i++) {
        const struct known_address *known = &addresses->known[i];
        text_add(text, sizeof text, "", "%" PRIx64 " %" PRIx64 " %" PRIx32 " %s%s%s\n", known->raft_id, known->start_no,
                 known->epoch, known->address, known->number[0] ? " " : "", known->number);
    }
    if (state_file_write(addresses_path(addresses).text, text, NULL, &err) < 0)
        event_log(EVENT_STATE_FAILED, "error=%s", log_quoted(err.text).text);
}

/* The place of this member in the list; the length of the list if the member is not known. */
static uint32_t addresses_place(const struct addresses *addresses, uint32_t epoch, uint64_t raft_id)
{
    uint32_t i = 0;

    while (i < addresses->count && (addresses->known[i].epoch != epoch || addresses->known[i].raft_id != raft_id))
        i++;
    return i;
}

bool addresses_greeted(struct addresses *addresses, const struct net_hello *hello)
{
    uint32_t place = addresses_place(addresses, hello->epoch, hello->raft_id);
    struct known_address *known = &addresses->known[place];

    /* A greeting of an earlier start may come late. */
    if (place == addresses->count || hello->start_no <= known->start_no || !text_is_line(hello->address) ||
        hello->address[0] == '\0')
        return false;
    known->start_no = hello->start_no;
    bool moved = strcmp(known->address, hello->address) != 0;
    (void)text_copy(known->address, sizeof known->address, hello->address);
    if (moved) {
        known->number[0] = '\0';
        addresses_save(addresses);
    }
    return moved;
}

bool addresses_met(struct addresses *addresses, const struct net_hello *hello)
{
    struct known_address *known = &addresses->known[addresses->count];

    if (addresses->count == ADDRESSES_MAX || !text_is_line(hello->address) || hello->address[0] == '\0')
        return false;
    for (uint32_t i = 0; i < addresses->count; i++)
        if (strcmp(addresses->known[i].address, hello->address) == 0)
            return false;
    *known = (struct known_address){ .raft_id = hello->raft_id, .start_no = hello->start_no, .epoch = hello->epoch };
    (void)text_copy(known->address, sizeof known->address, hello->address);
    addresses->count++;
    addresses_save(addresses);
    return true;
}

/* Takes over those that belong to another epoch, unless they have joined this one. */
static void addresses_keep_others(struct addresses *next, const struct addresses *old, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < old->count && next->count < ADDRESSES_MAX; i++) {
        const struct known_address *known = &old->known[i];
        bool joined = known->epoch == cluster->epoch;
        for (uint32_t j = 0; j < cluster->member_count; j++)
            joined = joined || strcmp(cluster->members[j].address, known->address) == 0;
        if (!joined)
            next->known[next->count++] = *known;
    }
}

void addresses_agreed(struct addresses *addresses, const struct cluster *cluster)
{
    struct addresses next = { .directory = addresses->directory, .count = cluster->member_count };
    bool changed = false;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        uint32_t place = addresses_place(addresses, cluster->epoch, member->raft_id);
        const struct known_address *known = place < addresses->count ? &addresses->known[place] : NULL;
        if (known && known->start_no > member->start_no) {
            next.known[i] = *known;
            continue;
        }
        next.known[i].raft_id = member->raft_id;
        next.known[i].start_no = member->start_no;
        next.known[i].epoch = cluster->epoch;
        (void)text_copy(next.known[i].address, sizeof next.known[i].address, member->address);
        if (known && strcmp(known->address, member->address) == 0)
            (void)text_copy(next.known[i].number, sizeof next.known[i].number, known->number);
        /* Not for a new start alone: the primary's new daemon waits for its lease just then. */
        changed = changed || !known || strcmp(known->address, member->address) != 0;
    }
    addresses_keep_others(&next, addresses, cluster);
    changed = changed || next.count != addresses->count;
    *addresses = next;
    if (changed)
        addresses_save(addresses);
}

void addresses_reached(struct addresses *addresses, const char *address, const char *number)
{
    bool changed = false;

    if (strcmp(address, number) == 0)
        return;
    for (uint32_t i = 0; i < addresses->count; i++) {
        struct known_address *known = &addresses->known[i];
        if (strcmp(known->address, address) != 0 || strcmp(known->number, number) == 0)
            continue;
        (void)text_copy(known->number, sizeof known->number, number);
        changed = true;
    }
    if (changed)
        addresses_save(addresses);
}

void addresses_recall(const struct addresses *addresses, struct net *net)
{
    for (uint32_t i = 0; i < addresses->count; i++)
        if (addresses->known[i].number[0])
            net_recall(net, addresses->known[i].address, addresses->known[i].number);
}

void addresses_forget(struct addresses *addresses)
{
    addresses->count = 0;
    addresses_save(addresses);
}

const char *addresses_find(const struct addresses *addresses, uint32_t epoch, uint64_t raft_id, const char *otherwise)
{
    uint32_t place = addresses_place(addresses, epoch, raft_id);

    return place < addresses->count ? addresses->known[place].address : otherwise;
}

void addresses_append(const char *address, char *join, size_t size)
{
    char listed[ADDRESS_SIZE];
    size_t length = strlen(join);

    for (const char *at = join; settings_next_address(&at, listed, sizeof listed);)
        if (strcmp(listed, address) == 0)
            return;
    if (address[0] && length + 1 + strlen(address) < size)
        (void)snprintf(join + length, size - length, "%s%s", length ? "," : "", address);
}

void addresses_append_others(const struct addresses *addresses, uint32_t epoch, uint64_t raft_id, const char *own,
                             char *join, size_t size)
{
    uint32_t self = addresses_place(addresses, epoch, raft_id);

    for (uint32_t i = 0; i < addresses->count; i++)
        if (i != self && strcmp(addresses->known[i].address, own) != 0)
            addresses_append(addresses->known[i].address, join, size);
}
