/*
 * rules.h - the two functions behind each command: its fields for the codec, and its rule. For src/core/log alone.
 *
 * A rule returns APPLY_OK with the state changed, or APPLY_NOTHING or APPLY_REFUSED with the state untouched (but for
 * cluster->version, which cluster_apply() counts). `reason` may be NULL.
 */
#ifndef RAFTMGR_CORE_LOG_RULES_H
#define RAFTMGR_CORE_LOG_RULES_H

#include "core/log/codec_walk.h"
#include "core/log/command.h"

typedef void (*fields_fn)(struct walk *walk, struct command *command);
typedef enum apply_result (*rule_fn)(struct cluster *cluster, const struct command *command, char *reason);

#define COMMAND(number, kind, name, fields, rule)                                                                      \
    void fields(struct walk *walk, struct command *command);                                                           \
    enum apply_result rule(struct cluster *cluster, const struct command *command, char *reason);
#include "core/log/commands.def"
#undef COMMAND

/* The servers of the cluster drop the slot of this member, which leaves it, also those that are down now. */
void rules_drop_slot(struct cluster *cluster, const struct member *member);

/*
 * Finds a removal that could not end under these settings: commits would wait for the member that is being removed.
 * Returns this member, or NULL.
 */
const struct member *rules_find_stuck_removal(const struct cluster *cluster, const struct policy *next);

/* rules_table.c: the rule of this kind of command; NULL: there is none. */
rule_fn rules_of(enum command_kind kind);

/* Shared by the rules. */
struct member *rules_member(struct cluster *cluster, int32_t node_id);
enum apply_result rules_refuse(char *reason, const char *format, ...) PRINTF_LIKE(2, 3);
void rules_record(struct cluster *cluster, const struct command *command, int32_t node_id, enum record_kind kind,
                  const char *format, ...) PRINTF_LIKE(5, 6);
/* The texts of records are part of the agreed state, so a new wording applies only from format 5 on. */
static inline const char *rules_wording(const struct cluster *cluster, const char *earlier, const char *present)
{
    return cluster->format >= 5 ? present : earlier;
}
/* For a record: 'node "db1" (ID: 1)'. Before format 3, and for a node that is no member, it is "node 1". */
struct node_words {
    char text[NAME_SIZE + 32];
};
struct node_words rules_node(const struct cluster *cluster, int32_t node_id);
struct record *rules_last_record(struct cluster *cluster);

/* rules_timelines.c: the next number above `above` that no other member takes for its first timeline of an epoch. */
struct timeline rules_own_timeline(uint64_t raft_id, uint32_t above);
/* In a new epoch: this member becomes a fenced primary. All timelines up to far above timeline_max count as given out.
 */
void rules_fence_survivor(struct cluster *cluster, const struct command *command, const struct member *self);
/* Gives out the next timeline to this winner. The winner's last record is of timeline `parent`. */
struct timeline rules_give_timeline(struct cluster *cluster, int32_t node_id, struct timeline parent, struct lsn floor);
/* Notes where this timeline begins. Its winner has reported it. */
void rules_timeline_begins(struct cluster *cluster, struct timeline timeline, struct lsn begin, uint64_t stamp);
/* The winner has reported. The numbers that it got before for the same WAL, and did not take, are foreign from now on.
 */
void rules_take_back_timelines(struct cluster *cluster);

/* rules_requirements.c: merges the two requirements into one, {union of S, least k}. */
void rules_merge_requirements(struct cluster *cluster);

/* rules_members.c: the cluster has this policy from now on, if it may change so now. */
enum apply_result rules_take_policy(struct cluster *cluster, const struct policy *next, char *reason);

/* rules_member_set.c: takes the settings of the member's file over, except those that an operator has set. */
void rules_take_file(struct member *member, const struct node_profile *file);
/* Refuses settings (enum member_setting, combined) that this member cannot have, or that the format cannot hold. */
enum apply_result rules_check_settings(const struct cluster *cluster, const struct member *member, uint32_t which,
                                       char *reason);

