/* test_guard_rule.c - when the guard stops PostgreSQL: every order against every moment. */
#include "guard/rule.h"

#include "guard/instance.h"
#include "unit.h"

#define DEADLINE 1000000
#define KILL_TIME 400000
#define HALF (DEADLINE + KILL_TIME / 2)

static struct guard_order order_of(enum guard_mode mode, int64_t kill_at_us)
{
    return (struct guard_order){ .mode = mode, .kill_at_us = kill_at_us, .kill_time_us = KILL_TIME, .token = 7 };
}

static struct rule rule_with_deadline(void)
{
    struct rule rule;
    struct guard_order order = order_of(GUARD_PRIMARY, DEADLINE);

    rule_init(&rule);
    rule_take(&rule, &order, 0);
    return rule;
}

static void stops_from_the_deadline_on(void)
{
    struct rule rule = rule_with_deadline();

    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE - 1), RULE_WAIT);
    CU_ASSERT_FALSE(rule.stopping);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, 5), DEADLINE);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE), RULE_QUIT);
    CU_ASSERT_TRUE(rule.stopping);
    CU_ASSERT_EQUAL(rule_now(&rule, HALF - 1), RULE_QUIT);
    CU_ASSERT_EQUAL(rule_now(&rule, HALF), RULE_KILL);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE * INT64_C(1000000)), RULE_KILL);
}

/* Where no commit waits for a standby, a fast shutdown comes before the deadline. A later deadline ends this as well.
 */
static void a_fast_shutdown_comes_first(void)
{
    const int64_t begin = DEADLINE - 300000;
    struct guard_order order = order_of(GUARD_PRIMARY, DEADLINE);
    struct guard_order later = order_of(GUARD_PRIMARY, 2 * DEADLINE);
    struct rule rule;

    order.fast_time_us = 300000;
    rule_init(&rule);
    rule_take(&rule, &order, 0);
    CU_ASSERT_EQUAL(rule_now(&rule, begin - 1), RULE_WAIT);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, begin - 1), begin);
    CU_ASSERT(rule_now(&rule, begin) == RULE_FAST && rule.stopping);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 3, 0, begin), begin + RULE_WATCH_US);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE - 1), RULE_FAST);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 3, 0, DEADLINE - 1), DEADLINE);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE), RULE_QUIT);
    CU_ASSERT_EQUAL(rule_now(&rule, HALF), RULE_KILL);
    rule_take(&rule, &later, HALF);
    CU_ASSERT_EQUAL(rule_now(&rule, 2 * DEADLINE - 1), RULE_WAIT);
}

/* Checks are frequent while processes are left, rare otherwise, and never very far apart. */
static void checks_as_often_as_it_must(void)
{
    struct rule rule = rule_with_deadline();

    (void)rule_now(&rule, DEADLINE);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 3, 0, DEADLINE), DEADLINE + RULE_STEP_US);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, -1, 0, DEADLINE), DEADLINE + RULE_STEP_US);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 500, DEADLINE), DEADLINE + RULE_WATCH_US);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 2000, DEADLINE), DEADLINE + 40000);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 900000, DEADLINE), DEADLINE + RULE_WATCH_MAX_US);
    /* Costly passes are rare until SIGKILL is due, which is never late. */
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 200, 2000, DEADLINE), DEADLINE + 40000);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 200, 2000, HALF - 1), HALF);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 200, 2000, HALF), HALF + RULE_STEP_US);
    int64_t stuck = HALF + RULE_PATIENCE_US;
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 1, 0, stuck), stuck + RULE_STEP_US);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 1, 0, stuck + 1), stuck + 1 + RULE_WATCH_US);
}

static void a_later_deadline_ends_the_stopping(void)
{
    struct rule rule = rule_with_deadline();
    struct guard_order later = order_of(GUARD_PRIMARY, 2 * DEADLINE);
    struct guard_order passed = order_of(GUARD_PRIMARY, HALF - 1);

    (void)rule_now(&rule, HALF);
    /*
     * The new deadline is later than the old one, but has passed as well. The guard must not start again with SIGQUIT.
     */
    rule_take(&rule, &passed, HALF);
    CU_ASSERT_EQUAL(rule_now(&rule, HALF), RULE_KILL);
    rule_take(&rule, &later, HALF);
    CU_ASSERT_EQUAL(rule_now(&rule, HALF), RULE_WAIT);
    CU_ASSERT_EQUAL(rule_now(&rule, 2 * DEADLINE), RULE_QUIT);
}

