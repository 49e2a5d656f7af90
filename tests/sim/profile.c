/* profile.c - the named profiles. See profile.h. */
#include "core/settings/settings.h"
#include "world.h"

#define EVERY_FAMILY UINT32_MAX
#define BASIC (FAMILY_OVERRIDES | FAMILY_PAUSES | FAMILY_KEEPER_LOST | FAMILY_REMOVALS)
#define WITH_UNTRUSTED (EVERY_FAMILY & ~(uint32_t)FAMILY_VERSIONS)
#define FAULT(name) (1U << FAULT_##name)

#define SOURCE_FAULTS (~(FAULT(WIPE) | FAULT(OTHER_SYSTEM) | FAULT(PAUSE)))
#define ARCHIVE_FAULTS                                                                                                 \
    (FAULT(ISOLATE) | FAULT(CUT_WAL) | FAULT(DAEMON_CRASH) | FAULT(DAEMON_PAUSE) | FAULT(FREEZE) | FAULT(POWER) |      \
     FAULT(ALL_POWER) | FAULT(POSTGRES) | FAULT(SLOW_WAL) | FAULT(ACTIONS) | FAULT(SWITCHOVER) | FAULT(WIPE))

static const struct named_profile profiles[] = {
    { "all", "the seed draws from every family of faults and every shape", .may = EVERY_FAMILY },
    { "basic", "equal members at one site; single faults, overrides and removals", .may = BASIC },
    { "replication", "basic, with nosync, delayed, cascaded and barred members", .always = FAMILY_REPLICATION,
      .may = BASIC },
    { "emergencies", "replication at several sites; a majority is lost, or nodes are promoted apart",
      .always = FAMILY_REPLICATION | FAMILY_SITES, .may = BASIC | FAMILY_MAJORITY | FAMILY_MISUSE },
    { "takeovers", "emergencies; members that answer stay, and one command takes the others back",
      .always = FAMILY_TAKEOVER | FAMILY_MAJORITY | FAMILY_SITES, .may = BASIC | FAMILY_REPLICATION | FAMILY_MISUSE },
    { "operators", "emergencies, with upgrades, planned work and the advice of status",
      .always = FAMILY_REPLICATION | FAMILY_SITES,
      .may = EVERY_FAMILY &
             ~(uint32_t)(FAMILY_LONG_DELAYS | FAMILY_MODULE | FAMILY_COPIES | FAMILY_REINITS | FAMILY_CHANGES) },
    { "long-delays", "all, with standbys that are over a minute behind",
      .always = FAMILY_REPLICATION | FAMILY_LONG_DELAYS, .may = EVERY_FAMILY, .hosts = 5, .data = 4 },
    { "upgrades", "all, with hosts of two releases", .always = FAMILY_VERSIONS, .may = EVERY_FAMILY },
    { "absences", "daemons are stopped in good order, or wait for their disk", .always = FAMILY_ABSENCES },
    { "thaws", "hosts freeze or are cut off, and most servers have the fence module", .always = FAMILY_MODULE,
      .faults = FAULT(FREEZE) | FAULT(ISOLATE), .every_ms = 2000, .hosts = 3 },
    { "volumes", "a tablespace is late, vanishes or is replaced, and a node's own backup is restored",
      .always = FAMILY_VOLUMES, .faults = FAULT(SWITCHOVER) | FAULT(POWER) | FAULT(POSTGRES) | FAULT(DAEMON_CRASH),
      .every_ms = 8000, .settings = "durability=quorum" },
    { "switchovers", "nothing but switchovers", .faults = FAULT(SWITCHOVER), .every_ms = 3000 },
    { "rolling", "nothing but restart --all", .always = FAMILY_PLANNED | FAMILY_QUIET },
    { "pair", "two nodes, and an operator who follows the advice of status", .always = FAMILY_ADVICE,
      .faults = FAULT(POWER), .every_ms = 10000, .hosts = 2, .data = 2 },
    { "async", "an asynchronous standby falls behind, and the primary is lost", .always = FAMILY_OVERRIDES,
      .faults = FAULT(CUT_WAL), .every_ms = 3000, .hosts = 3, .data = 2,
      .settings = "durability=async maximum_lag_on_failover=2kB" },
    { "overrides", "several holders of the last commits are lost, and an operator gives data up",
      .always = FAMILY_OVERRIDES, .faults = FAULT(CUT_WAL), .every_ms = 3000, .hosts = 7, .data = 4,
      .settings = "durability=strict synchronous_count=1 voters_max=7" },
    { "keepers", "overrides, and the node whose data is kept is lost at once",
      .always = FAMILY_OVERRIDES | FAMILY_KEEPER_LOST, .faults = FAULT(CUT_WAL), .every_ms = 10000, .hosts = 7,
      .data = 5, .settings = "durability=strict synchronous_count=1 voters_max=7" },
    { "pauses", "the primary is lost while failover is paused", .always = FAMILY_OVERRIDES | FAMILY_PAUSES,
      .faults = FAULT(CUT_WAL), .every_ms = 10000, .hosts = 3 },
    { "forks", "a primary is cut off, and returns with WAL of its own as the only standby", .faults = FAULT(ISOLATE),
      .every_ms = 4000, .hosts = 3, .data = 2, .settings = "durability=strict" },
    { "tails", "PostgreSQL crashes with WAL that the standbys lack, and its host lives",
      .faults =
          FAULT(POSTGRES) | FAULT(ORPHANS) | FAULT(SLOW_WAL) | FAULT(ACTIONS) | FAULT(DAEMON_CRASH) | FAULT(ISOLATE),
      .every_ms = 1500, .hosts = 3, .data = 3 },
    { "torn", "primaries die within long records, one after the other", .always = FAMILY_TORN,
      .faults = FAULT(POSTGRES) | FAULT(CUT_WAL) | FAULT(DAEMON_PAUSE) | FAULT(SWITCHOVER), .every_ms = 2000,
      .hosts = 5, .data = 3 },
    { "damage", "one node at a time loses WAL, before a failover, a switchover or a reboot", .always = FAMILY_DAMAGE,
      .faults = FAULT(POSTGRES) | FAULT(SWITCHOVER), .every_ms = 4000 },
    { "rewrites", "one node at a time boots with other WAL of the same timeline, which is at least as long",
      .always = FAMILY_DAMAGE | FAMILY_REWRITES, .faults = FAULT(POSTGRES) | FAULT(SWITCHOVER), .every_ms = 4000,
      .settings = "durability=strict" },
    { "last-copies", "a standby has the last copy of some WAL, and is due for a restart or a clone",
      .has_last_copies = true, .faults = FAULT(DAEMON_CRASH) | FAULT(SWITCHOVER), .every_ms = 8000, .hosts = 3,
      .data = 3, .settings = "durability=quorum synchronous_count=1" },
    { "tables", "a table is damaged unnoticed before failovers, rebuilds and cleanups", .has_tables = true,
      .faults = FAULT(ISOLATE) | FAULT(DAEMON_CRASH), .every_ms = 5000, .hosts = 3, .data = 2,
      .settings = "durability=quorum" },
    { "unfit", "standbys get another C library, or lose a database", .has_unfit = true,
      .faults =
          FAULT(ISOLATE) | FAULT(DAEMON_CRASH) | FAULT(POWER) | FAULT(POSTGRES) | FAULT(SLOW_WAL) | FAULT(SWITCHOVER),
      .every_ms = 4000 },
    { "elections", "Raft leaders are cut off in a bad network", .faults = FAULT(ISOLATE) | FAULT(BAD_NET),
      .every_ms = 1000, .hosts = 5, .data = 2 },
    { "last-wal", "in a bad network, a primary without a daemon writes until its guard stops it",
      .faults = FAULT(DAEMON_PAUSE) | FAULT(BAD_NET), .every_ms = 1500, .hosts = 3, .data = 3,
      .settings = "fence_wait=lease durability=strict synchronous_count=1 lease_ttl=4s failure_timeout=2s" },
    { "no-wait", "failovers with fence_wait = none, while the old primary still writes",
      .faults = FAULT(DAEMON_PAUSE) | FAULT(CUT_WAL), .every_ms = 1500, .hosts = 3, .data = 3,
      .settings = "fence_wait=none durability=quorum synchronous_count=1 lease_ttl=4s failure_timeout=500ms" },
    { "meddling", "somebody kills, starts and promotes servers, often while their daemons are away",
      .faults = FAULT(POSTGRES) | FAULT(AUTOSTART) | FAULT(BY_HAND) | FAULT(DAEMON_PAUSE), .every_ms = 300, .hosts = 3,
      .data = 3 },
    { "twins", "a promotion by hand and an election give out the same timeline", .always = FAMILY_TWINS,
      .faults = FAULT(LEADER), .every_ms = 5000, .hosts = 3, .data = 3 },
    { "autostarts", "servers crash, and another program starts them",
      .faults = FAULT(POSTGRES) | FAULT(AUTOSTART) | FAULT(DAEMON_CRASH), .every_ms = 150, .hosts = 3, .data = 3 },
    { "replacements", "hosts are replaced, and other systems' data appears",
      .faults = FAULT(WIPE) | FAULT(OTHER_SYSTEM), .every_ms = 3000 },
    { "reinits", "replication, and an operator who has standbys cloned anew", .always = FAMILY_REINITS,
      .may = BASIC | FAMILY_REPLICATION | FAMILY_SITES | FAMILY_LONG_DELAYS },
    { "changes", "all, with an operator who upgrades PostgreSQL and restores", .always = FAMILY_CHANGES,
      .may = EVERY_FAMILY & ~(uint32_t)(FAMILY_MISUSE | FAMILY_VERSIONS) },
    { "plain-changes", "upgrades and restores; processes and hosts fail, and replay stops", .always = FAMILY_CHANGES,
      .may = FAMILY_REPLICATION,
      .faults = FAULT(DAEMON_CRASH) | FAULT(POWER) | FAULT(POSTGRES) | FAULT(AUTOSTART) | FAULT(REPLAY),
      .every_ms = 2000 },
    { "majors", "upgrades of PostgreSQL, while replay stops, tasks fail and other programs start servers",
      .always = FAMILY_CHANGES | FAMILY_MAJORS, .faults = FAULT(REPLAY) | FAULT(ACTIONS) | FAULT(AUTOSTART),
      .every_ms = 3000, .hosts = 3, .data = 3 },
    { "slots", "failover slots and their consumers, while primaries are lost, cut off and switched",
      .may = BASIC | FAMILY_REPLICATION | FAMILY_MODULE, .has_slots = true,
      .faults = FAULT(SWITCHOVER) | FAULT(POWER) | FAULT(POSTGRES) | FAULT(ISOLATE) | FAULT(CUT_WAL),
      .every_ms = 4000 },
    { "slots-any", "all, with failover slots in each run", .may = EVERY_FAMILY, .has_slots = true },
    { "untrusted", "two nodes and an untrusted witness, which is hostile in half of the runs",
      .always = FAMILY_UNTRUSTED, .may = WITH_UNTRUSTED, .hosts = 3, .data = 2 },
    { "untrusted-any", "the same with any number of both", .always = FAMILY_UNTRUSTED, .may = WITH_UNTRUSTED },
    { "lasting", "the default timeouts, and one fault that is never repaired", .always = FAMILY_LASTING },
    { "lasting-untrusted", "the same on two nodes and an untrusted witness",
      .always = FAMILY_LASTING | FAMILY_UNTRUSTED, .hosts = 3, .data = 2 },
    { "one-sided", "one lasting fault that only some members see: lost packets, or a link that works in one direction",
      .always = FAMILY_LASTING, .is_one_sided = true },
    { "one-sided-untrusted", "the same on two nodes and an untrusted witness",
      .always = FAMILY_LASTING | FAMILY_UNTRUSTED, .is_one_sided = true, .hosts = 3, .data = 2 },
    { "source", "a standby cluster follows a source that fails and is restored; it is promoted and demoted",
      .always = FAMILY_SOURCE, .may = FAMILY_MODULE, .faults = SOURCE_FAULTS, .every_ms = 3000, .hosts = 3 },
    { "source-wide", "the same on five hosts, with delayed, cascaded and barred members", .always = FAMILY_SOURCE,
      .may = FAMILY_MODULE | FAMILY_REPLICATION, .faults = SOURCE_FAULTS, .every_ms = 2000, .hosts = 5 },
    { "archives", "primaries change while WAL is archived and streamed, and both archives are restored",
      .always = FAMILY_ARCHIVES, .may = FAMILY_VERSIONS | FAMILY_COPIES, .faults = ARCHIVE_FAULTS, .every_ms = 3000 },
    { "bridges", "archives, and failovers that skip the timeline numbers of restored copies", .always = FAMILY_ARCHIVES,
      .may = FAMILY_COPIES, .faults = FAULT(ISOLATE), .every_ms = 6000, .hosts = 3, .data = 2 },
    { "full-disks", "archives, on disks that WAL and other files fill", .always = FAMILY_ARCHIVES | FAMILY_SMALL_DISKS,
      .faults = ARCHIVE_FAULTS, .every_ms = 3000 },
};

