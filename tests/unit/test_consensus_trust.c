/* test_consensus_trust.c - with real logs, an untrusted member gets no secret, never leads, and loses no entry. */
#include "net/cipher.h"
#include "raft_drive.h"

#define FIRST (&members[0])
#define SECOND (&members[1])
#define WITNESS (&members[2])

static struct key_seed key;
static unsigned refusals;

static bool distrusts(void *ctx, uint64_t id)
{
    (void)ctx;
    return id == 3;
}

/* Capitals are secret. A state begins with a count. */
static bool blank(const uint8_t *bytes, size_t length, bool state, struct buf *to)
{
    for (size_t i = 0; i < length; i++)
        buf_put_u8(to, bytes[i] >= 'A' && bytes[i] <= 'Z' && (!state || i >= sizeof(unsigned)) ? '*' : bytes[i]);
    return true;
}

static void make_copy(void *ctx, struct cursor place, struct cursor entry, struct buf *to)
{
    (void)ctx;
    cipher_encrypt(&key, place, entry, to);
}

static enum consensus_copy read_copy(void *ctx, struct cursor place, struct cursor copy, struct buf *to)
{
    (void)ctx;
    return cipher_decrypt(&key, place, copy, to) ? CONSENSUS_COPY_TRUE : CONSENSUS_COPY_FORGED;
}

static void refused(void *ctx, uint64_t id, const char *what)
{
    (void)ctx;
    refusals += id == 3 && what[0];
}

static void begin(unsigned count)
{
    refusals = 0;
    group_trust = (struct consensus_trust){ NULL, distrusts, blank, make_copy, read_copy, refused };
    open_group(count);
}

static void reopen(struct member *member)
{
    close_consensus(member);
    CU_ASSERT_EQUAL_FATAL(open_consensus(member, NULL), 0);
}

static void commit_without_second(const char *word)
{
    close_consensus(SECOND);
    reopen(FIRST);
    RUN_UNTIL(leads(FIRST));
    propose_many(FIRST, 5, word);
    close_consensus(FIRST);
}

static void entries_and_snapshots_are_blanked(void)
{
    begin(1);
    propose_many(FIRST, 1100, "S");
    reopen(FIRST);
    RUN_UNTIL(leads(FIRST));
    propose_many(FIRST, 1100, "S");
    open_member(WITNESS, 3);
    add_member(FIRST, WITNESS, CONSENSUS_LEARNER);
    propose_many(FIRST, 1, "S");
    RUN_UNTIL(WITNESS->applied == FIRST->applied);
    CU_ASSERT(WITNESS->restored > 0 && WITNESS->log_length == FIRST->log_length);
    CU_ASSERT_PTR_NULL(memchr(WITNESS->log, 'S', WITNESS->log_length));
    end_all();
}

/* The second member has an entry that nobody else got, and is several terms behind. */
static void entries_are_handed_back(void)
{
    struct outcomes lost = { 0 };

    begin(3);
    propose_many(FIRST, 1, "all");
    RUN_UNTIL(SECOND->applied == 1);
    close_consensus(FIRST);
    RUN_UNTIL(leads(SECOND));
    close_consensus(WITNESS);
    propose(SECOND, "lost", &lost);
    RUN_UNTIL(lost.calls == 1);
    close_consensus(SECOND);
    reopen(WITNESS);
    for (int i = 0; i < 3; i++)
        commit_without_second("SECRET");
    reopen(WITNESS);
    reopen(SECOND);
    RUN_UNTIL(leads(SECOND));
    CU_ASSERT(SECOND->applied == 16 && same_log(FIRST, SECOND) && refusals == 0);
    end_all();
}

static void a_forged_copy_is_refused(void)
{
    begin(3);
    propose_many(FIRST, 1, "all");
    RUN_UNTIL(SECOND->applied == 1);
    commit_without_second("forged");
    key.bytes[0]++;
    reopen(SECOND);
    RUN_UNTIL(refusals >= 3);
    CU_ASSERT(!leads(SECOND) && !leads(WITNESS));
    SECOND->logged = 0;
    reopen(SECOND);
    CU_ASSERT_EQUAL(SECOND->logged, 1);
    end_all();
}

static void a_leader_gives_way(void)
{
    group_election_ms = 1000; /* so that a slow fsync() causes no election before the transfer */
    begin(3);
    RUN_UNTIL(!status_of(FIRST).changing);
    CU_ASSERT_EQUAL(consensus_transfer(FIRST->consensus, 3, NULL), 0);
    RUN_UNTIL(leads(SECOND));
    CU_ASSERT_EQUAL(status_of(SECOND).term % 1000, 2);
    close_consensus(SECOND);
    RUN_UNTIL(leads(FIRST));
    CU_ASSERT(status_of(FIRST).term % 1000 == 1 && refusals == 0);
    end_all();
}

static const struct unit_test tests[] = {
    { "entries and snapshots are blanked", entries_and_snapshots_are_blanked },
    { "entries are handed back", entries_are_handed_back },
    { "a forged copy is refused", a_forged_copy_is_refused },
    { "a leader gives way, and each has terms of its own", a_leader_gives_way },
};
const struct unit_suite suite_consensus_trust = UNIT_SUITE("consensus_trust", tests);