static void standby_needs_its_signal(void)
{
    struct rule rule = rule_with_deadline();
    struct guard_order standby = order_of(GUARD_STANDBY, 0);

    rule_take(&rule, &standby, 10);
    CU_ASSERT_TRUE(rule_asks_for_signal(&rule, -1, 10));
    CU_ASSERT_FALSE(rule_asks_for_signal(&rule, 0, DEADLINE)); /* no processes have been counted since the deadline */
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE), RULE_QUIT);
    /* The file's disk may be dead, so the file is not read before the work is done. */
    CU_ASSERT_FALSE(rule_asks_for_signal(&rule, 2, DEADLINE));
    CU_ASSERT_FALSE(rule_asks_for_signal(&rule, -1, DEADLINE));
    CU_ASSERT_EQUAL(rule_now(&rule, 50 * DEADLINE), RULE_KILL);
    CU_ASSERT_TRUE(rule_asks_for_signal(&rule, 0, 50 * DEADLINE));
    rule_signal_seen(&rule);
    CU_ASSERT_EQUAL(rule_now(&rule, 50 * DEADLINE), RULE_WAIT);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, 50 * DEADLINE), RULE_NEVER);
}

/* PRIMARY cancels an order STANDBY that still waits for standby.signal. */
static void primary_takes_standby_back(void)
{
    struct rule rule = rule_with_deadline();
    struct guard_order standby = order_of(GUARD_STANDBY, 0);
    struct guard_order primary = order_of(GUARD_PRIMARY, DEADLINE);

    rule_take(&rule, &standby, 10);
    rule_take(&rule, &primary, 20);
    CU_ASSERT_FALSE(rule_asks_for_signal(&rule, 0, 20));
    rule_signal_seen(&rule);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE), RULE_QUIT);
}

static void nothing_but_an_order_ends_a_deadline(void)
{
    struct rule rule = rule_with_deadline();
    struct guard_order unknown = order_of((enum guard_mode)99, 0);
    struct guard_order paused = order_of(GUARD_PAUSED, 0);

    rule_take(&rule, &unknown, 10);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE), RULE_QUIT);
    rule_take(&rule, &paused, DEADLINE);
    CU_ASSERT_EQUAL(rule_now(&rule, DEADLINE), RULE_WAIT);
}

static void nothing_to_stop_at_first(void)
{
    struct rule rule;
    struct guard_order standby = order_of(GUARD_STANDBY, 0);

    rule_init(&rule);
    rule_take(&rule, &standby, 0);
    CU_ASSERT_FALSE(rule_asks_for_signal(&rule, 0, 0));
    CU_ASSERT_EQUAL(rule_now(&rule, INT64_MAX - 1), RULE_WAIT);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, 0), RULE_NEVER);
}

/* Every order at every moment, twice in a row: a deadline that was accepted ends only by the orders that may end it. */
static void holds_for_every_pair_of_orders(void)
{
    static const int64_t moments[] = { 0, DEADLINE - 1, DEADLINE, HALF - 1, HALF, 3 * DEADLINE };
    static const enum guard_mode modes[] = { GUARD_STANDBY, GUARD_PRIMARY, GUARD_PAUSED, GUARD_QUIT };

    for (size_t m = 0; m < ARRAY_LEN(moments); m++)
        for (size_t mode = 0; mode < ARRAY_LEN(modes); mode++)
            for (size_t at = 0; at < ARRAY_LEN(moments); at++) {
                struct rule rule = rule_with_deadline();
                struct guard_order order = order_of(modes[mode], moments[at]);
                int64_t now = moments[m];

                bool passed = rule_now(&rule, now) != RULE_WAIT;
                rule_take(&rule, &order, now);
                enum rule_do what = rule_now(&rule, now);
                bool ends = order.mode == GUARD_PAUSED || (order.mode == GUARD_PRIMARY && order.kill_at_us > now);
                if (ends)
                    CU_ASSERT_EQUAL(what, RULE_WAIT);
                if (passed && !ends)
                    CU_ASSERT_NOT_EQUAL(what, RULE_WAIT);
                if (what != RULE_WAIT)
                    CU_ASSERT(rule_wake_at(&rule, 1, 0, now) <= now + RULE_WATCH_US);
            }
}

