/* identity_file.c - see identity_file.h. */
#include "pg/files/identity_file.h"

#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/connections/presence.h"

#define RECORD_BYTES_MAX 16384

enum identity_part { PART_FIXED, PART_ADDRESS, PART_SERVER };
enum address_owner { OWNER_SELF, OWNER_OTHER, OWNER_NONE };

static const struct identity_row {
    const char *name;
    enum identity_part part;
} rows[] = {
    { "node_id", PART_FIXED },          { "node_name", PART_FIXED },         { "node_kind", PART_FIXED },
    { "peer_listen", PART_ADDRESS },    { "peer_advertise", PART_ADDRESS },  { "conninfo", PART_SERVER },
    { "data_directory", PART_SERVER },  { "config_directory", PART_SERVER }, { "pg_bindir", PART_SERVER },
    { "server_log_file", PART_SERVER }, { "replication_user", PART_SERVER }, { "passfile", PART_SERVER },
    { "waldir", PART_SERVER },
};

static bool record_is_copy; /* what identity_file_is_copy() has found last */
static bool finding_is_final;

/* Reads the record. Returns false unless it describes the present membership. A removed node may become another. */
static bool identity_file_read(const char *state_directory, struct buf *ret_record)
{
    static const char *const fields[] = { "cluster", "raft_id" };
    AUTO(buf) member = { 0 };
    uint64_t recorded = 0;
    uint64_t present = 0;

    if (state_file_read(our_file_path(OUR_FILE_IDENTITY, state_directory).text, ret_record, NULL) < 0 ||
        state_file_read(our_file_path(OUR_FILE_MEMBER, state_directory).text, &member, NULL) < 0)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        if (!state_file_number(ret_record, fields[i], &recorded) || !state_file_number(&member, fields[i], &present) ||
            recorded != present)
            return false;
    return !state_file_number(&member, "removed", &present) || present == 0;
}

/* Returns whether the record has this setting with another value. Both texts have the size SETTING_TEXT_SIZE. */
static bool identity_file_differs(const struct buf *record, const struct settings *settings, const char *name,
                                  char *ret_written, char *ret_kept)
{
    settings_get(settings, settings_find(name), ret_written, SETTING_TEXT_SIZE);
    return state_file_text(record, name, ret_kept, SETTING_TEXT_SIZE) && strcmp(ret_written, ret_kept) != 0;
}

/* Returns whose address the settings have. Each line of the members' list has one between blanks, or at the end. */
static enum address_owner identity_file_find_owner(const struct buf *record, const struct settings *settings)
{
    const char *address = settings->peer_advertise[0] ? settings->peer_advertise : settings->peer_listen;
    char own[ADDRESS_SIZE];
    AUTO(buf) known = { 0 };

    if (!state_file_text(record, "peer_advertise", own, sizeof own) || strcmp(own, address) == 0)
        return OWNER_SELF;
    if (state_file_read(our_file_path(OUR_FILE_ADDRESSES, settings->state_directory).text, &known, NULL) < 0)
        return OWNER_NONE;
    const bool listed = strstr((const char *)known.bytes, text_of(" %s\n", address).text) ||
                        strstr((const char *)known.bytes, text_of(" %s ", address).text);
    return listed ? OWNER_OTHER : OWNER_NONE;
}

static bool identity_file_has_moved(const struct buf *record, const char *name, const char *written)
{
    char kept[SETTING_TEXT_SIZE];

    return state_file_text(record, name, kept, sizeof kept) && presence_find(written) == PRESENCE_HERE &&
           presence_find(kept) == PRESENCE_ELSEWHERE;
}

/*
 * Returns whether this host lacks the recorded address, and has the written one. Then the record was copied, and not
 * raftmgr.conf. Both settings are tried, because peer_listen may be a wildcard, and peer_advertise may lie behind NAT.
 */
static bool identity_file_is_copy(const struct buf *record, const struct settings *settings)
{
    if (!finding_is_final)
        record_is_copy =
            identity_file_has_moved(record, "peer_listen", settings->peer_listen) ||
            identity_file_has_moved(record, "peer_advertise",
                                    settings->peer_advertise[0] ? settings->peer_advertise : settings->peer_listen);
    return record_is_copy;
}

void identity_file_end_lookups(void)
{
    finding_is_final = true;
}

bool identity_file_is_foreign(const struct settings *settings, char *ret_name)
{
    char written[SETTING_TEXT_SIZE];
    char kept[SETTING_TEXT_SIZE];
    AUTO(buf) record = { 0 };

    return identity_file_read(settings->state_directory, &record) &&
           identity_file_differs(&record, settings, "node_id", written, kept) &&
           state_file_text(&record, "node_name", ret_name, NAME_SIZE);
}

void identity_file_apply(struct settings *settings, identity_file_ignored_fn *ignored, void *ctx)
{
    char written[SETTING_TEXT_SIZE];
    char kept[SETTING_TEXT_SIZE];
    AUTO(buf) record = { 0 };

    if (!identity_file_read(settings->state_directory, &record))
        return;
    const bool other_kind = identity_file_differs(&record, settings, "node_kind", written, kept);
    /* Members may move, or exchange their addresses. So an address alone does not show whose file this is. */
    const bool other_id = identity_file_differs(&record, settings, "node_id", written, kept);
    const enum address_owner owner = other_id ? identity_file_find_owner(&record, settings) : OWNER_SELF;
    const bool copied = owner == OWNER_OTHER;
    if (owner == OWNER_NONE || (copied && identity_file_is_copy(&record, settings)))
        return;
    for (const struct identity_row *row = rows; row < rows + ARRAY_LEN(rows); row++) {
        if (!identity_file_differs(&record, settings, row->name, written, kept))
            continue;
        const bool misfits = other_kind && row->part == PART_SERVER && (!written[0] || !kept[0]);
        if ((row->part == PART_FIXED || copied || misfits) &&
            settings_put(settings, settings_find(row->name), kept, NULL) == 0 && ignored)
            ignored(ctx, row->name, written, kept);
    }
    if (other_kind && settings->node_kind == NODE_WITNESS)
        settings->virtual_address[0] = '\0'; /* a witness would not start with one */
}

int identity_file_write(const struct settings *settings, uint64_t cluster_id, uint64_t raft_id, struct err *err)
{
    const struct path path = our_file_path(OUR_FILE_IDENTITY, settings->state_directory);
    char value[SETTING_TEXT_SIZE];
    AUTO(buf) lines = { .max = RECORD_BYTES_MAX };
    AUTO(buf) old = { 0 };

    buf_print(&lines, "cluster %" PRIx64 "\nraft_id %" PRIx64 "\n", cluster_id, raft_id);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        settings_get(settings, settings_find(rows[i].name), value, sizeof value);
        buf_print(&lines, "%s %s\n", rows[i].name, value);
    }
    buf_put_u8(&lines, 0);
    if (lines.failed)
        return err_set(err, ERR_MEMORY, "out of memory");
    if (state_file_read(path.text, &old, NULL) == 0 && old.length >= lines.length &&
        memcmp(old.bytes, lines.bytes, lines.length - 1) == 0)
        return 0;
    int failed = state_file_write_checked(path.text, (const char *)lines.bytes, err);
    return failed ? failed : 1;
}
