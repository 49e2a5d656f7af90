/* test_pg_formats.c - pg_control and the state of a slot: nothing is read or changed that is not known. */
#include "pg/files/formats.h"

#include "pg/files/slot_file.h"

#include "host_files.h"

#define VERSION_AT 8
#define SLOT_BYTES 200

static void put_u32(uint8_t *bytes, size_t at, uint32_t value)
{
    memcpy(bytes + at, &value, sizeof value);
}

/* A crashed primary on timeline 5, whose minimum recovery point is 0/48A8BC8 and whose max_connections is 150. */
static void make_control(uint8_t *bytes, uint32_t version, size_t recovery_at, size_t checksum_at)
{
    const struct control_head head = { 7300000000000000001, version, 0, CONTROL_IN_PRODUCTION, 0, 0x60, 0x28, 5 };

    memset(bytes, 0, HOST_CONTROL_BYTES);
    memcpy(bytes, &head, offsetof(struct control_head, catalog) + sizeof head.catalog);
    put_u32(bytes, 16, head.state);
    put_u32(bytes, 48, head.timeline);
    put_u32(bytes, recovery_at, 0x48A8BC8);
    put_u32(bytes, recovery_at + 44, 150);
    put_u32(bytes, checksum_at, crc_of(bytes, checksum_at));
}

static void each_version_is_read(void)
{
    static const size_t rows[][3] = { { 1300, 136, 288 }, { 1700, 136, 288 }, { 1800, 136, 292 }, { 1905, 144, 308 } };
    uint8_t bytes[HOST_CONTROL_BYTES];
    struct control control;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        make_control(bytes, (uint32_t)rows[i][0], rows[i][1], rows[i][2]);
        CU_ASSERT_EQUAL_FATAL(control_parse(bytes, sizeof bytes, &control, NULL), 0);
        CU_ASSERT(control.system_identifier == 7300000000000000001 && control.timeline.no == 5 && control.is_whole);
        CU_ASSERT(control.minimum.at == 0x48A8BC8 && control.required.values[0] == 150);
    }
    make_control(bytes, 1700, 136, 296); /* a build with more fields */
    CU_ASSERT(control_parse(bytes, sizeof bytes, &control, NULL) == 0 && !control.is_whole);
    make_control(bytes, 2000, 152, 320);
    CU_ASSERT_EQUAL_FATAL(control_parse(bytes, sizeof bytes, &control, NULL), 0);
    CU_ASSERT(control.timeline.no == 5 && !control.is_whole && control.minimum.at == 0);
}

static void an_erased_checkpoint_is_no_position(void)
{
    static const uint64_t rows[][2] = { { 0xDEAD, 0x2000028 }, { 0x200DEA8, 0x200DEA8 } };
    const uint64_t redo = 0x2000028;
    uint8_t bytes[HOST_CONTROL_BYTES];
    struct control control;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        make_control(bytes, 1800, 136, 292);
        memcpy(bytes + offsetof(struct control_head, checkpoint), &rows[i][0], sizeof rows[i][0]);
        memcpy(bytes + offsetof(struct control_head, redo), &redo, sizeof redo);
        put_u32(bytes, 292, crc_of(bytes, 292));
        CU_ASSERT(control_parse(bytes, sizeof bytes, &control, NULL) == 0 && control.checkpoint.at == rows[i][1]);
    }
}

static void a_strange_control_file_is_refused(void)
{
    uint8_t bytes[HOST_CONTROL_BYTES];
    struct control control;

    make_control(bytes, 1201, 136, 288);
    CU_ASSERT_EQUAL(control_parse(bytes, sizeof bytes, &control, NULL), -ERR_CORRUPT);
    make_control(bytes, 1300, 136, 288);
    CU_ASSERT_EQUAL(control_parse(bytes, 20, &control, NULL), -ERR_CORRUPT);
    bytes[137] ^= 1;
    CU_ASSERT_EQUAL(control_parse(bytes, sizeof bytes, &control, NULL), -ERR_CORRUPT);
    put_u32(bytes, 16, 7);
    put_u32(bytes, 288, crc_of(bytes, 288));
    CU_ASSERT_EQUAL(control_parse(bytes, sizeof bytes, &control, NULL), -ERR_CORRUPT);
}

