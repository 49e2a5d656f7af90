/* losses.h - the names by which an operator accepts what an upgrade or a switchover loses. They are in losses.def. */
#ifndef RAFTMGR_CORE_DATA_LOSSES_H
#define RAFTMGR_CORE_DATA_LOSSES_H

#include "base/err.h"
#include "base/text.h"
#include "core/log/change.h"
#include "core/settings/shared_parameters.h"

/* What each switchover may lose. Like format_max, it is a row of the shared parameters that no server gets. */
#define ACCEPTED_LOSSES_SETTING "accepted_losses"
#define ACCEPTED_LOSSES_PARAMETER SHARED_OWN_PREFIX ACCEPTED_LOSSES_SETTING

enum loss {
#define LOSS(id, name, forced) LOSS_##id,
#include "core/data/losses.def"
#undef LOSS
    LOSS_KINDS
};

const char *loss_name(enum loss kind);
/* --force accepts it. */
bool loss_is_forced(enum loss kind);
bool loss_is_accepted(const struct change_wish *wish, enum loss kind);
/* Reads names with commas, as bits for change_wish.accepted. ERR_USAGE lists all names. */
int losses_read(const char *names, uint32_t *ret_bits, struct err *err);
/* The same for the two kinds that a switchover has. "none" is no loss. */
int losses_read_of_switchover(const char *names, uint32_t *ret_bits, struct err *err);
/* The names of such bits with commas, or "none". */
struct label losses_text(uint32_t bits);
/* The value of accepted_losses. */
uint32_t losses_accepted_in(const struct shared_parameters *shared);

#endif
