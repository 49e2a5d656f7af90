/*
 * test_consensus_store.c - the log on disk: after many segments, at founding, damaged, and on a disk that cannot be
 * written.
 */
#include "base/file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "raft_drive.h"

#include "consensus/envelope.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>

static void entries_survive_decoding(void)
{
    uint8_t entry[64];
    const uint8_t *bytes;
    size_t length;
    struct err err;

    for (size_t size = 0; size < 20; size++) {
        entry_encode(entry, (const uint8_t *)"abcdefghijklmnopqrst", size);
        CU_ASSERT_EQUAL(entry_size(size) % 8, 0);
        CU_ASSERT_EQUAL(entry_decode(entry, entry_size(size), &bytes, &length, &err), 0);
        CU_ASSERT_EQUAL(length, size);
        CU_ASSERT_EQUAL(memcmp(bytes, "abcdefghijklmnopqrst", size), 0);
        CU_ASSERT_EQUAL(entry_decode(entry, entry_size(size) - 8, &bytes, &length, &err), -ERR_CORRUPT);
        CU_ASSERT_EQUAL(entry_decode(entry, entry_size(size) + 8, &bytes, &length, &err), -ERR_CORRUPT);
    }
    entry[4]++;
    CU_ASSERT_EQUAL(entry_decode(entry, 32, &bytes, &length, &err), -ERR_STALE);
    entry[0]++;
    CU_ASSERT_EQUAL(entry_decode(entry, 32, &bytes, &length, &err), -ERR_CORRUPT);
}

static void damaged_snapshots_are_noticed(void)
{
    uint8_t state[5000];
    unsigned unnoticed = 0;
    struct err err;
    AUTO(buf) wrapped;

    for (size_t i = 0; i < sizeof state; i++)
        state[i] = (uint8_t)(i * i >> 3);
    buf_init(&wrapped, 10000);
    CU_ASSERT_EQUAL(snapshot_encode(&wrapped, state, sizeof state, &err), 0);
    for (size_t i = 0; i <= wrapped.length; i++) { /* each byte changed, then no byte, then each length */
        AUTO(buf) back;
        AUTO(buf) cut;
        buf_init(&back, sizeof state);
        buf_init(&cut, sizeof state);
        if (i < wrapped.length)
            wrapped.bytes[i] ^= 0x40;
        int failed = snapshot_decode(&back, wrapped.bytes, wrapped.length, &err);
        if (i < wrapped.length)
            wrapped.bytes[i] ^= 0x40;
        unnoticed += !failed;
        if (i < wrapped.length)
            CU_ASSERT(snapshot_decode(&cut, wrapped.bytes, i, &err) < 0);
        if (i == wrapped.length)
            CU_ASSERT(back.length == sizeof state && memcmp(back.bytes, state, sizeof state) == 0);
    }
    CU_ASSERT_EQUAL(unnoticed, 1);
}

static void flip_byte(const char *directory, const char *name, off_t at)
{
    char path[1200];
    char byte;

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    int fd = open(path, O_RDWR);
    CU_ASSERT_FATAL(fd >= 0);
    CU_ASSERT_EQUAL(pread(fd, &byte, 1, at), 1);
    byte ^= 1;
    CU_ASSERT_EQUAL(pwrite(fd, &byte, 1, at), 1);
    (void)close(fd);
}

