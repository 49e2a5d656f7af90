/* parts.h - shared between the files of the manager alone. */
#ifndef RAFTMGR_MEMBER_PARTS_H
#define RAFTMGR_MEMBER_PARTS_H

#include "core/node/memory.h"
#include "member/private.h"

/* Whose proposal Raft answers: the leader's decisions have tickets of their own. */
enum ticket { TICKET_OTHER = 0, TICKET_DECISION = 1, TICKET_ADD = 2 };

void manager_event(struct manager *manager, enum event event, const char *format, ...) PRINTF_LIKE(3, 4);
/* Names this member and its start as the proposer (R35). */
void manager_sign(struct manager *manager, struct command *command);
/* Sends a message in the newest format that this member and that one are known to have. */
void manager_send(struct manager *manager, uint64_t raft_id, struct message *message);
/* Notes what a message, or a forwarded command, shows of the program that its sender runs. */
void manager_note_release(struct manager *manager, uint64_t raft_id, uint64_t start_no, const struct release *release);
/* The sender is a member, and does not claim to be another member. An event tells of such a claim. */
bool manager_believes(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us);
/* The leader may put this command into the log. Otherwise an event says why not. */
bool manager_may_propose(struct manager *manager, const struct command *command, uint64_t proposer_raft_id,
                         int64_t now_us);
/* Decides for the cluster, and carries out the plan if this member leads. */
void manager_decide_lead(struct manager *manager, int64_t now_us);
/* Carries out what the node's plan wants of the worker. */
void manager_perform_work(struct manager *manager);
/* This node's data is of an earlier generation. */
bool manager_is_behind(const struct manager *manager);
/* Makes the plan for pg_wal and the archive, and carries it out. Returns when the next one is due. */
int64_t manager_care_for_wal(struct manager *manager, int64_t now_us);
/* Answers a lease renewal of another node or of this node itself, and notes the sign of life. */
void manager_answer_lease(struct manager *manager, uint64_t from_raft_id, const struct lease_ask *ask, int64_t now_us);
/* Sends the only voter's question if it is due (core/leader/alone.h). */
void manager_ask_if_alone(struct manager *manager, int64_t now_us);
/* Notes the answer to that question. Returns false for any other reply. */
bool manager_take_alone_answer(struct manager *manager, uint64_t from_raft_id, const struct lease_reply *reply);
/* Points the node's view at the primary's and the leader's newest reports. */
void manager_link_reports(struct manager *manager, int64_t now_us);
/* Fills the leader's view: every member's report with its age, and what is remembered from turn to turn. */
void manager_link_leader(struct manager *manager, int64_t now_us);
/* Tries a connection to the next of the other data nodes, when one is due. */
void manager_try_upstreams(struct manager *manager, int64_t now_us);
/* Knocks at the primary's server if that is due. Returns when it is due next. */
int64_t manager_knock(struct manager *manager, int64_t now_us);
/* Adds the nodes from which this node could not stream. */
void manager_list_refusals(const struct manager *manager, struct problems *problems);
/* What a person should repair about this member, most important first. */
void manager_list_problems(const struct manager *manager, struct problems *ret_problems);
/* Which members this one reaches, and what the others say of themselves. */
void manager_list_reached(const struct manager *manager, int64_t now_us, struct reach *ret_reach);
/* Brings manager->report up to date. */
void manager_build_report(struct manager *manager, int64_t now_us);
/* Fills in the lease and the contact with the others, which also change while the daemon waits for a disk. */
void manager_report_presence(struct manager *manager, int64_t now_us, struct report *report);
/* Sends this member's report when it has changed or is due. Returns when it is due next. */
int64_t manager_send_report(struct manager *manager, int64_t now_us);

/* tails.c. The replaced primary sends each offer once, and a candidate keeps the newest one for its promotion. */
void manager_offer_tails(struct manager *manager);
void manager_take_tail(struct manager *manager, uint64_t from_raft_id, const struct message *message);

/* contacts.c. Completes the leader's view of the members with their logs and links. */
void manager_observe_contacts(struct manager *manager, int64_t now_us);
/* The last turn was some seconds ago, as when the daemon waits for a disk. */
bool manager_is_held_up(const struct manager *manager, int64_t now_us);
/* Appends an empty log entry, and tries a server's port, when these are due. */
void manager_test_contacts(struct manager *manager, int64_t now_us);
void manager_report_contacts(const struct manager *manager, int64_t now_us, struct report *report);

/* untrusted.c. Before a turn decides: saves this node's mark, and forgets the attempts of removed witnesses. */
void manager_heed_witnesses(struct manager *manager, int64_t now_us);
/* The leader takes a harmless command of an untrusted witness, with its own time and at its own pace. */
void manager_propose_for_untrusted(struct manager *manager, struct command *command, int64_t now_us);
void manager_list_distrust(const struct manager *manager, struct problems *problems);

/* Writes the identity of the data directory durably; 0 removes it. False: the disk refused it. */
bool manager_save_identity(struct manager *manager, struct directory_id directory);
/*
 * Makes the mark of an unpermitted primary durable. The mark already counts, and a failed write is repeated each turn.
 */
void manager_save_mark(struct manager *manager);
/* Gives the data directory another identity, which counts once it is durable. */
void manager_change_identity(struct manager *manager, enum identity_change change);

/* tell.c. took_part, record_count: whether this daemon's HELLO was applied, and the records, before the command. */
struct applied_entry;
void manager_tell_command(struct manager *manager, const struct applied_entry *applied, bool took_part,
                          uint64_t record_count);
void manager_tell_why(struct manager *manager);
/* Measures an outage, and logs its steps when it has ended. */
void manager_tell_outage(struct manager *manager, int64_t now_us);

/* wal_comparison.c: before the view takes this status, reads the records by which the high-water mark judges it. */
void manager_read_marks(struct manager *manager, const struct pg_status *seen);
/* Before each decision: names this node's last record, and answers the questions of the other members. */
void manager_compare_wal(struct manager *manager, int64_t now_us);

/* differences.c */
void manager_list_differences(const struct manager *manager, struct problems *problems);
/* Adds the versions of its libraries. A standby withholds its end of WAL until it has checked them, because a new start
 * of its server may have other ones. */
void manager_report_collations(const struct manager *manager, struct report *report);

/* databases.c */
void manager_note_lost_databases(struct manager *manager);
void manager_list_lost_databases(const struct manager *manager, struct problems *problems);
void manager_list_client_errors(const struct manager *manager, struct problems *problems);

#endif
