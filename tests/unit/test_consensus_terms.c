/*
 * test_consensus_terms.c - a forged message must not use up the terms: without a higher term no leader can be elected.
 */
#include "raft_drive.h"

#include <endian.h>
#include <sys/socket.h>

#define VOTE_REQUEST 3
#define DISRUPT_LEADER 1 /* a member that has a leader listens all the same */

/* A message as libraft reads it: type, length of the rest, term, candidate, its last entry's index and term, flags. */
static int ask_for_vote(struct member *to, uint64_t term, uint64_t candidate)
{
    uint64_t words[] = { VOTE_REQUEST, 40, term, candidate, (uint64_t)1 << 40, (uint64_t)1 << 40, DISRUPT_LEADER };
    int fds[2];

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        words[i] = htole64(words[i]);
    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    consensus_accept(to->consensus, 99, "127.0.0.1:1", fds[0]);
    CU_ASSERT_EQUAL(write(fds[1], words, sizeof words), (ssize_t)sizeof words);
    return fds[1];
}

static int forge_vote_request(struct member *to, uint64_t term)
{
    return ask_for_vote(to, term, 99);
}

static struct member *leader(void)
{
    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        if (leads(&members[i]))
            return &members[i];
    return NULL;
}

/* The group commits a command now, under any leader. */
static void commit_one(void)
{
    struct outcomes outcomes = { 0 };

    while (outcomes.committed == 0) {
        unsigned calls = outcomes.calls;
        RUN_UNTIL(leader() != NULL);
        propose(leader(), "x", &outcomes);
        RUN_UNTIL(outcomes.calls > calls);
    }
}

static void the_last_term_is_refused(void)
{
    int streams[3];

    open_group(3);
    for (unsigned i = 0; i < 3; i++) {
        streams[i] = forge_vote_request(&members[i], UINT64_MAX);
        RUN_UNTIL(strstr(status_of(&members[i]).problem, "18446744073709551615"));
        CU_ASSERT(status_of(&members[i]).role != CONSENSUS_DOWN);
    }
    commit_one();
    for (unsigned i = 0; i < 3; i++) {
        CU_ASSERT(status_of(&members[i]).term < 1000);
        (void)close(streams[i]);
    }
    end_all();
}

/* A new member has no term to compare with. It must accept the term of an old group, but not a forged one. */
static void an_empty_log_takes_an_honest_term(void)
{
    const uint64_t high = (uint64_t)1 << 32; /* the greatest step that is let through */

    open_group(1);
    for (uint64_t i = 0; i < 3; i++) {
        uint64_t term = status_of(&members[0]).term;
        int stream = forge_vote_request(&members[0], term + high);
        RUN_UNTIL(status_of(&members[0]).term > term && leads(&members[0]));
        (void)close(stream);
    }
    CU_ASSERT(status_of(&members[0]).term > 3 * high);
    open_member(&members[1], 2);
    int stream = forge_vote_request(&members[1], UINT64_MAX);
    RUN_UNTIL(status_of(&members[1]).problem[0]);
    add_member(&members[0], &members[1], CONSENSUS_VOTER);
    commit_one();
    RUN_UNTIL(members[1].applied == members[0].applied);
    CU_ASSERT_EQUAL(status_of(&members[1]).term, status_of(&members[0]).term);
    (void)close(stream);
    end_all();
}

static void a_vote_is_asked_for_the_sender(void)
{
    open_group(1);
    uint64_t term = status_of(&members[0]).term;
    int stream = ask_for_vote(&members[0], term + 5, 2);
    RUN_UNTIL(members[0].forger == 99);
    members[0].forger = 0;
    commit_one();
    CU_ASSERT_EQUAL(status_of(&members[0]).term, term);
    (void)close(stream);
    end_all();
}

/* Otherwise it would come back with a higher term than the leader's. */
static void a_candidate_that_has_lost_keeps_its_term(void)
{
    struct err err;

    open_group(3);
    uint64_t term = status_of(&members[2]).term;
    CU_ASSERT_EQUAL(consensus_transfer(members[0].consensus, 3, &err), 0);
    RUN_UNTIL(status_of(&members[2]).term > term);
    close_consensus(&members[0]);
    close_consensus(&members[1]);
    uint64_t until = uv_now(&loop) + (uint64_t)5 * ELECTION_MS;
    RUN_UNTIL(uv_now(&loop) > until);
    CU_ASSERT_EQUAL(status_of(&members[2]).term, term + 1);
    end_all();
}

static const struct unit_test tests[] = {
    { "a candidate that has lost keeps its term", a_candidate_that_has_lost_keeps_its_term },
    { "a request for a vote in another member's name changes nothing", a_vote_is_asked_for_the_sender },
    { "a forged message does not use up the terms", the_last_term_is_refused },
    { "an empty log takes the high term of an old group", an_empty_log_takes_an_honest_term },
};
const struct unit_suite suite_consensus_terms = UNIT_SUITE("consensus_terms", tests);
