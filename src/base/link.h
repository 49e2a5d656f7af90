/* link.h - whether a network card of this host has a link. What cannot be found out counts as a link. */
#ifndef RAFTMGR_LINK_H
#define RAFTMGR_LINK_H

#include "base/base.h"

/* The card with this name is down, or has no carrier. */
bool link_is_lost(const char *name);
/* The same for the card that has this numeric address. */
bool link_is_lost_at(const char *address);

#endif