static void clients_are_dismissed_in_a_grace(void)
{
    struct guard_order order = order_of(GUARD_PRIMARY, DEADLINE);
    struct rule rule;

    order.grace_us = 100 * DEADLINE;
    order.patience_us = DEADLINE;
    rule_init(&rule);
    rule_take(&rule, &order, 0);
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, 0), DEADLINE);
    CU_ASSERT(!rule_holds_archiver(&rule, DEADLINE - 1) && rule_holds_archiver(&rule, DEADLINE));
    rule_take(&rule, &order, DEADLINE);
    CU_ASSERT_FALSE(rule_holds_archiver(&rule, DEADLINE + 1));
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, DEADLINE), 2 * DEADLINE);
    CU_ASSERT_FALSE(rule_dismisses(&rule, 2 * DEADLINE - 1));
    CU_ASSERT(rule_dismisses(&rule, 2 * DEADLINE) && rule_now(&rule, 2 * DEADLINE) == RULE_WAIT);
    rule_take(&rule, &order, 3 * DEADLINE);
    CU_ASSERT_FALSE(rule_dismisses(&rule, 2 * DEADLINE + RULE_DISMISS_AGAIN_US - 1));
    CU_ASSERT_EQUAL(rule_wake_at(&rule, 0, 0, 2 * DEADLINE), 2 * DEADLINE + RULE_DISMISS_AGAIN_US);
    CU_ASSERT_TRUE(rule_dismisses(&rule, 2 * DEADLINE + RULE_DISMISS_AGAIN_US));
    order.kill_at_us = 4 * DEADLINE;
    rule_take(&rule, &order, 3 * DEADLINE);
    CU_ASSERT(!rule_dismisses(&rule, 4 * DEADLINE) && rule_dismisses(&rule, 5 * DEADLINE));
    order.kill_at_us = 6 * DEADLINE;
    rule_take(&rule, &order, 5 * DEADLINE);
    order = order_of(GUARD_PAUSED, 0);
    rule_take(&rule, &order, 5 * DEADLINE);
    CU_ASSERT_FALSE(rule_dismisses(&rule, 8 * DEADLINE));
}

static void only_clients_are_dismissed(void)
{
    static const struct {
        const char *title;
        bool client;
    } rows[] = {
        { "postgres: app shop 192.0.2.1(40312) COMMIT waiting for 0/3000060", true },
        { "postgres: 15/main: app shop [local] idle", true },
        { "postgres: (eu): app shop 2001:db8::1(40312)", true },
        { "postgres: app shop [local] idle in transaction", false },
        { "postgres: 15/main: walsender repmgr 192.0.2.2(50110) streaming 0/3000060", false },
        { "postgres: (eu): checkpointer ", false },
        { "postgres: archiver last was 000000010000000000000002", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(instance_title_is_client(rows[i].title), rows[i].client);
}

static const struct unit_test tests[] = {
    { "clients are dismissed in a grace", clients_are_dismissed_in_a_grace },
    { "only clients are dismissed", only_clients_are_dismissed },
    { "stops from the deadline on, gently and then hard, for ever", stops_from_the_deadline_on },
    { "a fast shutdown comes first, where it is ordered", a_fast_shutdown_comes_first },
    { "checks again soon while a process is left, never very late", checks_as_often_as_it_must },
    { "a later deadline ends the stopping, one that has passed does not", a_later_deadline_ends_the_stopping },
    { "standby ends a deadline only with standby.signal", standby_needs_its_signal },
    { "primary takes back a standby that waited", primary_takes_standby_back },
    { "an order that is not understood ends nothing", nothing_but_an_order_ends_a_deadline },
    { "has nothing to stop at first", nothing_to_stop_at_first },
    { "holds for every order at every moment", holds_for_every_pair_of_orders },
};
const struct unit_suite suite_guard_rule = UNIT_SUITE("guard_rule", tests);
