/* losses.h - the names by which an operator accepts what an upgrade loses. They are in losses.def. */
#ifndef RAFTMGR_CORE_LOSSES_H
#define RAFTMGR_CORE_LOSSES_H

#include "base/err.h"
#include "core/log/change.h"

enum loss {
#define LOSS(id, name, forced) LOSS_##id,
#include "core/losses.def"
#undef LOSS
    LOSS_KINDS
};

const char *loss_name(enum loss kind);
/* --force accepts it. */
bool loss_is_forced(enum loss kind);
bool loss_is_accepted(const struct change_wish *wish, enum loss kind);
/* Reads names with commas, as bits for change_wish.accepted. ERR_USAGE lists all names. */
int losses_read(const char *names, uint32_t *ret_bits, struct err *err);

#endif
