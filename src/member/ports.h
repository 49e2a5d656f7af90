/*
 * ports.h - all that the manager needs from its environment: real in the daemon, simulated in tests/sim. Calls return
 * at once. Their results are reported later through the functions of manager.h.
 */
#ifndef RAFTMGR_MEMBER_PORTS_H
#define RAFTMGR_MEMBER_PORTS_H

#include "core/leader/decide.h"
#include "core/node/decide.h"
#include "core/wal/wal_ports.h"
#include "core/words/event.h"

struct ports {
    void *ctx;
    /* To one member, best effort; never called with the own raft id. */
    void (*send)(void *ctx, uint64_t raft_id, const struct message *message);
    /* send() may hold a message back until the end of the turn. This sends it before slow work. May be NULL. */
    void (*send_held)(void *ctx);
    /* The packets of the messages to that member. May be NULL. */
    struct link_counts (*count_packets)(void *ctx, uint64_t raft_id);
    /* See traffic_count(). May be NULL. */
    uint64_t (*count_traffic)(void);
    /* Leader only: propose encoded bytes. manager_proposed() follows exactly once, never from inside. */
    void (*propose)(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket);
    /* Leader only: an empty entry, so that followers learn the commit index at once (R39). */
    void (*flush)(void *ctx);
    void (*transfer)(void *ctx, uint64_t raft_id);
    /*
     * Leader only: gives a server of the Raft group this role (NONE removes it). raft_status.changing is set until it
     * ends.
     */
    void (*raft_change)(void *ctx, uint64_t raft_id, const char *address, enum raft_role role);
    /* PostgreSQL: one action at a time; manager_acted() follows exactly once, never from inside. */
    void (*act)(void *ctx, const struct pg_action *action);
    void (*act_cancel)(void *ctx);
    /* Whether the running ACT_STOP has yet to tell the server to shut down. NULL: it does so at once. */
    bool (*prepares_stop)(void *ctx);
    /* The disk on which an action of this kind writes is frozen now. May be NULL. */
    bool (*act_would_wait)(void *ctx, enum act_kind kind);
    /*
     * Tries to connect to another node's server as a standby of it would; manager_tried_upstream() follows exactly
     * once, never from inside. NULL: nothing is tried.
     */
    void (*try_upstream)(void *ctx, const char *conninfo);
    /* Replaces any look that is running. manager_looked_at_source() follows once, never from inside. May be NULL. */
    void (*look_at_source)(void *ctx, const struct source_question *question);
    /*
     * Asks the primary's server for the first answer of a connection; manager_knocked() follows exactly once, never
     * from inside. May be NULL.
     */
    void (*knock)(void *ctx, const char *conninfo, int64_t timeout_us);
    /* Opens and closes a TCP connection to a server; manager_tried_port() follows in the same way. May be NULL. */
    void (*try_port)(void *ctx, const char *conninfo, int64_t timeout_us);
    /*
     * The worker: one task at a time; manager_worked() follows exactly once, never from inside. owns: no status is
     * queried until then. After a SWITCH to other data than it has started with, the daemon starts again instead.
     */
    void (*work)(void *ctx, const struct work_order *order, bool owns);
    void (*work_cancel)(void *ctx);
    /* The server's WAL receiver or startup process, if a signal has stopped it; else 0. May be NULL. */
    int32_t (*find_stopped_process)(void *ctx);
    /* Query PostgreSQL's status again soon; manager_pg_status() follows. */
    void (*query_status)(void *ctx);
    void (*guard)(void *ctx, enum guard_wish wish, int64_t kill_at_us, int64_t fast_us, int64_t grace_us,
                  struct token token);
    /* Leaves or removes a note that lasts until the host boots: unguarded_wants_note(). False: that has failed. */
    bool (*note_pause)(void *ctx, bool noted);
    /* The data directory's identity, durably; 0 removes it. Returns 0 or a negative error code. */
    int (*save_directory)(void *ctx, struct directory_id directory);
    /* This node's mark, durably. False: that has failed. */
    bool (*save_trail)(void *ctx, const struct trail_mark *mark);
    /* Begins to save the high-water mark, and does not wait for the disk. May be NULL. */
    void (*save_high_water)(void *ctx, const struct high_water *mark);
    /* Reads the record that contains the last byte before this position. May be NULL. */
    struct wal_lookup (*find_record)(void *ctx, struct wal_point end);
    /* Adds the signs of why its segment is missing, for the server that the mark names. It sets slotless only with
     * with_slots, because the slots' files are seldom in the kernel's cache. May be NULL. */
    void (*explain_missing)(void *ctx, int64_t server_us, bool with_slots, struct wal_lookup *found);
    /* Begins a task for the segment up to this position, in place of one that still runs. May be NULL. */
    void (*save_wal)(void *ctx, enum saving task, struct directory_id directory, struct wal_point end);
    /* Returns the result of that task, or NULL while it runs. */
    const struct err *(*saving_result)(void *ctx);
    /* 64 unpredictable bits, never 0. */
    uint64_t (*identity)(void *ctx);
    int64_t (*wall_us)(void *ctx);
    /* One event: a log line and hooks in the daemon, a trace in the simulator. text is logfmt pairs. */
    void (*event)(void *ctx, enum event event, const char *text);
    struct wal_ports wal;
};

#endif
