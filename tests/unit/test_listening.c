/* test_listening.c - which failed connections of a standby point to a fault of the primary's host. */
#include "core/node/facts/listening.h"
#include "core/node/observe/observe.h"
#include "node_views.h"

static struct node_view view;
static struct report standby;

/* The primary A has failed to connect to itself for a while. B streams from it, but cannot connect to it anew. */
static void begin_shut_out(void)
{
    standby = (struct report){ .upstream = A, .pg_state = PG_STANDBY, .service.shut_out = true };
    standby.receiver_streaming = standby.pg_answering = true;
    view = (struct node_view){ .node_id = A, .listening.unreached_long = true };
    view.reports[1] = &standby;
}

#define ALONE(...) (begin_shut_out(), __VA_ARGS__, listening_fails_alone(&view, view.reports[1]))

static void only_a_standby_with_a_session_shows_that_its_own_host_is_open(void)
{
    CU_ASSERT(ALONE(standby.pg_from_files = false) && !ALONE(standby.pg_from_files = true));
    CU_ASSERT(!ALONE(view.reports[1] = NULL) && !ALONE(standby.pg_state = PG_STARTING));
    CU_ASSERT(!ALONE(standby.service.shut_out = false));
}

#define SHUT_OUT(...)                                                                                                  \
    (begin_shut_out(), view.listening.unreached_long = false, __VA_ARGS__, listening_count_shut_out(&view) == 1)

static void a_standby_that_streams_counts_only_if_its_own_port_is_open(void)
{
    CU_ASSERT(!SHUT_OUT(view.service.open_standbys = 0) && SHUT_OUT(view.service.open_standbys = 1U << 1));
    CU_ASSERT(SHUT_OUT(standby.receiver_streaming = false));
    CU_ASSERT(!SHUT_OUT(standby.receiver_streaming = standby.service.shut_out = false));
}

static void failed_logins_count_from_the_promotion_on(void)
{
    static struct pg_status seen = { .state = PG_STANDBY, .listening = LISTENING_YES, .login = LOGIN_UNREACHED };

    begin_shut_out();
    listening_observe(&view, &seen, false, NOW);
    seen.state = PG_PRIMARY;
    listening_observe(&view, &seen, false, NOW + 5 * SECOND);
    CU_ASSERT_FALSE(listening_fails_alone(&view, &standby));
    listening_observe(&view, &seen, false, NOW + 10 * SECOND);
    CU_ASSERT(listening_fails_alone(&view, &standby));
}

static const struct unit_test tests[] = {
    { "only a standby with a session shows that its own host is open",
      only_a_standby_with_a_session_shows_that_its_own_host_is_open },
    { "a standby that streams counts only if its own port is open",
      a_standby_that_streams_counts_only_if_its_own_port_is_open },
    { "failed logins count from the promotion on", failed_logins_count_from_the_promotion_on },
};
const struct unit_suite suite_listening = UNIT_SUITE("listening", tests);
