/* instance.c - see instance.h. */
#include "core/server/instance.h"

const char *act_name(enum act_kind kind)
{
    static const char *const names[] = {
        [ACT_NONE] = "none",
        [ACT_ADOPT] = "adopt",
        [ACT_START_STANDBY] = "start as standby",
        [ACT_START_PRIMARY] = "start in place",
        [ACT_STOP] = "stop",
        [ACT_KILL] = "stop at once",
        [ACT_CONFIGURE] = "configure",
        [ACT_DETACH] = "detach",
        [ACT_PROMOTE] = "promote",
        [ACT_REWIND] = "rewind",
        [ACT_CLONE] = "clone",
        [ACT_SLOTS] = "slots",
        [ACT_CHECKPOINT] = "checkpoint",
        [ACT_RECEIVE] = "receive WAL",
        [ACT_CHECK_CLONE] = "check for a clone",
        [ACT_REMOVE_OLD] = "remove old data",
        [ACT_TAKE_BACK] = "take old data back",
    };

    assert((size_t)kind < ARRAY_LEN(names));
    return names[kind];
}

const char *pg_state_name(enum pg_state state)
{
    static const char *const names[] = {
        [PG_UNKNOWN] = "unknown",   [PG_ABSENT] = "absent",   [PG_STOPPED] = "stopped", [PG_ORPHANS] = "orphans",
        [PG_STARTING] = "starting", [PG_STANDBY] = "standby", [PG_PRIMARY] = "primary",
    };

    assert((size_t)state < ARRAY_LEN(names));
    return names[state];
}

bool pg_waits_for_restart(const struct pg_status *pg)
{
    if (pg->pending_parameters[0])
        return true;
    return pg->pending_restart[0] && (strcmp(pg->pending_restart, "wal_log_hints") != 0 || !pg->can_rewind);
}