const struct named_profile *profile_by_name(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(profiles); i++)
        if (strcmp(profiles[i].name, name) == 0)
            return &profiles[i];
    return NULL;
}

void profile_print_names(FILE *to)
{
    for (size_t i = 0; i < ARRAY_LEN(profiles); i++)
        (void)fprintf(to, "  %-19s %s\n", profiles[i].name, profiles[i].what);
}

bool profile_has(const struct world *world, enum family family, bool drawn)
{
    return !world->story && ((world->named->always & family) || (drawn && (world->named->may & family)));
}

bool profile_permille(const struct world *world, enum family family, uint32_t permille)
{
    struct rand rand;

    rand_seed(&rand, world->seed * 0x9e3779b97f4a7c15U + ((uint64_t)family << 32));
    return rand_below(&rand, 1000) < permille;
}

void profile_fix_settings(const struct named_profile *named, struct policy *policy)
{
    char list[TEXT_SIZE];
    char *rest = named->settings ? list : NULL;

    (void)text_copy(list, sizeof list, named->settings ? named->settings : "");
    for (char *value; (value = strsep(&rest, " ")) != NULL;) {
        struct err err = { 0 };
        const char *name = strsep(&value, "=");
        if (settings_policy_set(policy, name, value ? value : "", &err) < 0) {
            printf("sim: profile %s: %s\n", named->name, err.text);
            assert(false);
        }
    }
}
