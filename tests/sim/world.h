/*
 * world.h - everything around the managers under test: hosts with clocks, processes and power, the network between
 * them, and chance. Virtual time, one seed, one run.
 */
#ifndef RAFTMGR_SIM_WORLD_H
#define RAFTMGR_SIM_WORLD_H

#include "absence.h"
#include "act.h"
#include "advice.h"
#include "agenda.h"
#include "anew.h"
#include "archives.h"
#include "changes.h"
#include "check.h"
#include "consumers.h"
#include "fault.h"
#include "group.h"
#include "host.h"
#include "last_copies.h"
#include "lasting.h"
#include "member/private.h"
#include "misuse.h"
#include "net.h"
#include "override.h"
#include "planned.h"
#include "plant.h"
#include "profile.h"
#include "proxy.h"
#include "reader.h"
#include "rejoin.h"
#include "server.h"
#include "source.h"
#include "stream.h"
#include "tables.h"
#include "takeover.h"
#include "unfit.h"
#include "unit/seeded.h"
#include "untrusted.h"
#include "versions.h"
#include "volumes.h"

#define SLOTS_MAX 4096
#define ENTRIES_MAX 32768
#define SERVERS_MAX 4096
#define STORE_BYTES (8u << 20)

#define MS INT64_C(1000)
#define SEC INT64_C(1000000)

struct guard_fake {
    bool alive, told_alive, standby_wanted, stopping;
    enum guard_wish mode;
    int64_t kill_at_us;  /* as ordered, host's clock */
    int64_t deadline_us; /* INT64_MAX: nothing to stop */
    int64_t fast_us;     /* a fast shutdown begins so long before the deadline; 0: none */
    int64_t late_us;     /* after a thaw it does not run before this true time */
    uint32_t life;
};

#define ROUNDS_KEPT 16u

/* The position that a lease renewal reported, found by the lease's end that follows from the renewal. */
struct told_round {
    int64_t end_us;
    uint64_t lsn;
};

struct host {
    struct world *world;
    uint32_t index;
    int32_t node_id;
    uint32_t member; /* index of the host whose name its server uses: its own, except for a former server */
    bool data;
    char name[NAME_SIZE], conninfo[NAME_SIZE];
    int64_t offset_us, wall_offset_us;
    int64_t rate_ppm;
    bool up, daemon_up, joined;
    bool held;            /* an operator keeps it off */
    uint32_t epoch;       /* of the cluster to which its daemon belongs */
    bool alone;           /* that epoch has just begun, and its log is not its own yet */
    struct stays stays;   /* the members that have answered then */
    bool spared;          /* it was removed as such a member */
    uint32_t left_behind; /* hosts that were members with it in other epochs */
    struct wal kept;      /* WAL that it had when it went on alone: all that it lacks is given up */
    bool undoes_restore;  /* `rmctl standby promote` has said so then */
    uint32_t boot, life;
    uint32_t latched_boot; /* the newest boot in which the daemon let the server be started */
    int64_t frozen_until_us, paused_until_us, slow_disk_until_us;
    uint32_t round_count; /* of its lease renewals, the newest of which are kept */
    struct told_round rounds[ROUNDS_KEPT];
    int64_t asked_us;              /* for admission */
    uint64_t wiped_raft_id;        /* of the member that it was before it was wiped, or removed */
    bool removed;                  /* its daemon knows that it was removed, and takes no part in Raft */
    int64_t returns_us;            /* when a removed member joins again, or a host that is held off comes back */
    uint64_t start_no;             /* on disk */
    struct directory_id directory; /* on disk, as the daemon saved it */
    struct trail_mark trail;       /* likewise */
    struct high_water high_water;
    int64_t timer_at_us; /* true time of the timer under way; 0: none */
    int64_t wake_at_us;  /* when the manager wants to be cranked */
    bool cranking;
    struct absence absence;
    struct lasting lasting;
    int64_t stranded_us;       /* since when it needs a clone that `rejoin` does not allow; 0: it does not */
    struct token copied_under; /* its data was rewound or cloned then, and no look has found it streaming since */
    bool cloning;              /* `rmctl standby clone` runs here. The daemon's own clone stands for it */
    bool refuses_stop;         /* a story: the command pre_demote fails */
    bool looking, look_again;
    struct pg_status seen;
    struct raft_node raft;
    struct guard_fake guard;
    struct act_fake act;
    struct worker worker;
    struct volume_fake volume;
    struct server server;
    struct server aside; /* contents of its unmounted file system; present: it is unmounted */
    struct directory_id aside_directory;
    bool pause_noted;      /* in /run */
    struct cluster logged; /* what its log said when the daemon started */
    struct manager manager;
};

