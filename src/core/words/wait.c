/* wait.c - see wait.h. */
#include "core/words/wait.h"

#include "base/shell.h"
#include "base/text.h"

#define MS INT64_C(1000)
#define PROMOTION_TIMEOUTS 5

static const struct wait_row rows[WAIT_COUNT] = {
    [WAIT_NONE] = { .name = "", .text = "", .then = "" },
#define WAIT(kind, name, base, extra_s, way, text, then)                                                               \
    [WAIT_##kind] = { name, WAIT_BY_##base, extra_s, WAY_##way, text, then },
#include "core/words/wait.def"
};

const struct wait_row *wait_row(enum wait_kind kind)
{
    assert(kind < WAIT_COUNT);
    return &rows[kind];
}

enum wait_kind wait_find(const char *name)
{
    for (enum wait_kind kind = WAIT_NONE; kind < WAIT_COUNT; kind++)
        if (strcmp(rows[kind].name, name) == 0)
            return kind;
    return WAIT_NONE;
}

enum wait_kind wait_of_why(enum why why)
{
    static const enum wait_kind kinds[WHY_COUNT] = {
#define WHY(name, wait, text, meaning) [WHY_##name] = WAIT_##wait,
#include "core/words/why.def"
    };

    assert(why < WHY_COUNT);
    return kinds[why];
}

int64_t wait_limit_us(enum wait_kind kind, const struct policy *policy)
{
    const int64_t bases_us[WAIT_BY_OPERATOR] = {
        [WAIT_BY_FAILURE] = policy->failure_timeout_ms * MS,
        [WAIT_BY_STALL] = policy_stall_us(policy),
        [WAIT_BY_START] = policy_start_us(policy),
        [WAIT_BY_PROMOTION] = policy->failure_timeout_ms * MS * PROMOTION_TIMEOUTS,
        [WAIT_BY_LEASE] = policy->lease_ttl_ms * MS,
    };
    const struct wait_row *row = wait_row(kind);

    assert(row->base != WAIT_BY_OPERATOR);
    return bases_us[row->base] + row->extra_s * MS * MS;
}

struct wait wait_since(enum wait_kind kind, const struct policy *policy, int64_t since_us)
{
    if (wait_row(kind)->base == WAIT_BY_OPERATOR)
        return (struct wait){ .kind = kind };
    return (struct wait){ kind, since_us + wait_limit_us(kind, policy) };
}

void wait_describe_limit(enum wait_kind kind, char *text, size_t size)
{
    static const char *const bases[] = {
        [WAIT_BY_FIXED] = "",
        [WAIT_BY_PROGRESS] = "",
        [WAIT_BY_FAILURE] = "failure_timeout",
        [WAIT_BY_STALL] = "stall_timeout",
        [WAIT_BY_START] = "primary_start_timeout + stall_timeout",
        [WAIT_BY_PROMOTION] = "5 x failure_timeout",
        [WAIT_BY_LEASE] = "the rest of the lease",
        [WAIT_BY_GUARD] = "fence_module_grace",
        [WAIT_BY_OPERATION] = "the --timeout of the switchover",
        [WAIT_BY_CHANGE] = "its --max-pause, or a limit derived from its estimated pause",
        [WAIT_BY_PRIMARY] = "until the primary answers",
        [WAIT_BY_OPERATOR] = "none",
    };
    const struct wait_row *row = wait_row(kind);

    (void)text_copy(text, size, bases[row->base]);
    if (row->extra_s != 0)
        text_add(text, size, " + ", "%" PRIu32 " s", row->extra_s);
    if (row->base == WAIT_BY_PROGRESS || row->base == WAIT_BY_PROMOTION)
        (void)text_append(text, size, " without progress");
}

void wait_describe_command(enum wait_way way, const char *subject, char *text, size_t size)
{
    static const char *const plain[] = {
        [WAY_NONE] = "",
        [WAY_PROMOTE] = "rmctl standby promote",
        [WAY_UNPAUSE] = "rmctl unpause",
        [WAY_START_ALONE] = "rmctl failover start-alone",
        [WAY_QUORUM] = "rmctl config set durability quorum",
        [WAY_ASYNC] = "rmctl config set durability async",
    };

    if (way == WAY_HOST_OFF)
        (void)text_print(text, size, "rmctl failover host-off %s", shell_word(subject).text);
    else if (way == WAY_SWITCHOVER)
        (void)text_print(text, size, "rmctl switchover --to=%s", shell_word(subject).text);
    else if (way == WAY_REINIT)
        (void)text_print(text, size, "rmctl node reinit %s", shell_word(subject).text);
    else if (way == WAY_CANCEL)
        (void)text_copy(text, size,
                        strcmp(subject, "restore") == 0 ? "rmctl restore --cancel" : "rmctl upgrade --cancel");
    else
        (void)text_copy(text, size, plain[way]);
}
