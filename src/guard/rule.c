/* rule.c - the guard's rule. See rule.h. */
#include "guard/rule.h"

void rule_init(struct rule *rule)
{
    *rule = (struct rule){ .deadline_us = RULE_NEVER };
}

void rule_inherit(struct rule *rule, int64_t deadline_us, int64_t kill_time_us)
{
    *rule = (struct rule){ .deadline_us = deadline_us, .kill_time_us = kill_time_us > 0 ? kill_time_us : 0 };
}

static void end_deadline(struct rule *rule)
{
    rule->deadline_us = RULE_NEVER;
    rule->fast_time_us = rule->dismiss_at_us = rule->hold_at_us = 0;
    rule->standby_wanted = false;
    rule->stopping = false;
}

static void take_deadline(struct rule *rule, const struct guard_order *order, int64_t now_us)
{
    int64_t deadline_us = order->kill_at_us + (order->grace_us > 0 ? order->grace_us : 0);

    rule->standby_wanted = false;
    /* During a stop, another deadline in the past must not go back from SIGKILL to SIGQUIT. */
    if (rule->stopping && deadline_us <= now_us)
        return;
    int64_t dismiss_at_us = order->patience_us > 0 ? order->kill_at_us + order->patience_us : 0;
    if (dismiss_at_us != rule->dismiss_at_us) {
        rule->dismiss_next_us = dismiss_at_us;
        rule->hold_at_us = dismiss_at_us != 0 ? order->kill_at_us : 0;
    }
    rule->dismiss_at_us = dismiss_at_us;
    rule->deadline_us = deadline_us;
    rule->kill_time_us = order->kill_time_us > 0 ? order->kill_time_us : 0;
    rule->fast_time_us = order->fast_time_us > 0 ? order->fast_time_us : 0;
    rule->stopping = false;
}

void rule_take(struct rule *rule, const struct guard_order *order, int64_t now_us)
{
    switch (order->mode) {
    case GUARD_PRIMARY:
        take_deadline(rule, order, now_us);
        break;
    case GUARD_PAUSED:
        end_deadline(rule);
        break;
    case GUARD_STANDBY:
        rule->standby_wanted = rule->deadline_us != RULE_NEVER;
        break;
    case GUARD_QUIT:
        break;
    }
}

bool rule_asks_for_signal(const struct rule *rule, int32_t left, int64_t now_us)
{
    if (!rule->standby_wanted)
        return false;
    return now_us < rule->deadline_us || (rule->stopping && left == 0);
}

void rule_signal_seen(struct rule *rule)
{
    if (rule->standby_wanted)
        end_deadline(rule);
}

static int64_t hard_from(const struct rule *rule)
{
    return rule->deadline_us + rule->kill_time_us / 2;
}

static int64_t fast_from(const struct rule *rule)
{
    return rule->deadline_us - rule->fast_time_us;
}

static bool dismissal_is_open(const struct rule *rule)
{
    return rule->dismiss_at_us != 0 && rule->dismiss_next_us < fast_from(rule);
}

bool rule_holds_archiver(struct rule *rule, int64_t now_us)
{
    bool due = rule->hold_at_us != 0 && now_us >= rule->hold_at_us;

    if (due)
        rule->hold_at_us = 0;
    return due;
}

bool rule_dismisses(struct rule *rule, int64_t now_us)
{
    bool due = dismissal_is_open(rule) && now_us >= rule->dismiss_next_us && now_us < fast_from(rule);

    /* A session that was idle in a transaction may go on, and wait for a lock that is never released. */
    if (due)
        rule->dismiss_next_us = now_us + RULE_DISMISS_AGAIN_US;
    return due;
}

enum rule_do rule_now(struct rule *rule, int64_t now_us)
{
    if (now_us < fast_from(rule))
        return RULE_WAIT;
    rule->stopping = true;
    if (now_us < rule->deadline_us)
        return RULE_FAST;
    return now_us < hard_from(rule) ? RULE_QUIT : RULE_KILL;
}

static int64_t watch_pause(int64_t cost_us)
{
    int64_t pause_us = cost_us * RULE_COST_SHARE;

    if (pause_us < RULE_WATCH_US)
        return RULE_WATCH_US;
    return pause_us < RULE_WATCH_MAX_US ? pause_us : RULE_WATCH_MAX_US;
}

int64_t rule_wake_at(const struct rule *rule, int32_t left, int64_t cost_us, int64_t now_us)
{
    if (now_us < fast_from(rule) && rule->hold_at_us != 0 && rule->hold_at_us < fast_from(rule))
        return rule->hold_at_us;
    if (now_us < fast_from(rule))
        return dismissal_is_open(rule) ? rule->dismiss_next_us : fast_from(rule);
    if (now_us < rule->deadline_us)
        return now_us + RULE_WATCH_US < rule->deadline_us ? now_us + RULE_WATCH_US : rule->deadline_us;
    if (left == 0 || now_us > hard_from(rule) + RULE_PATIENCE_US)
        return now_us + watch_pause(cost_us);
    if (now_us >= hard_from(rule))
        return now_us + RULE_STEP_US;
    /* Hundreds of processes that have got their signal need the processors in order to end. SIGKILL is not late. */
    int64_t at_us = now_us + (cost_us * RULE_COST_SHARE > RULE_STEP_US ? watch_pause(cost_us) : RULE_STEP_US);
    return at_us < hard_from(rule) ? at_us : hard_from(rule);
}
