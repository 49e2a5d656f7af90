/* wait.h - the table of waits (wait.def): how long each state may last, what follows, and which command ends it. */
#ifndef RAFTMGR_CORE_WORDS_WAIT_H
#define RAFTMGR_CORE_WORDS_WAIT_H

#include "core/settings/policy.h"
#include "core/words/why.h"

enum wait_kind {
    WAIT_NONE,
#define WAIT(kind, name, base, extra_s, way, text, then) WAIT_##kind,
#include "core/words/wait.def"
    WAIT_COUNT
};

/* What the limit of a wait depends on. */
enum wait_base {
    WAIT_BY_FIXED,
    WAIT_BY_PROGRESS, /* fixed, and counted from the last progress */
    WAIT_BY_FAILURE,
    WAIT_BY_STALL,
    WAIT_BY_START,
    WAIT_BY_PROMOTION,
    WAIT_BY_LEASE,
    /* The next four are not settings of the cluster, so the caller adds them. */
    WAIT_BY_GUARD,
    WAIT_BY_OPERATION,
    WAIT_BY_CHANGE,
    WAIT_BY_PRIMARY,
    WAIT_BY_OPERATOR, /* no limit: ending the state by itself could lose data, or would overrule the operator */
};

/* The operator's command. */
enum wait_way {
    WAY_NONE,
    WAY_PROMOTE,
    WAY_SWITCHOVER,
    WAY_UNPAUSE,
    WAY_START_ALONE,
    WAY_HOST_OFF,
    WAY_QUORUM,
    WAY_ASYNC,
    WAY_CANCEL,
    WAY_REINIT,
};

struct wait_row {
    const char *name;
    enum wait_base base;
    uint32_t extra_s;
    enum wait_way way;
    const char *text;
    const char *then;
};

struct wait {
    enum wait_kind kind;
    int64_t until_us; /* 0: it has no deadline, or the deadline is not known */
};

const struct wait_row *wait_row(enum wait_kind kind);
/* WAIT_NONE: no row has this name. */
enum wait_kind wait_find(const char *name);
/* The row that why.def names for this reason. */
enum wait_kind wait_of_why(enum why why);
/* A wait that began, or last made progress, at since_us. Its deadline comes from the table. */
struct wait wait_since(enum wait_kind kind, const struct policy *policy, int64_t since_us);
/* The length of a wait that has a limit, without the part that the caller adds (enum wait_base). */
int64_t wait_limit_us(enum wait_kind kind, const struct policy *policy);
/* Writes the limit in words, such as "stall_timeout + 30 s". */
void wait_describe_limit(enum wait_kind kind, char *text, size_t size);
/* Writes the command; "": there is none. subject: a node's name, or for WAY_CANCEL "upgrade" or "restore". */
void wait_describe_command(enum wait_way way, const char *subject, char *text, size_t size);

#endif