static void damage_is_refused_with_advice(void)
{
    char path[1200];
    struct err err;

    open_group(1);
    propose_many(&members[0], 20, "g");
    close_consensus(&members[0]);
    flip_byte(members[0].directory, "0000000000000001-0000000000000001", 30);
    CU_ASSERT_EQUAL(open_consensus(&members[0], &err), -ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "must join again"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "register --force"));
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    RUN_UNTIL(open_consensus(&members[0], &err) != -ERR_REFUSED); /* unlocked once the failed opening is gone */
    flip_byte(members[0].directory, "0000000000000001-0000000000000001", 30);
    RUN_UNTIL(open_consensus(&members[0], &err) == 0); /* the damage undone */
    RUN_UNTIL(leads(&members[0]));
    close_consensus(&members[0]);
    (void)snprintf(path, sizeof path, "%s/metadata1", members[0].directory);
    const uint8_t zeroed[32] = { [0] = 1, [8] = 99 }; /* format 1, the newest version, no term */
    CU_ASSERT_EQUAL(file_replace(path, zeroed, sizeof zeroed, 0600, &err), 0);
    CU_ASSERT_EQUAL(open_consensus(&members[0], &err), -ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "metadata"));
    (void)unlink(path);
    (void)snprintf(path, sizeof path, "%s/metadata2", members[0].directory);
    (void)unlink(path);
    CU_ASSERT_EQUAL(open_consensus(&members[0], &err), -ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "metadata"));
    members[0].consensus = NULL;
    end_all();
}

/* Makes the newest closed segment an open one again, as a crash leaves it. Returns the length of its batches. */
static size_t reopen_segment(const char *directory, struct buf *ret_bytes)
{
    char newest[256] = "";
    char path[1200];
    DIR *files = opendir(directory);

    for (struct dirent *entry; (entry = readdir(files));)
        if (entry->d_name[0] == '0' && strcmp(entry->d_name, newest) > 0)
            (void)text_copy(newest, sizeof newest, entry->d_name);
    (void)closedir(files);
    (void)text_print(path, sizeof path, "%s/%s", directory, newest);
    CU_ASSERT_FATAL(file_read(path, ret_bytes, NULL) == 0 && unlink(path) == 0);
    size_t length = ret_bytes->length;
    while (ret_bytes->length < length + 4096)
        buf_put_u64(ret_bytes, 0);
    return length;
}

static int open_with_segment(const char *name, const struct buf *bytes)
{
    char path[1200];
    struct err err;
    int failed;

    (void)text_print(path, sizeof path, "%s/%s", members[0].directory, name);
    CU_ASSERT_EQUAL(file_replace(path, bytes->bytes, bytes->length, 0600, NULL), 0);
    RUN_UNTIL((failed = open_consensus(&members[0], &err)) != -ERR_REFUSED);
    return failed;
}

/* libraft alone would go on with the entries before the damage. */
static void only_a_torn_end_is_cut_off(void)
{
    char path[1200];
    struct outcomes outcomes = { 0 };
    AUTO(buf) bytes;

    buf_init(&bytes, 1u << 21);
    open_group(1);
    for (unsigned i = 1; i <= 5; i++) {
        propose(&members[0], "an entry in a batch of its own", &outcomes);
        RUN_UNTIL(members[0].applied == i);
    }
    close_consensus(&members[0]);
    size_t end = reopen_segment(members[0].directory, &bytes);
    const size_t places[] = { 8, 16, 36, end / 2, end - 9 };
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        bytes.bytes[places[i]] ^= 1;
        CU_ASSERT_EQUAL_FATAL(open_with_segment("open-1", &bytes), -ERR_CORRUPT);
        bytes.bytes[places[i]] ^= 1;
    }
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        const struct buf truncated = { .bytes = bytes.bytes, .length = places[i] + 3 };
        CU_ASSERT_EQUAL_FATAL(open_with_segment("open-1", &truncated), -ERR_CORRUPT);
    }
    (void)text_print(path, sizeof path, "%s/open-2", members[0].directory);
    CU_ASSERT_EQUAL(file_replace(path, bytes.bytes, bytes.length, 0600, NULL), 0);
    memset(bytes.bytes + end - 24, 0, 24);
    CU_ASSERT_EQUAL_FATAL(open_with_segment("open-1", &bytes), -ERR_CORRUPT); /* it is not the last write */
    CU_ASSERT_EQUAL(unlink(path), 0);
    (void)unlink(path_of("%s/committed", members[0].directory).text); /* a torn write has never been committed */
    CU_ASSERT_EQUAL_FATAL(open_with_segment("open-1", &bytes), 0);
    RUN_UNTIL(members[0].applied == 4);
    end_all();
}