/* rules_keys.c: JOIN uses its permit up. APPLY_REFUSED, and nothing is changed, if that has ended. */
enum apply_result rules_use_permit(struct cluster *cluster, const struct command *command, char *reason);
/* BEGIN_ANEW leaves this member behind. It may join again with its key. */
void rules_leave_key_behind(struct cluster *cluster, const struct command *command, const struct member *member,
                            uint64_t foreign_above);
/* The node is removed: nothing that was given out for it, to it or by it admits any more. */
void rules_withdraw_permits(struct cluster *cluster, const struct command *command, int32_t node_id);
/* Each open invitation ends. */
void rules_end_invitations(struct cluster *cluster, const struct command *command);

/* rules_left.c: BEGIN_ANEW leaves this member behind; JOIN has admitted it; the node needs no row any more. */
void rules_leave_behind(struct cluster *cluster, const struct member *member, const struct stays *stays);
void rules_left_joins(struct cluster *cluster, struct member *member);
void rules_forget_left(struct cluster *cluster, int32_t node_id);

/* rules_trust.c: the witness is untrusted from now on. has_read: it knows the secrets of the log. */
void rules_mark_untrusted(struct cluster *cluster, const struct command *command, struct member *member, bool has_read);
/* What JOIN refuses an untrusted witness. */
enum apply_result rules_check_untrusted(const struct cluster *cluster, const struct command_join *join, char *reason);
/* Gives one out. Such a witness can use ids up by joining again, and no two members may share their terms (G10.4). */
uint64_t rules_next_raft_id(struct cluster *cluster);
/* A host that is not trusted any more may know the log key. */
void rules_drop_log_key(struct cluster *cluster);

/* rules_reinit.c: ends the member's open order. failure: why it was not carried out; NULL: it was. */
void rules_end_reinit(struct cluster *cluster, const struct command *command, struct member *member,
                      const char *failure);

/* rules_change_phase.c: the open change enters a phase; it ends without COMMIT; an event tells of it. */
void rules_change_enter(struct cluster *cluster, enum change_phase phase);
void rules_change_end(struct cluster *cluster, enum change_phase phase);
void rules_change_record(struct cluster *cluster, const struct command *command, bool successful, const char *what,
                         const char *detail);
/* Calls the change off, if one is open. After giving up, a restore that has its copy is only held again. */
void rules_change_cancel(struct cluster *cluster, const struct command *command, const char *why);
void rules_change_give_up(struct cluster *cluster, const struct command *command, const char *why);
/* Notes the result, if the open change is a drill. failure: NULL if it has passed, by this PART. */
void rules_change_judge_drill(struct cluster *cluster, const struct command *command, const char *failure);
/* This FENCE, ELECT or CALL_OFF may have ended the stop of the primary that a change has asked for. */
void rules_change_disturb(struct cluster *cluster, const struct command *command, const char *why);
/* rules_generation.c */
enum apply_result rules_generation_commit(struct cluster *cluster, const struct command *command, char *reason);
enum apply_result rules_generation_finish(struct cluster *cluster, const struct command *command, char *reason);

/* rules_parameters.c: the shared parameters are within the limits of the state's format; and these, for a refusal. */
[[nodiscard]] bool rules_shared_fit(const struct cluster *cluster);
const char *rules_shared_room(const struct cluster *cluster);

/* rules_slots.c: notes that consumers of logical slots may be ahead of the next primary. */
void rules_slots_expose(struct cluster *cluster);
/* Does so if this election may lose WAL that they have received. Call it before the state changes. */
void rules_slots_elect(struct cluster *cluster, struct directory_id winner);

/* rules_override.c: this member's daemon has started (HELLO). So its host is not off, and a HOST_OFF for it ends. */
void rules_overrides_hello(struct cluster *cluster, int32_t node_id);

/* rules_following.c: refuses the commands that a standby cluster has no use for. */
enum apply_result rules_check_following(const struct cluster *cluster, enum command_kind kind, char *reason);
/* Completes a FOUND that names a source. */
enum apply_result rules_found_following(struct cluster *cluster, const struct command *command, char *reason);
/* A member of a standby cluster leaves, so the state names another one in its place. */
enum apply_result rules_following_release(struct cluster *cluster, const struct member *leaving, char *reason);

#endif
