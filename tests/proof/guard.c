/*
 * guard.c - the guard's rule asks for SIGQUIT and SIGKILL before the lease ends, and wakes in time for both.
 *
 * The proofs record the lease that the guard has to enforce. With the fence module, its end includes the grace (G1.11).
 * The calls may come in any order and at any time.
 */
#include "guard/rule.h"
#include "proof.h"

#define GRACE_MAX_US (86400000 * MS) /* the limit of fence_module_grace, which is also above that of stall_timeout */
#define DEADLINE_MAX_US (TIME_MAX_US + LENGTH_MAX_US + GRACE_MAX_US)

static struct rule rule;
static int64_t now_us;
static struct {
    bool armed;
    bool standby;                  /* STANDBY was the last order */
    bool acted;                    /* the rule has asked for a signal to enforce this lease */
    int64_t quit_us, kill_time_us; /* the lease ends at their sum */
} lease;

/* The invariant. */
static bool rule_is_sound(void)
{
    if (!WITHIN(rule.kill_time_us, 0, KILL_TIME_MAX_US) || !WITHIN(rule.fast_time_us, 0, KILL_TIME_MAX_US))
        return false;
    if (!lease.armed)
        return rule.deadline_us == RULE_NEVER && !rule.stopping && !lease.acted;
    return WITHIN(lease.quit_us, -KILL_TIME_MAX_US, DEADLINE_MAX_US) && rule.deadline_us == lease.quit_us &&
           rule.kill_time_us == lease.kill_time_us && lease.kill_time_us >= KILL_TIME_MIN_US &&
           (!rule.standby_wanted || lease.standby) && (!rule.stopping || lease.acted);
}

static void begin_anywhere(void)
{
    ANY_VALUE(rule);
    ANY_VALUE(lease);
    ASSUME(rule_is_sound());
    now_us = any_within(0, TIME_MAX_US);
}

static void enforce(int64_t quit_us, int64_t kill_time_us)
{
    lease.armed = true;
    lease.acted = false;
    lease.quit_us = quit_us;
    lease.kill_time_us = kill_time_us;
}

void prove_guard_starts(void)
{
    ANY_VALUE(rule);
    rule_init(&rule);
    CLAIM(rule_is_sound(), "a new guard meets the invariant");
    const int64_t kill_time_us = any_within(KILL_TIME_MIN_US, KILL_TIME_MAX_US);
    if (nondet_bool())
        enforce(any_within(-KILL_TIME_MAX_US, DEADLINE_MAX_US), kill_time_us);
    rule_inherit(&rule, lease.armed ? lease.quit_us : RULE_NEVER, kill_time_us);
    CLAIM(rule_is_sound(), "a guard that replaces another one enforces the same lease");
}

/* The deadline of a lease is its end minus guard_kill_time (holder.c). An order to stop may name any other time. */
void prove_guard_takes(void)
{
    struct guard_order order;

    begin_anywhere();
    ANY_VALUE(order);
    order.kill_at_us = any_within(-KILL_TIME_MAX_US, TIME_MAX_US + LENGTH_MAX_US);
    order.kill_time_us = any_within(KILL_TIME_MIN_US, KILL_TIME_MAX_US);
    ASSUME(order.fast_time_us <= KILL_TIME_MAX_US && order.patience_us <= GRACE_MAX_US);
    ASSUME(WITHIN(order.grace_us, 0, GRACE_MAX_US));
    const int64_t quit_us = order.kill_at_us + order.grace_us;
    /* A stop that has begun keeps its times, unless the new deadline is in the future. */
    const bool goes_on = rule.stopping && quit_us <= now_us;

    rule_take(&rule, &order, now_us);

    if (order.mode == GUARD_PRIMARY && !goes_on)
        enforce(quit_us, order.kill_time_us);
    if (order.mode == GUARD_PAUSED)
        lease.armed = lease.acted = false;
    if (order.mode == GUARD_PRIMARY || order.mode == GUARD_STANDBY)
        lease.standby = order.mode == GUARD_STANDBY;
    CLAIM(rule_is_sound(), "only a pause or another deadline changes what the guard enforces");
}

void prove_guard_acts(void)
{
    begin_anywhere();
    const int32_t left = nondet_int32();
    const int64_t end_us = lease.armed ? lease.quit_us + lease.kill_time_us : 0;
    const int64_t kill_us = lease.armed ? lease.quit_us + lease.kill_time_us / 2 : 0;

    if (rule_asks_for_signal(&rule, left, now_us) && lease.armed)
        CLAIM(now_us < lease.quit_us || left == 0, "the search for standby.signal does not begin during a stop");
    if (nondet_bool()) {
        if (rule.standby_wanted && lease.standby)
            lease.armed = lease.acted = false;
        rule_signal_seen(&rule);
    }
    (void)rule_dismisses(&rule, now_us);
    (void)rule_holds_archiver(&rule, now_us);
    const enum rule_do what = rule_now(&rule, now_us);
    lease.acted |= what != RULE_WAIT;
    CLAIM(rule_is_sound(), "a pass keeps the invariant");
    const int64_t wake_us = rule_wake_at(&rule, left, any_within(0, TIME_MAX_US / RULE_COST_SHARE), now_us);
    if (!lease.armed)
        return;
    CLAIM(kill_us + KILL_TIME_MIN_US / 2 <= end_us, "SIGKILL is due at least 25 ms before the lease ends");
    if (now_us < lease.quit_us)
        CLAIM(wake_us <= lease.quit_us, "the guard wakes by its deadline");
    else
        CLAIM(what == RULE_QUIT || what == RULE_KILL, "it stops the server from the deadline on");
    if (now_us >= kill_us)
        CLAIM(what == RULE_KILL && wake_us <= now_us + RULE_WATCH_MAX_US, "it repeats SIGKILL without end");
    else if (left != 0)
        CLAIM(wake_us <= kill_us, "it wakes in time for SIGKILL while processes are left");
}