static uint64_t saved_commit_index(const struct member *member)
{
    AUTO(buf) text = { 0 };
    uint64_t index = 0;

    if (state_file_read(path_of("%s/committed", member->directory).text, &text, NULL) == 0)
        (void)state_file_number(&text, "index", &index);
    return index;
}

static void a_shorter_log_is_refused(void)
{
    struct err err;
    AUTO(buf) bytes = { .max = 1U << 21 };

    open_group(1);
    propose_many(&members[0], 20, "g");
    RUN_UNTIL(saved_commit_index(&members[0]) > 20);
    close_consensus(&members[0]);
    (void)reopen_segment(members[0].directory, &bytes);
    CU_ASSERT_EQUAL_FATAL(open_consensus(&members[0], &err), -ERR_CORRUPT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "but had reached entry"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "register --force"));
    CU_ASSERT_EQUAL_FATAL(open_with_segment("open-1", &bytes), 0);
    end_all();
}

/* An open segment has no index in its name, so libraft takes it for the beginning of the log. */
static void a_log_without_its_beginning_is_refused(void)
{
    AUTO(buf) bytes = { .max = 1U << 21 };

    open_group(1);
    propose_many(&members[0], 20, "g");
    close_consensus(&members[0]);
    (void)reopen_segment(members[0].directory, &bytes);
    (void)unlink(path_of("%s/committed", members[0].directory).text);
    CU_ASSERT_EQUAL(unlink(path_of("%s/0000000000000001-0000000000000001", members[0].directory).text), 0);
    CU_ASSERT_EQUAL(open_with_segment("open-1", &bytes), -ERR_CORRUPT);
    members[0].consensus = NULL;
    end_all();
}

/* libraft would give the indexes of the lost segment to the empty entries that an idle cluster has added. */
static void empty_entries_hide_no_lost_segment(void)
{
    struct member *member = &members[0];
    struct err err;
    AUTO(buf) newest = { .max = 1U << 21 };
    AUTO(buf) lost = { .max = 1U << 21 };

    open_group(1);
    propose_many(member, 5, "g");
    close_consensus(member);
    RUN_UNTIL(open_consensus(member, &err) == 0);
    RUN_UNTIL(leads(member) && saved_commit_index(member) > 5);
    uint64_t saved = saved_commit_index(member);
    for (unsigned i = 0; i < 10; i++)
        consensus_propose(member->consensus, NULL, 0, NULL, NULL);
    RUN_UNTIL(saved_commit_index(member) >= saved + 10);
    close_consensus(member);
    (void)reopen_segment(member->directory, &newest);
    (void)reopen_segment(member->directory, &lost);
    CU_ASSERT_EQUAL_FATAL(open_with_segment("open-1", &newest), -ERR_CORRUPT);
    member->consensus = NULL;
    end_all();
}

static unsigned count_snapshots(const struct member *member, bool removes)
{
    unsigned count = 0;

    for (AUTO(folder) files = folder_of(member->directory); folder_next(&files);)
        if (strncmp(files.name, "snapshot-", 9) == 0)
            count += !removes || unlink(files.path.text) == 0;
    return count;
}

/* Without its snapshot, the follower applies its whole log in one step, and a snapshot is due at once. */
static void a_snapshot_has_the_applied_members(void)
{
    struct member *follower = &members[1];
    struct err err;

    open_steady_group(3);
    propose_many(&members[0], 1030, "g");
    for (int round = 0; round < 2; round++) {
        RUN_UNTIL(count_snapshots(follower, false) >= 2);
        close_consensus(follower);
        (void)count_snapshots(follower, round == 0);
        CU_ASSERT_EQUAL_FATAL(open_consensus(follower, &err), 0);
        RUN_UNTIL(status_of(follower).applied_index == status_of(&members[0]).applied_index);
        propose_many(&members[0], 2, "h");
    }
    RUN_UNTIL(!status_of(follower).changing);
    end_all();
}

