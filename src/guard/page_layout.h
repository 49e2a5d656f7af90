/*
 * page_layout.h - the bytes of the page that daemon and guard share. It needs only the compiler's own headers, so that
 * a program with other conventions, such as a module of PostgreSQL, can read the page.
 *
 * Programs of different releases meet on one page, because the guard outlives its daemon. So no field moves or changes
 * its meaning. A new field takes the first bytes of the spare room of its writer. These bytes are zero in a page of an
 * older program, so zero must mean "not known". An older program does not update the field either: a value that belongs
 * to an order must name the sequence number of that order. GUARD_PAGE_VERSION rises only if an older program would
 * misread the page. Such a program then refuses it.
 *
 * To read the order in force: read `sequence`, copy slots[sequence % 2], and begin again if `sequence` has changed.
 * Times are microseconds of CLOCK_BOOTTIME. Numbers have the byte order of the host.
 */
#ifndef RAFTMGR_GUARD_PAGE_LAYOUT_H
#define RAFTMGR_GUARD_PAGE_LAYOUT_H

#include <stddef.h>
#include <stdint.h>

#define GUARD_PAGE_MAGIC UINT64_C(0x7261756770676d72)
#define GUARD_PAGE_VERSION 2
#define GUARD_PAGE_BYTES 4096
#define GUARD_BOOT_ID_SIZE 40
#define GUARD_PATH_SIZE 1024

enum guard_mode {
    /* Nothing to stop. The last deadline stays until standby.signal is in the data directory. Order this only when no
     * process of the primary is left. */
    GUARD_STANDBY = 0,
    GUARD_PRIMARY = 1, /* the guard stops PostgreSQL from kill_at_us on, until a later deadline is ordered */
    GUARD_PAUSED = 2,  /* maintenance: the guard stops nothing */
    GUARD_QUIT = 3,    /* the guard ends itself */
};

enum guard_act {
    GUARD_ACT_NONE = 0,
    GUARD_ACT_FAST = 1,    /* sent SIGINT: PostgreSQL shuts down in order, and its standbys get everything */
    GUARD_ACT_QUIT = 2,    /* sent SIGQUIT: PostgreSQL ends at once */
    GUARD_ACT_KILL = 3,    /* killed PostgreSQL processes: SIGKILL */
    GUARD_ACT_STOPPED = 4, /* found no process left after a stop */
    GUARD_ACT_RELEASE = 5, /* a later deadline, standby or pause ended the stop */
};

/* An order of the daemon. */
struct guard_slot {
    _Atomic uint32_t mode; /* enum guard_mode */
    uint32_t padding;
    _Atomic int64_t kill_at_us;   /* GUARD_PRIMARY: the stop begins, kill_time_us before the end of the lease */
    _Atomic int64_t kill_time_us; /* how long the stop may take */
    _Atomic int64_t fast_time_us; /* a fast shutdown begins so long before kill_at_us; 0: none */
    _Atomic uint64_t token;       /* of the lease */
};

/* The fence module closes at kill_at_us of an order, and the guard begins its stop so much later. */
struct guard_grace {
    _Atomic uint64_t sequence; /* of the order. For any other one there is no grace */
    _Atomic int64_t grace_us;
};

/* Clients wait for the lease until so long after kill_at_us of an order. Then their sessions end. */
struct guard_patience {
    _Atomic uint64_t sequence; /* of the order. Under any other one they wait until the server is stopped */
    _Atomic int64_t patience_us;
};

struct guard_page {
    /* Written once, before the page is shared. The first two fields have this place in every version. */
    uint64_t magic;
    uint32_t version;
    uint32_t bytes;
    char boot_id[GUARD_BOOT_ID_SIZE]; /* the text of /proc/sys/kernel/random/boot_id, filled with zeros */
    char data_directory[GUARD_PATH_SIZE];
    uint8_t padding_1[8];

    /* Written by the daemon. */
    _Atomic uint64_t sequence;
    struct guard_slot slots[2];
    _Atomic int32_t daemon_pid;
    uint32_t padding_2;
    _Atomic uint64_t daemon_started; /* field 22 of /proc/PID/stat */
    _Atomic int64_t linger_us;       /* how long a guard with nothing to guard outlives its daemon */
    uint8_t padding_3[16];

