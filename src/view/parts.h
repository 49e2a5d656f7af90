/* parts.h - the functions from which overview_make() builds the overview. */
#ifndef RAFTMGR_VIEW_PARTS_H
#define RAFTMGR_VIEW_PARTS_H

#include "view/overview.h"

/* overview_members.c */
void overview_add_members(struct overview *overview);
void overview_add_lease(struct overview *overview);
/* overview_outlook.c. The plan is what the Raft leader would decide now. */
void overview_add_operation(struct overview *overview, const struct leader_plan *plan);
void overview_add_candidates(struct overview *overview, const struct leader_plan *plan);
/* overview_contact.c. Both add to the problems of one member; the second one is for a standby that gets no WAL. */
void overview_add_contact(const struct status_facts *facts, const struct member *member, struct notes *list);
void overview_add_no_stream(const struct status_facts *facts, const struct member *member, const struct report *report,
                            struct notes *list);
/* Adds a symptom of a running standby's stream, with its cause or with what is not known about that. */
void overview_add_broken_stream(const struct status_facts *facts, const struct member *member, enum problem_name name,
                                const char *symptom, struct notes *list);
/* Without a majority: the addresses at which this node calls the missing members, and how to correct them. */
void overview_add_failed_calls(const struct status_facts *facts, struct notes *list);
/* overview_loss.c. Adds the problems of a member that loses packets on all its links. */
void overview_add_loss(const struct status_facts *facts, const struct member *member, struct notes *list);
/* Returns the end of the link between two members that loses packets on all its links, or NULL. */
const struct member *overview_find_lossy_end(const struct status_facts *facts, const struct member *member,
                                             int32_t other_id);
/* Explains a standby's broken stream by the loss on its link. Returns false if that link is not lossy. */
bool overview_add_lossy_stream(const struct status_facts *facts, const struct member *member, int32_t upstream_id,
                               struct notes *list);
/* overview_offers.c. It comes after everything that adds a problem or a note. */
void overview_check_offers(struct overview *overview);
/* overview_backups.c: a member with a lower id reports this problem of the backups too. */
bool overview_is_repeated(const struct status_facts *facts, const struct member *member, const struct problem *problem);

/* overview_databases.c */
void overview_offer_databases(struct overview *overview, const struct sight *sight);

/* overview_slots.c. The second one says that no failure is survivable while a standby is about to get a copy. */
void overview_add_slots(struct overview *overview, const struct assessment *members);
void overview_await_slots(struct overview *overview, const struct assessment *members);
/* overview_keys.c */
void overview_add_keys(struct overview *overview);
/* overview_upgrade.c */
void overview_add_upgrade(struct overview *overview, const struct leader_plan *plan);
/* Writes what a daemon at the border waits for. Returns true if that is only a majority, which does not answer. */
[[nodiscard]] bool overview_wait_for_conversion(const struct status_facts *facts, char ret_text[NOTE_SIZE]);

#endif
