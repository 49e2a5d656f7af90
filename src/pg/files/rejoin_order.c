/* rejoin_order.c - see rejoin_order.h. */
#include "pg/files/rejoin_order.h"

#include "core/data/fields.h"

#define NUMBER(member) FIELD(rejoin_order, #member, member, NUMBER)
#define TEXT(member) FIELD(rejoin_order, #member, member, TEXT)
#define BYTES(member) FIELD(rejoin_order, #member, member, BYTES)

static const struct field fields[] = {
    NUMBER(config.node_id),
    TEXT(config.node_name),
    TEXT(config.data_directory),
    TEXT(config.config_directory),
    TEXT(config.bindir),
    TEXT(config.conninfo),
    TEXT(config.passfile),
    TEXT(config.replication_user),
    TEXT(config.runtime_directory),
    TEXT(config.state_directory),
    TEXT(config.log_file),
    TEXT(config.restore_command),
    TEXT(config.archive_cleanup_command),
    TEXT(config.clone.waldir),
    TEXT(config.clone.tablespace_mapping),
    TEXT(config.clone.basebackup_options),
    TEXT(config.clone.command),
    TEXT(config.clone.barman_host),
    TEXT(config.clone.barman_server),
    TEXT(config.clone.barman_config),
    TEXT(config.clone.ssh_options),
    NUMBER(config.start_latch),
    NUMBER(config.fence_module),
    NUMBER(what.conf.upstream),
    NUMBER(what.conf.cascaded),
    TEXT(what.conf.upstream_conninfo),
    TEXT(what.conf.slot),
    TEXT(what.conf.name),
    NUMBER(what.conf.source),
    NUMBER(what.conf.sync_count),
    NUMBER(what.conf.sync_name_count),
    BYTES(what.conf.sync_names),
    NUMBER(what.conf.sync_slot_count),
    BYTES(what.conf.sync_slots),
    TEXT(what.conf.awaited_slots),
    NUMBER(what.conf.no_archive),
    NUMBER(what.conf.copy_slots),
    NUMBER(what.conf.keeps_copies),
    NUMBER(what.conf.requirement_version),
    NUMBER(what.conf.token),
    NUMBER(what.conf.agent_only),
    NUMBER(what.conf.apply_delay_ms),
    NUMBER(what.conf.cloned_for),
    NUMBER(what.timeline),
    NUMBER(what.token),
    TEXT(what.source_conninfo),
    NUMBER(what.from_standby),
    TEXT(what.primary_conninfo),
    TEXT(what.source_name),
    NUMBER(what.cluster_id),
    NUMBER(what.directory),
    NUMBER(what.order),
    NUMBER(what.discard),
    NUMBER(what.moves_foreign),
    NUMBER(what.forgets_mounts),
    NUMBER(what.accepted_loss),
    NUMBER(what.compares_pages),
    NUMBER(what.with_diverged),
    NUMBER(what.fork),
    NUMBER(what.may_copy),
    NUMBER(what.unarchived.from),
    NUMBER(what.unarchived.to),
    BYTES(what.source_history),
    NUMBER(what.twin),
    NUMBER(what.no_backup),
    NUMBER(what.last_try),
    NUMBER(what.strange),
    NUMBER(what.once),
    BYTES(history),
    NUMBER(recovered),
    NUMBER(what.kind), /* last, so that it shows that the order is whole */
};

static void rejoin_order_put(void *ctx, const char *word)
{
    buf_put(ctx, word, strlen(word) + 1);
}

void rejoin_order_write(const struct rejoin_order *order, struct buf *ret)
{
    assert(order->what.kind != ACT_NONE);
    fields_write(fields, ARRAY_LEN(fields), order, rejoin_order_put, ret);
}

int rejoin_order_read(const char *words, size_t length, struct rejoin_order *ret, struct err *err)
{
    for (const char *at = words; memchr(at, '\0', length - (size_t)(at - words)); at += strlen(at) + 1)
        if (fields_read(fields, ARRAY_LEN(fields), ret, at, NULL) < 0) /* the value may be a password */
            return err_set(err, ERR_USAGE, "the order has '%.*s', which is not known", (int)strcspn(at, "="), at);
    return ret->what.kind != ACT_NONE ? 0 : err_set(err, ERR_USAGE, "raftmgrd runs this program, and gives the order");
}
