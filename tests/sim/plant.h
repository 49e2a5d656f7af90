/*
 * plant.h - planted bugs: proof that each checker can fail. They change what passes between the manager and the world,
 * or the world itself, or what one rule sees (plant_rules.c). The product has no switch for them.
 *
 * PLANT(NAME, "name", "checkers that may find it", "what is wrong")
 */
#ifndef RAFTMGR_SIM_PLANT_H
#define RAFTMGR_SIM_PLANT_H

#include "core/log/command.h"
#include "core/messages/report.h"

#define PLANTS                                                                                                         \
    PLANT(LEASE_TOO_LONG, "lease-too-long", "G1", "the holder counts its lease twice as long as granted")              \
    PLANT(VOTER_FORGETS, "voter-forgets", "G1", "a voter says at once that its grants have ended (R12)")               \
    PLANT(LONG_LEASE_FORGOTTEN, "long-lease-forgotten", "G1", "a voter counts a long lease as one of lease_ttl")       \
    PLANT(NO_GUARD, "no-guard", "G1", "the guard does nothing")                                                        \
    PLANT(GUARD_UNASKED, "guard-unasked", "GATE", "the rule of the elected node does not wait for its guard")          \
    PLANT(LEASE_UNASKED, "lease-unasked", "GATE", "the rule for a start in place does not wait for a lease")           \
    PLANT(MODULE_LATE, "module-late", "STALE", "the fence module stays open during the guard's grace")                 \
    PLANT(MODULE_UNPROVEN, "module-unproven", "G1", "a server without the fence module passes for one with it")        \
    PLANT(MODULE_LETS_READ, "module-lets-read", "STALE", "the fence module holds back commits, but no reads")          \
    PLANT(STALE_START, "stale-start", "G1 G2", "a restarted daemon acts before its HELLO is applied (R10)")            \
    PLANT(ROGUE_PROMOTE, "rogue-promote", "G2", "a standby promotes that nobody elected")                              \
    PLANT(NO_PLACEHOLDERS, "no-placeholders", "G2", "a promotion takes the next number that it knows of (R9)")         \
    PLANT(NO_DETACH, "no-fence-detach", "G3", "a fenced standby goes on receiving and says that it does not (R4)")     \
    PLANT(EARLY_REPORT, "early-report", "G3", "a fenced standby reports while it still receives (R43)")                \
    PLANT(FORGED_REPORTS, "elect-ignores-requirement", "G3", "silent members count as having reported")                \
    PLANT(FOLLOW_DIVERGED, "follow-without-compare", "G3", "a diverged standby is pointed at the primary (R6)")        \
    PLANT(FOREIGN_PASSES, "foreign-passes", "G3 LIVE", "WAL made by hand passes for the newest given out (R36)")       \
    PLANT(NO_STAMPS, "no-stamps", "G3", "two timelines that begin at the same position pass for one (R36)")            \
    PLANT(TAIL_TORN, "tail-torn", "G3", "a tail that breaks off takes the page with it in which it begins")            \
    PLANT(TAIL_LATE, "tail-late", "G3", "a tail that comes after the promotion is still written")                      \
    PLANT(TAIL_FOREIGN, "tail-foreign", "G3", "WAL of another timeline passes for a tail")                             \
    PLANT(TORN_COUNTS, "torn-record-counts", "G3 LIVE",                                                                \
          "a standby reports what it has received, on the timeline it asks for")                                       \
    PLANT(UNVERIFIED, "promotion-unverified", "G3 G5", "a promotion does not wait for the elected position")           \
    PLANT(NO_HIGH_WATER, "no-high-water", "G3 G7", "a node forgets how far it had flushed its WAL")                    \
    PLANT(LENGTH_ONLY, "length-only", "G3 G7", "WAL of the same timeline and length passes for the same WAL")          \
    PLANT(NO_CHECKPOINT, "no-checkpoint", "G3",                                                                        \
          "a new primary claims a checkpoint that it lacks, a rewind that finds nothing counts (R6)")                  \
    PLANT(FORMER_PASSES, "former-passes", "G3", "who was left behind streams on as if it were its successor (R7)")     \
    PLANT(OTHER_PASSES, "other-system-passes", "G7", "another system's data passes for the cluster's own")             \
    PLANT(ANY_VOLUME, "any-volume-passes", "G3 G7", "any directory at a tablespace's path passes for its volume")      \
    PLANT(LOSS_FORGOTTEN, "volume-loss-forgotten", "G7",                                                               \
          "a server that ran without a volume starts when that is back")                                               \
    PLANT(BACKUP_PASSES, "backup-keeps-identity", "G7", "a restored backup keeps the identity of its original")        \
    PLANT(FAST_GIVE_UP, "fast-give-up", "READ", "a primary that gives up makes a fast shutdown (R47)")                 \
    PLANT(PROXY_TAKES_ANY, "proxy-takes-any", "PROXY", "a proxy believes the last daemon that has spoken")             \
    PLANT(EARLY_ACK, "early-ack", "G3", "PostgreSQL acknowledges without waiting")                                     \
    PLANT(FALSE_ALARM, "false-alarm", "ALARM", "a node takes all its WAL beyond a fork for confirmed")                 \
    PLANT(WINNER_FORGETS, "winner-forgets", "G3", "the only standby loses confirmed WAL and its high-water mark")      \
    PLANT(LAST_COPY, "last-copy-rewound", "ALARM", "winner-forgets, and a reboot loses the confirmed position")        \
    PLANT(FRAGILE_RESTARTS, "fragile-restarts", "LAST",                                                                \
          "a standby with overwritten WAL passes for one that can restart")                                            \
    PLANT(DAMAGE_UNSEEN, "damage-unseen", "LAST", "a primary that could not recover passes for a sound source")        \
    PLANT(UNCOMPARED, "tables-uncompared", "SOUND", "data is given up unless somebody has noticed damage")             \
    PLANT(FORCE_CONFIRMS, "force-confirms", "SOUND", "--force passes for the code of a loss")                          \
    PLANT(SHORT_MEMORY, "short-memory", "G4", "voters forget how far the primary had come")                            \
    PLANT(RETURNS_UNSEEN, "returns-unseen", "G4", "a node that was left behind shows no WAL of its own")               \
    PLANT(MUTE_SWITCHOVER, "mute-switchover", "G5", "nothing ends a switchover")                                       \
    PLANT(START_UNFINISHED, "start-unfinished", "G7", "an unfinished data directory passes for a whole one")           \
    PLANT(NO_SIGNAL, "no-standby-signal", "G1", "nothing makes a standby of a primary that somebody else starts")      \
    PLANT(MARK_RUNS_AHEAD, "mark-runs-ahead", "G8", "a segment that waits for the archiver passes for archived")       \
    PLANT(GAP_NOT_KEPT, "gap-not-kept", "G8", "a standby removes WAL that neither the archive nor the primary has")    \
    PLANT(REFUSED_IS_THERE, "refused-is-there", "G8", "a file that the archive refuses passes for archived")           \
    PLANT(CLONE_IS_BACKUP, "clone-is-backup", "G8", "the warning of a gap or a refused file ends without a backup")    \
    PLANT(COPY_RUNS_AHEAD, "copy-runs-ahead", "G8", "the copy of a program's slot follows the standby's replay")       \
    PLANT(NO_BRIDGE, "no-bridge", "G8", "a skipped number gets no timeline of zero length")                            \
    PLANT(NO_ROOM_MADE, "no-room-made", "ROOM", "nobody removes WAL from a full disk")                                 \
    PLANT(CONTROL_STAYS, "control-stays", "GEN", "the old data keeps its control file after an upgrade")               \
    PLANT(NO_UNDO, "no-undo", "GEN", "an upgrade that is called off does not give the old data back")                  \
    PLANT(LAGGING_BUILDS, "lagging-builds", "SEAL", "a standby builds before it has replayed up to the seal")          \
    PLANT(BUILT_UNSEEN, "built-unseen", "COPIES", "a node counts as built before it has its candidate")                \
    PLANT(BUILT_UNSYNCED, "built-unsynced", "COPIES", "a node counts as built before its candidate is synced")         \
    PLANT(WAL_NOT_CUT, "wal-not-cut", "BACK", "a restored copy keeps its WAL beyond the target")                       \
    PLANT(OLD_DATA_STAYS, "old-data-stays", "BACK", "the data from before a restore passes for a candidate")           \
    PLANT(EARLY_FINISH, "early-finish", "BACK", "the old data is removed without the operator's word")                 \
    PLANT(MAKER_AWAITED, "maker-awaited", "LIVE", "nothing calls an upgrade off whose maker is lost")                  \
    PLANT(HOLD_UNNAMED, "hold-unnamed", "ADVICE", "status does not name the option by which a held change goes on")    \
    PLANT(WITNESS_TRUSTED, "witness-trusted", "TRUST", "JOIN does not record that a witness is untrusted")             \
    PLANT(SNAPSHOT_TELLS, "snapshot-tells", "TRUST", "an untrusted witness gets a snapshot with its secrets")          \
    PLANT(FOLLOWER_WRITES, "follower-writes", "G11", "a node of a standby cluster is started as a primary")            \
    PLANT(PROMOTED_UNSEEN, "promoted-unseen", "G11", "a follower that was promoted by hand passes for a standby")      \
    PLANT(SOURCE_UNCOMPARED, "source-uncompared", "G11", "a source with the right history passes for the same WAL")    \
    PLANT(RESTORE_PASSES, "restore-passes", "G11", "a restore of the source passes for a failover")                    \
    PLANT(FOLLOWERS_LEVEL, "followers-level", "G11", "a promotion takes one node's WAL for that of all")               \
    PLANT(SLOTS_UNAWAITED, "slots-unawaited", "G12", "the consumers of failover slots wait for no standby")            \
    PLANT(AHEAD_UNNAMED, "ahead-unnamed", "G12", "a new primary marks no consumer as ahead")                           \
    PLANT(LOST_UNNAMED, "lost-unnamed", "G12", "a slot that a new primary lacks passes for a dropped one")             \
    PLANT(ORDER_UNTOLD, "order-untold", "UNFIT", "a node does not report that it sorts differently")                   \
    PLANT(LACK_UNTOLD, "lack-untold", "UNFIT", "a node does not report that it lacks a database")                      \
    PLANT(MUTE_FENCE, "mute-fence", "LIVE", "nobody is ever fenced")                                                   \
    PLANT(ENDLESS_REWIND, "endless-rewind", "LIVE", "a rewind fails each time, and is tried for ever")                 \
    PLANT(VAIN_CLAIM, "vain-claim", "CLAIM", "one more failure passes for survivable, whatever has happened")          \
    PLANT(NO_CLAIM, "no-claim", "CLAIM", "one more failure never passes for survivable")                               \
    PLANT(NO_WAY_OUT, "no-way-out", "OUTAGE", "status reports no command while a failover is left to the operator")    \
    PLANT(NO_WAIT_ROW, "no-wait-row", "WAIT", "status never says what an outage waits for")                            \
    PLANT(ENDLESS_WAIT, "endless-wait", "WAIT", "status shows a wait of one second for a whole outage")                \
    PLANT(VAIN_PROMISE, "vain-promise", "TRUTH", "status always says that the cluster accepts writes")                 \
    PLANT(SYMPTOM_RESTARTS, "symptom-restarts", "REMEDY", "any broken stream passes for a fault of the standby")       \
    PLANT(ANY_HOST, "any-host", "REMEDY", "status prints each command for the host on which it is asked")              \
    PLANT(NO_OFFER, "no-offer", "REMEDY", "status withholds each command")                                             \
    PLANT(LOSS_UNSEEN, "loss-unseen", "CAUSE REMEDY", "nobody compares the links")                                     \
    PLANT(ONE_LINK_BLAMES, "one-link-blames", "CAUSE", "a single lossy link names its ends as the cause")              \
    PLANT(STATE_DIFFERS, "state-differs", "STATE", "one node applies an entry in its own way")                         \
    PLANT(NOT_OFF, "host-is-not-off", "G1", "an operator says of a host that runs that it is off (R17)")               \
    PLANT(NO_FLOOR, "word-keeps-nothing", "G3", "a word does not say what is kept")                                    \
    PLANT(WIDE_WORD, "word-too-wide", "G3", "who writes one member off gives all up (R30)")                            \
    PLANT(HASTY_FORMAT, "hasty-format", "FORMAT", "an older program passes for one that has the newest format")        \
    PLANT(LASTING_ADVICE, "lasting-advice", "G1 G2 G3", "status advises start_alone = yes, and then is silent (R51)")  \
    PLANT(UNKNOWN_ADVICE, "unknown-advice", "ADVICE", "status reports a command that rmctl does not have")             \
    PLANT(ROLL_UNSEEN, "restart-unseen", "ROLL", "status does not show that a restarted standby is attached")          \
    PLANT(NO_SIGNS, "no-signs", "CALM", "voters forget that the primary has renewed its lease")                        \
    PLANT(RESTLESS_TIMER, "restless-timer", "CIRCLE", "a daemon's timer fires at once, again and again")               \
    PLANT(DOUBLE_VOTE, "double-vote", "RAFT", "a Raft server votes twice in a term")

