/* test_volume_stamps.c - a regular check reads few of many tablespaces, and still finds each fault of any at once. */
#include "unit.h"

#include "base/tree.h"
#include "host_files.h"
#include "pg/files/volume_stamps.h"

#define SPACES 40
#define ROUNDS 10   /* in which each has its turn */
#define READ_MAX 5  /* in a round: four by turn, and one for the device */
#define VACANT 1000 /* the OID of the first one, which has no data */
#define VERSION "PG_15_0"

static struct volume_scan scan;

static struct path space_path(uint32_t oid, const char *below)
{
    return path_of("%s/%" PRIu32 "/" VERSION "%s", host_top, oid, below);
}

static struct path link_path(uint32_t oid)
{
    return path_of("%s/data/pg_tblspc/%" PRIu32, host_top, oid);
}

static struct path stamp_path(const struct volume *volume, uint64_t count)
{
    return space_path(volume->oid, text_of("/pgsql_tmp.raftmgr-%" PRIx64 "-%" PRIx64, volume->record.id, count).text);
}

static void fill(uint32_t oid)
{
    CU_ASSERT_EQUAL(mkdir(space_path(oid, "/5").text, 0700), 0);
    CU_ASSERT_EQUAL(file_write(space_path(oid, "/5/16384").text, "rows", 4, 0600, NULL), 0);
}

/* Returns how many volumes the round has read. */
static uint32_t check(uint32_t round)
{
    uint32_t count = 0;

    scan.round = round;
    volume_stamps_scan(&scan);
    CU_ASSERT_FATAL(scan.valid && scan.count == SPACES);
    for (uint32_t i = 0; i < scan.count; i++)
        count += !scan.volumes[i].glanced;
    return count;
}

static void advance(void)
{
    CU_ASSERT_EQUAL_FATAL(scan.fault, VOLUME_OK);
    CU_ASSERT_EQUAL(volume_stamps_advance(&scan, NULL), 0);
}

static void begin(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(file_make_directory(path_parent(link_path(1).text).text, 0700 | FILE_PARENTS, NULL), 0);
    host_make_data();
    host_put_control(CONTROL_IN_PRODUCTION);
    for (uint32_t oid = VACANT; oid < VACANT + SPACES; oid++) {
        CU_ASSERT_EQUAL(file_make_directory(space_path(oid, "").text, 0700 | FILE_PARENTS, NULL), 0);
        CU_ASSERT_EQUAL(symlink(path_parent(space_path(oid, "").text).text, link_path(oid).text), 0);
        if (oid != VACANT)
            fill(oid);
    }
    volume_scan_release(&scan);
    scan = (struct volume_scan){ .node_id = 1, .server = 7, .runs = true };
    host_path("data", scan.data_directory);
    CU_ASSERT_EQUAL(check(1), SPACES);
    advance();
}

/* Returns a tablespace, with data or without, that scan.round does not read. */
static struct volume find_glanced(bool has_data)
{
    for (uint32_t round = 1; round <= ROUNDS; round++) {
        (void)check(round);
        for (uint32_t i = 0; i < scan.count; i++)
            if (scan.volumes[i].glanced && (scan.volumes[i].oid != VACANT) == has_data)
                return scan.volumes[i];
    }
    CU_FAIL("each round reads it");
    return (struct volume){ 0 };
}

static void each_has_its_turn(void)
{
    uint64_t highest = 0;

    begin("turns");
    for (uint32_t round = 1; round <= ROUNDS; round++) {
        CU_ASSERT(check(round) <= READ_MAX && !scan.outdated);
        advance();
    }
    CU_ASSERT(check(0) == SPACES && scan.fault == VOLUME_OK && !scan.outdated);
    for (const struct volume *volume = scan.volumes; volume < scan.volumes + scan.count; volume++) {
        CU_ASSERT(volume->oid == VACANT ? volume->found.highest == 0 : volume->found.highest >= 2);
        highest = volume->found.highest > highest ? volume->found.highest : highest;
    }
    CU_ASSERT_EQUAL(highest, 1 + ROUNDS); /* so a snapshot of the device is outdated after one round */
}

