/*
 * mentions.h - the endings of reported sentences that mention a command. Status replaces each by a checked offer.
 *
 * These commands travel as words of the sentence, and not as advice. Members of 0.9.0 send and look for exactly these
 * words, so they are part of the protocol.
 */
#ifndef RAFTMGR_CORE_PROBLEMS_MENTIONS_H
#define RAFTMGR_CORE_PROBLEMS_MENTIONS_H

#include "core/types.h"

#define MENTION_RESTART "run \"rmctl restart NODE\""
#define MENTION_RESTART_ALL "run \"rmctl restart --all\""
#define MENTION_OR_RESTART "or \"rmctl restart NODE\""
#define MENTION_SWITCHOVER ": run \"rmctl switchover NODE\", so that it can archive that"
#define MENTION_CLEANUP ": \"rmctl node cleanup NODE\" removes it"
#define MENTION_REBUILD "run \"rmctl node reinit NODE\""
#define MENTION_NEW_MODULE_LATER ": when all nodes are upgraded, \"rmctl restart --all\" loads the new one"

#endif