static void make_data(const char *name)
{
    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL(file_make_directory(path_of("%s/data/global", host_top).text, 0700 | FILE_PARENTS, NULL), 0);
    host_make_directory("data/pg_replslot");
    host_make_directory("data/pg_replslot/one");
}

static void only_a_known_control_file_is_changed(void)
{
    uint8_t bytes[HOST_CONTROL_BYTES];
    char data[PATH_SIZE];
    struct control control;

    make_data("control");
    host_path("data", data);
    make_control(bytes, 2000, 152, 320);
    host_put_bytes("data/global/pg_control", bytes, sizeof bytes, 0600);
    CU_ASSERT_EQUAL(control_note_recovered(data, (struct lsn){ 0x5000000 }, NULL), -ERR_CORRUPT);
    CU_ASSERT(control_read(data, &control, NULL) == 0 && control.state == CONTROL_IN_PRODUCTION);
    make_control(bytes, 1905, 144, 308);
    host_put_bytes("data/global/pg_control", bytes, sizeof bytes, 0600);
    CU_ASSERT_EQUAL(control_note_recovered(data, (struct lsn){ 0x5000000 }, NULL), 0);
    CU_ASSERT(control_read(data, &control, NULL) == 0 && control.state == CONTROL_SHUT_DOWN_IN_RECOVERY);
    CU_ASSERT(control.minimum.at == 0x5000000 && control.minimum_timeline.no == 5);
}

/* A logical slot of this version. One byte is changed afterwards, unless `damaged_at` is SLOT_BYTES. */
static bool read_slot(uint32_t version, size_t damaged_at, struct slot_file *ret)
{
    uint8_t bytes[SLOT_BYTES + 1] = { 0 };
    char data[PATH_SIZE];

    put_u32(bytes, 0, SLOT_MAGIC_NUMBER);
    put_u32(bytes, VERSION_AT, version);
    put_u32(bytes, 12, SLOT_BYTES - 16);
    put_u32(bytes, SLOT_DATABASE_AT, 5);
    put_u32(bytes, 4, crc_of(bytes + VERSION_AT, SLOT_BYTES - VERSION_AT));
    bytes[damaged_at] ^= 1;
    host_put_bytes("data/pg_replslot/one/state", bytes, SLOT_BYTES, 0600);
    host_path("data", data);
    return slot_file_read(data, "one", ret);
}

static void only_a_known_slot_is_changed(void)
{
    struct slot_file slot;
    char data[PATH_SIZE];

    make_data("slot");
    host_path("data", data);
    CU_ASSERT_FALSE(read_slot(5, 0, &slot));
    CU_ASSERT_FALSE(read_slot(5, 100, &slot));
    CU_ASSERT_FATAL(read_slot(6, SLOT_BYTES, &slot));
    slot.is_logical = false;
    CU_ASSERT_EQUAL(slot_file_write(data, "one", &slot, NULL), -ERR_CORRUPT);
    CU_ASSERT(slot_file_read(data, "one", &slot) && slot.is_logical);
    CU_ASSERT_FATAL(read_slot(5, SLOT_BYTES, &slot));
    slot.is_logical = false;
    slot.is_synced = true;
    CU_ASSERT_EQUAL(slot_file_write(data, "one", &slot, NULL), 0);
    CU_ASSERT(slot_file_read(data, "one", &slot) && !slot.is_logical && slot.is_synced && slot.lasts);
}

static const struct unit_test tests[] = {
    { "the checkpoint that pgBackRest erases is no position", an_erased_checkpoint_is_no_position },
    { "each version of the control file is read, a later one only in front", each_version_is_read },
    { "a control file with a wrong version, length, checksum or state is refused", a_strange_control_file_is_refused },
    { "only a known control file is changed", only_a_known_control_file_is_changed },
    { "only a slot whose magic number, checksum and version are known is changed", only_a_known_slot_is_changed },
};

const struct unit_suite suite_pg_formats = UNIT_SUITE("pg_formats", tests);