static void an_interrupted_founding_is_repeated(void)
{
    char directory[512], path[600];
    uint8_t metadata[32] = { [0] = 1, [8] = 1, [16] = 1 }; /* format 1, version 1, term 1, no vote */
    struct err err;

    (void)unit_path(directory, sizeof directory, "interrupted");
    CU_ASSERT_EQUAL_FATAL(mkdir(directory, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/metadata1", directory);
    FILE *file = fopen(path, "w");
    CU_ASSERT_EQUAL(fwrite(metadata, sizeof metadata, 1, file), 1);
    (void)fclose(file);
    CU_ASSERT_FALSE(consensus_exists(directory));
    /*
     * libraft creates segments in advance. A segment that was never written to is not a log, even if the metadata are
     * missing.
     */
    uint8_t segment[64] = { 0 };
    (void)snprintf(path, sizeof path, "%s/open-1", directory);
    file = fopen(path, "w");
    CU_ASSERT_EQUAL(fwrite(segment, sizeof segment, 1, file), 1);
    (void)fclose(file);
    CU_ASSERT_FALSE(consensus_exists(directory));
    CU_ASSERT_FALSE(consensus_holds(directory));
    CU_ASSERT_EQUAL(consensus_bootstrap(directory, 1, "127.0.0.1:1", &err), 0);
    CU_ASSERT(consensus_exists(directory) && consensus_holds(directory));
}

/*
 * Otherwise libraft would begin with an empty log, and the entries that it had confirmed would be lost without notice.
 */
static void a_vote_alone_is_no_log(void)
{
    char path[1200];
    struct err err;

    open_group(1);
    propose_many(&members[0], 20, "v");
    close_consensus(&members[0]);
    CU_ASSERT(consensus_holds(members[0].directory));
    DIR *directory = opendir(members[0].directory);
    CU_ASSERT_PTR_NOT_NULL_FATAL(directory);
    for (struct dirent *entry; (entry = readdir(directory));) {
        (void)snprintf(path, sizeof path, "%s/%s", members[0].directory, entry->d_name);
        if (strncmp(entry->d_name, "metadata", 8) != 0 && entry->d_name[0] != '.')
            CU_ASSERT_EQUAL(unlink(path), 0);
    }
    (void)closedir(directory);
    CU_ASSERT_FALSE(consensus_holds(members[0].directory));
    RUN_UNTIL(open_consensus(&members[0], &err) == 0);
    close_consensus(&members[0]);
    end_all();
}

/* Members that can read the entry have applied it. A member that skipped it would have another state from then on. */
static void an_unreadable_entry_is_not_skipped(void)
{
    struct outcomes outcomes = { 0 };
    struct err err;

    upgraded = false;
    open_group(1);
    propose_many(&members[0], 3, "p");
    propose(&members[0], LATER, &outcomes);
    propose(&members[0], "after", &outcomes);
    RUN_UNTIL(status_of(&members[0]).role == CONSENSUS_DOWN);
    CU_ASSERT(status_of(&members[0]).outdated);
    CU_ASSERT_PTR_NOT_NULL(strstr(status_of(&members[0]).problem, "upgrade this node"));
    CU_ASSERT_EQUAL(members[0].applied, 3);
    close_consensus(&members[0]);
    upgraded = true;
    CU_ASSERT_EQUAL(open_consensus(&members[0], &err), 0);
    RUN_UNTIL(members[0].applied == 5);
    CU_ASSERT_FALSE(status_of(&members[0]).outdated);
    end_all();
}

static void settings_are_checked(void)
{
    struct consensus_config config = {
        .directory = "/nonexistent", .id = 1, .address = "x:1", .election_timeout_ms = 1000, .heartbeat_ms = 100
    };
    struct consensus_callbacks callbacks = { 0 };
    struct consensus *consensus;
    struct err err;

    loop_start();
    memset(members, 0, sizeof members);
    CU_ASSERT_EQUAL(consensus_open(&consensus, &loop, &config, &callbacks, &err), -ERR_SYSTEM);
    config.heartbeat_ms = 400;
    CU_ASSERT_EQUAL(consensus_open(&consensus, &loop, &config, &callbacks, &err), -ERR_CONFIG);
    config.election_timeout_ms = 100;
    CU_ASSERT_EQUAL(consensus_open(&consensus, &loop, &config, &callbacks, &err), -ERR_CONFIG);
    config.id = 0;
    CU_ASSERT_EQUAL(consensus_open(&consensus, &loop, &config, &callbacks, &err), -ERR_CONFIG);
    end_all();
}

/* A limit on the size of files replaces a failing disk: from now on writes beyond `bytes` fail. */
static void limit_files(rlim_t bytes)
{
    struct rlimit limit;

    (void)signal(SIGXFSZ, SIG_IGN);
    CU_ASSERT_EQUAL(getrlimit(RLIMIT_FSIZE, &limit), 0);
    limit.rlim_cur = bytes;
    CU_ASSERT_EQUAL(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

static void a_failing_disk_ends_it_in_order(void)
{
    struct outcomes outcomes = { 0 };
    char big[8192];
    struct err err;

    memset(big, 'x', sizeof big - 1);
    big[sizeof big - 1] = '\0';
    open_group(1);
    propose_many(&members[0], 3, "h");
    limit_files(4096);
    for (int i = 0; i < 5; i++)
        propose(&members[0], big, &outcomes);
    RUN_UNTIL(status_of(&members[0]).role == CONSENSUS_DOWN && outcomes.calls == 5);
    CU_ASSERT_EQUAL(outcomes.unknown, 5);
    CU_ASSERT_PTR_NOT_NULL(strstr(status_of(&members[0]).problem, "could not write the raft log"));
    propose(&members[0], "after", &outcomes);
    RUN_UNTIL(outcomes.refused == 1);
    limit_files(RLIM_INFINITY);
    close_consensus(&members[0]);
    CU_ASSERT_EQUAL(open_consensus(&members[0], &err), 0);
    RUN_UNTIL(leads(&members[0]));
    CU_ASSERT(members[0].applied >= 3);
    end_all();
}

static void a_vote_that_cannot_be_written_is_not_cast(void)
{
    struct err err;

    open_group(2);
    limit_files(16); /* terms and votes are files of 32 bytes */
    CU_ASSERT_EQUAL(consensus_transfer(members[0].consensus, 2, &err), 0);
    RUN_UNTIL(status_of(&members[1]).role == CONSENSUS_DOWN);
    CU_ASSERT_PTR_NOT_NULL(strstr(status_of(&members[1]).problem, "could not write the raft term"));
    CU_ASSERT_FALSE(leads(&members[1]));
    limit_files(RLIM_INFINITY);
    close_consensus(&members[1]);
    CU_ASSERT_EQUAL(open_consensus(&members[1], &err), 0);
    RUN_UNTIL(leads(&members[0]) || leads(&members[1]));
    end_all();
}

static const struct unit_test tests[] = {
    { "an entry survives encoding, and nothing else passes for one", entries_survive_decoding },
    { "any damage to a snapshot is noticed", damaged_snapshots_are_noticed },
    { "an entry that this version cannot read is not skipped", an_unreadable_entry_is_not_skipped },
    { "wrong settings are refused", settings_are_checked },
    { "an interrupted founding can be repeated", an_interrupted_founding_is_repeated },
    { "where only a vote is left, the log was lost", a_vote_alone_is_no_log },
    { "a damaged log is refused with advice", damage_is_refused_with_advice },
    { "a damaged open segment is refused, and a torn end is cut off", only_a_torn_end_is_cut_off },
    { "a log that has become shorter is refused", a_shorter_log_is_refused },
    { "a log without its first segment is refused", a_log_without_its_beginning_is_refused },
    { "empty entries do not hide the loss of a segment", empty_entries_hide_no_lost_segment },
    { "a snapshot has the members that were applied", a_snapshot_has_the_applied_members },
    { "a failing disk ends a member in order, with a reason", a_failing_disk_ends_it_in_order },
    { "a vote that cannot be written is not cast", a_vote_that_cannot_be_written_is_not_cast },
};

const struct unit_suite suite_consensus_store = UNIT_SUITE("consensus_store", tests);