struct world {
    uint64_t seed;
    struct rand rand, replication_rand, sites_rand;
    int64_t now_us, end_us, heal_us, faults_from_us, no_candidate_us;
    uint32_t same_time; /* moments since time last passed */
    uint32_t acting;    /* the host of the present moment */
    bool healed, complete, trace;
    enum plant plant;
    const struct profile *story; /* a story's profile: nothing is left to chance; NULL: the seed decides everything */
    const struct named_profile *named; /* what the seed draws from */
    enum edition edition;
    struct profile profile;
    struct host hosts[HOSTS_MAX];
    struct host *former; /* its server was left behind when its host was replaced, and still streams; NULL: none */
    int64_t cut_until_us[HOSTS_MAX][HOSTS_MAX][TRAFFIC_COUNT];
    int64_t bad_net_until_us, failing_until_us;
    uint32_t loss_permille, twice_permille;
    int64_t delay_us;
    uint64_t connections, serials;
    uint32_t branch_count;
    struct branch branches[BRANCHES_MAX];
    uint32_t entry_count, servers_count, store_used;
    struct entry entries[ENTRIES_MAX];
    struct servers servers[SERVERS_MAX];
    struct check check;
    struct override_said overrides;
    struct anew anew;
    struct misuse misuse;
    struct planned planned;
    struct reader advice;
    struct versions versions;
    struct archives archives;
    struct changes changes;
    struct tearing tearing;
    struct damage damage;
    struct source_fake source;
    struct consumers consumers;
    struct last_copies last_copies;
    struct tables tables;
    struct unfit unfit;
    struct proxy_listener proxy;
    uint32_t free_count;
    uint16_t free_slots[SLOTS_MAX];
    struct slot slots[SLOTS_MAX];
    struct agenda agenda;
    uint8_t store[STORE_BYTES];
};

/* world.c. Runs one seed; world->check says what was found. */
void world_run(struct world *world, uint64_t seed, int64_t seconds);
/* Prepares a run, which world_next() plays moment by moment. */
void world_begin(struct world *world, uint64_t seed, int64_t seconds);
/* Lets the next moment happen. False: it is later than until_us, or a checker has failed. */
bool world_next(struct world *world, int64_t until_us);
/* Schedules a moment for a host. `life` is 0 unless the moment belongs to one start of the daemon or to one boot. */
void world_put(struct host *host, enum moment_kind kind, int64_t after_us, uint64_t a, uint64_t b);
/* Random, from and to included. In a story each host has its own steady pace, so that no two always act at once. */
int64_t world_chance(struct world *world, int64_t from, int64_t to);
bool world_permille(struct world *world, uint32_t permille);
void world_trace(const struct host *host, const char *format, ...) PRINTF_LIKE(2, 3);
int64_t clock_of(const struct host *host);                      /* its CLOCK_BOOTTIME now */
int64_t clock_until(const struct host *host, int64_t local_us); /* true time left until its clock shows this */
struct host *world_host(struct world *world, int32_t node_id);
/* The host with this raft id. Two new clusters may have given it out: then the one of the asking host's epoch. */
struct host *world_host_by_raft(const struct host *asking, uint64_t raft_id);
/* Returns whether the standby that an operator has chosen waits for the confirmation of a loss. */
bool world_awaits_nominee(const struct world *world);
bool host_frozen(const struct host *host);

/* picture.c */
void picture(const struct world *world);

#endif