static void news_advance_all_stamps(void)
{
    uint64_t control[HOST_CONTROL_BYTES / 8] = { 1, 1300, CONTROL_IN_PRODUCTION, 0, 0x2000128, 0x2000128, 5 };

    begin("news");
    host_put_control_numbers(control);
    CU_ASSERT(check(1) == SPACES && scan.outdated);
    advance();
    scan.server++;
    CU_ASSERT(check(1) == SPACES && scan.outdated);
    advance();
    fill(find_glanced(false).oid);
    CU_ASSERT(check(scan.round) == SPACES && scan.outdated);
    advance();
    CU_ASSERT(check(1) <= READ_MAX);
    scan.starts = true;
    CU_ASSERT_EQUAL(check(1), SPACES);
    scan.starts = scan.runs = false;
    CU_ASSERT_EQUAL(check(1), SPACES);
}

static void cause(const struct volume *volume, enum volume_fault fault)
{
    const struct path directory = space_path(volume->oid, "");
    const struct path former = space_path(volume->oid, ".former");
    const struct path stamp = stamp_path(volume, volume->record.count);

    if (fault == VOLUME_OLDER || fault == VOLUME_NEWER)
        CU_ASSERT_EQUAL(rename(stamp.text, stamp_path(volume, fault == VOLUME_OLDER ? 1 : 9).text), 0);
    if (fault == VOLUME_UNLINKED)
        CU_ASSERT_EQUAL(unlink(link_path(volume->oid).text), 0);
    if (fault == VOLUME_MISSING || fault == VOLUME_EXCHANGED || fault == VOLUME_UNSTAMPED)
        CU_ASSERT_EQUAL(rename(directory.text, former.text), 0);
    (void)usleep(20000); /* creation times have steps of a clock tick */
    if (fault == VOLUME_EXCHANGED)
        CU_ASSERT_EQUAL(tree_copy(former.text, directory.text, 0, NULL, NULL), 0);
    if (fault == VOLUME_UNSTAMPED)
        CU_ASSERT_EQUAL(mkdir(directory.text, 0700), 0);
}

static void a_fault_does_not_wait_for_its_turn(void)
{
    static const enum volume_fault faults[] = { VOLUME_MISSING, VOLUME_UNLINKED, VOLUME_UNSTAMPED,
                                                VOLUME_OLDER,   VOLUME_NEWER,    VOLUME_EXCHANGED };

    for (size_t i = 0; i < ARRAY_LEN(faults); i++) {
        begin(text_of("fault-%zu", i).text);
        (void)check(0);
        advance();
        const struct volume volume = find_glanced(true);
        cause(&volume, faults[i]);
        (void)check(scan.round);
        CU_ASSERT(scan.fault == faults[i] && scan.faulty.oid == volume.oid);
    }
}

static void a_removed_stamp_is_no_fault(void)
{
    begin("cleaned");
    const struct volume volume = find_glanced(true);
    CU_ASSERT_EQUAL(rmdir(stamp_path(&volume, volume.record.count).text), 0);
    CU_ASSERT(check(scan.round) == SPACES && scan.tolerated);
    advance();
    CU_ASSERT(file_exists(stamp_path(&volume, volume.record.count + 1).text));
    volume_scan_release(&scan);
}

static const struct unit_test tests[] = {
    { "each tablespace has its turn, and a stamp of the device advances in each round", each_has_its_turn },
    { "a checkpoint, a start, a stop and the first data advance all stamps", news_advance_all_stamps },
    { "a fault does not wait for the turn of its tablespace", a_fault_does_not_wait_for_its_turn },
    { "a removed stamp is no fault, and is made again", a_removed_stamp_is_no_fault },
};
const struct unit_suite suite_volume_stamps = UNIT_SUITE("volume_stamps", tests);
