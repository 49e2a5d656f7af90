/* status_parts.h - shared by the files that print the status. */
#ifndef RAFTMGR_CLI_STATUS_PARTS_H
#define RAFTMGR_CLI_STATUS_PARTS_H

#include "base/text.h"
#include "cli/replies.h"
#include "cli/show/page.h"

#define NODE_TEXT_SIZE 128

/* Prints the additional parts of `rmctl status -v`. */
void status_details(const struct status *status, const struct page *page);
/* status_source.c. The first prints nothing unless this is a standby cluster. */
void status_print_source(const struct status *status, const struct page *page);
struct label status_source_lag(const struct status_source *source);
/* status_waits.c */
void status_waits(const struct status *status, const struct page *page);

/* If this node has no majority, prints since when, and what follows for its data. */
void status_print_cut_off(const struct status *status, const struct page *page);

/* status_slots.c: prints the slots that a failover would lose, and with many slots those that one has harmed. */
void status_print_slots(const struct status *status, const struct page *page);

#endif
