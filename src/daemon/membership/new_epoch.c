/* new_epoch.c - begins the cluster anew on this member alone. See new_epoch.h. */
#include "daemon/membership/new_epoch.h"

#include "base/rand.h"
#include "consensus/consensus.h"
#include "core/epoch.h"

int new_epoch_begin(struct identity *identity, const struct stays *stays, struct err *err)
{
    struct identity next = *identity;

    if (epoch_count(next.epoch) == EPOCH_COUNT_MAX)
        return err_set(err, ERR_REFUSED, "this cluster has had too many forced promotions");
    next.epoch = epoch_next(next.epoch, epoch_draw_bits(identity->settings->node_id, rand_identity()));
    next.alone = true;
    next.stays = *stays;
    int failed = identity_save(identity, &next, err);
    return failed ? err_wrap(err, "could not force the promotion") : 0;
}

int new_epoch_open_log(struct identity *identity, const char *directory, struct err *err)
{
    struct identity next = *identity;

    if (!next.alone)
        return 0;
    int failed = consensus_recover(directory, next.raft_id, next.settings->peer_advertise, err);
    if (failed)
        return failed;
    next.alone = false;
    return identity_save(identity, &next, err);
}