enum plant {
    PLANT_NONE,
#define PLANT(name, text, finders, what) PLANT_##name,
    PLANTS
#undef PLANT
        PLANT_COUNT
};

struct host;
struct named_profile;
struct pg_action;
struct pg_status;
struct world;

/* By name; PLANT_NONE when there is no such plant. */
enum plant plant_by_name(const char *name);
const char *plant_name(enum plant plant);
const char *plant_finders(enum plant plant);
/* Returns whether this checker is among its finders. */
bool plant_is_found_by(enum plant plant, const char *checker);
/* The profile in which it is searched for: "all", or one that has the faults that show it often. */
const struct named_profile *plant_profile(enum plant plant);
/* G1, G2 or G3 finds it while there are faults, so the rest of a run is not played. */
bool plant_shows_in_faults(enum plant plant);
/* Where it makes an election lose commits, the second line of defence has to notice that (alarm.h). */
bool plant_is_caught(enum plant plant);

void plant_before_crank(struct host *host);
/* Chooses the bug that the rules of the next turn have. */
void plant_in_rules(enum plant plant);
void plant_message(struct host *host, uint64_t from_raft_id, const struct message *message);
void plant_action(struct host *host, struct pg_action *action);
void plant_look(struct host *host, struct pg_status *seen);
/* An operator's override about data, just before it is submitted. */
void plant_word(const struct world *world, enum command_kind *kind, struct command_override *override);
/* A command that status names, as the operator reads it; NULL: it is not there. */
const char *plant_advice(const struct world *world, const char *text);
/* This proposal is lost, or another one has taken its place. */
bool plant_drops(struct host *host, const uint8_t *bytes, size_t length, uint64_t ticket);

#endif