    /* Written by the guard. struct guard_state in page.h explains the fields. */
    _Atomic int32_t pid;
    uint32_t padding_4;
    _Atomic uint64_t started;
    _Atomic uint64_t seen;
    _Atomic int64_t deadline_us;
    _Atomic int64_t wake_at_us;
    _Atomic uint64_t wakes;
    _Atomic uint64_t stops;
    _Atomic uint64_t kills;
    _Atomic uint32_t act; /* enum guard_act */
    uint32_t padding_5;
    _Atomic int64_t act_at_us;
    _Atomic int32_t left;
    _Atomic uint32_t stopping;
    _Atomic uint32_t memory_locked;
    _Atomic uint32_t real_time;
    _Atomic uint32_t own_group;
    _Atomic int32_t oom_score_adj;

    uint8_t spare_of_guard[728];
    struct guard_grace graces[2];       /* written by the daemon, beside the slot of the same index */
    struct guard_patience patiences[2]; /* likewise */
    uint8_t spare_of_daemon[960];
    uint8_t spare_of_server[1024];
};

#define GUARD_PAGE_AT(type, field, offset) _Static_assert(offsetof(struct type, field) == (offset), #field " has moved")
GUARD_PAGE_AT(guard_slot, mode, 0);
GUARD_PAGE_AT(guard_slot, kill_at_us, 8);
GUARD_PAGE_AT(guard_slot, kill_time_us, 16);
GUARD_PAGE_AT(guard_slot, fast_time_us, 24);
GUARD_PAGE_AT(guard_slot, token, 32);
GUARD_PAGE_AT(guard_page, magic, 0);
GUARD_PAGE_AT(guard_page, version, 8);
GUARD_PAGE_AT(guard_page, bytes, 12);
GUARD_PAGE_AT(guard_page, boot_id, 16);
GUARD_PAGE_AT(guard_page, data_directory, 56);
GUARD_PAGE_AT(guard_page, sequence, 1088);
GUARD_PAGE_AT(guard_page, slots[0], 1096);
GUARD_PAGE_AT(guard_page, slots[1], 1136);
GUARD_PAGE_AT(guard_page, daemon_pid, 1176);
GUARD_PAGE_AT(guard_page, daemon_started, 1184);
GUARD_PAGE_AT(guard_page, linger_us, 1192);
GUARD_PAGE_AT(guard_page, pid, 1216);
GUARD_PAGE_AT(guard_page, started, 1224);
GUARD_PAGE_AT(guard_page, seen, 1232);
GUARD_PAGE_AT(guard_page, deadline_us, 1240);
GUARD_PAGE_AT(guard_page, wake_at_us, 1248);
GUARD_PAGE_AT(guard_page, wakes, 1256);
GUARD_PAGE_AT(guard_page, stops, 1264);
GUARD_PAGE_AT(guard_page, kills, 1272);
GUARD_PAGE_AT(guard_page, act, 1280);
GUARD_PAGE_AT(guard_page, act_at_us, 1288);
GUARD_PAGE_AT(guard_page, left, 1296);
GUARD_PAGE_AT(guard_page, stopping, 1300);
GUARD_PAGE_AT(guard_page, memory_locked, 1304);
GUARD_PAGE_AT(guard_page, real_time, 1308);
GUARD_PAGE_AT(guard_page, own_group, 1312);
GUARD_PAGE_AT(guard_page, oom_score_adj, 1316);
GUARD_PAGE_AT(guard_page, graces[0], 2048);
GUARD_PAGE_AT(guard_page, graces[1], 2064);
GUARD_PAGE_AT(guard_page, patiences[0], 2080);
GUARD_PAGE_AT(guard_page, patiences[1], 2096);
GUARD_PAGE_AT(guard_page, spare_of_daemon, 2112);
GUARD_PAGE_AT(guard_page, spare_of_server, 3072);
#undef GUARD_PAGE_AT
_Static_assert(sizeof(struct guard_page) == GUARD_PAGE_BYTES, "the struct is the whole page");

#endif
