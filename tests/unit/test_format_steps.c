/*
 * test_format_steps.c - today's rules do with a command of an earlier format exactly what its release did: the same
 * result, and the same state, byte for byte. The releases recorded the steps themselves (tests/upgrade/recorder.c).
 * The steps in rules.txt are chosen so that each condition on the format matters to one: `make rule-mutants` checks
 * that.
 *
 * `make test-upgrade` records many more, and names their directory in RAFTMGR_STEPS.
 */
#include "core/log/apply.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/log/format0.h"
#include "unit.h"
#include "upgrade/step_hash.h"

#include <stdlib.h>

#define GOLDEN "tests/golden/format"
#define SHOWN_MAX 5
#define FORMAT_0_COMMANDS 20
#define FORMAT_1_COMMANDS 29
#define FORMAT_2_COMMANDS 33
#define FORMAT_3_COMMANDS 43
#define FORMAT_4_COMMANDS 46
#define FORMAT_5_COMMANDS 48
#define FORMAT_6_COMMANDS 50
#define FORMAT_7_COMMANDS 52
#define FORMAT_8_COMMANDS 52
#define RECORDED_ANEW 2 /* the newest format that `make test-upgrade` records */

enum field { FIELD_MARK, FIELD_CLASS, FIELD_STATE, FIELD_COMMAND, FIELD_RESULT, FIELD_HASH, FIELD_COUNT };

static int read_digit(char digit)
{
    return digit <= '9' ? digit - '0' : digit - 'a' + 10;
}

static void read_hex(const char *hex, struct buf *ret)
{
    buf_init(ret, SNAPSHOT_BYTES_MAX);
    for (; hex[0] && hex[1]; hex += 2)
        buf_put_u8(ret, (uint8_t)(read_digit(hex[0]) << 4 | read_digit(hex[1])));
}

static bool read_state(uint32_t format, const struct buf *bytes, struct cluster *ret_cluster)
{
    if (format == 0)
        return format0_cluster_decode(bytes->bytes, bytes->length, ret_cluster);
    return cluster_decode(bytes->bytes, bytes->length, ret_cluster, NULL) == 0 && ret_cluster->origin == ORIGIN_LATER;
}

/*
 * Whether the state has more than its own format stores. After the next FORMAT, a member that has read a snapshot would
 * then differ from one that has not.
 */
static bool has_unstored(struct cluster *cluster, const struct buf *stored)
{
    static struct cluster restored;
    AUTO(buf) kept;
    AUTO(buf) read;

    buf_init(&kept, SNAPSHOT_BYTES_MAX);
    buf_init(&read, SNAPSHOT_BYTES_MAX);
    if (cluster_decode(stored->bytes, stored->length, &restored, NULL) < 0)
        return true;
    cluster->format = restored.format = FORMAT_NEWEST;
    cluster_encode(cluster, &kept);
    cluster_encode(&restored, &read);
    return kept.length != read.length || memcmp(kept.bytes, read.bytes, kept.length) != 0;
}

/* What differs from the recorded step; NULL: nothing. */
static const char *repeat_step(uint32_t format, char *const fields[FIELD_COUNT], bool applied_kinds[UINT8_MAX + 1])
{
    static struct cluster cluster;
    static struct applied_entry applied;
    AUTO(buf) state;
    AUTO(buf) command;

    read_hex(fields[FIELD_STATE], &state);
    read_hex(fields[FIELD_COMMAND], &command);
    if (!read_state(format, &state, &cluster))
        return "the state is not read as this format";
    if (format == 0 && cluster.cluster_id != 0 && !format0_takes(&cluster, command.bytes, command.length))
        return "the command is not read as format 0";
    if (format == 0)
        applied.result = format0_apply(&cluster, command.bytes, command.length, &applied.command, applied.reason);
    else if (cluster_apply_entry(&cluster, command.bytes, command.length, &applied, NULL) < 0)
        return "the command cannot be read";
    if (applied.result != strtoul(fields[FIELD_RESULT], NULL, 10))
        return "another result";
    applied_kinds[applied.command.kind] |= applied.result == APPLY_OK;
    state.length = 0;
    if (cluster.cluster_id == 0)
        cluster.format = format > 1 ? format : 1;
    cluster_encode(&cluster, &state);
    if (step_hash(state.bytes, state.length) != strtoull(fields[FIELD_HASH], NULL, 16))
        return "another state";
    /* In format 1, KEY and PERMIT take effect in memory alone. No daemon proposes them there. */
    const bool premature = command_since(applied.command.kind) > cluster.format;
    return !premature && has_unstored(&cluster, &state) ? "the state has more than its format stores" : NULL;
}

static void repeat_file(const char *directory, uint32_t format, const char *name, bool applied_kinds[UINT8_MAX + 1])
{
    uint32_t different = 0;
    char path[PATH_SIZE];
    char *line = NULL;
    size_t size = 0;

    (void)snprintf(path, sizeof path, "%s/%" PRIu32 "/%s", directory, format, name);
    FILE *file = fopen(path, "re");
    CU_ASSERT_PTR_NOT_NULL(file);
    for (uint32_t number = 1; file && getline(&line, &size, file) > 0; number++) {
        char *fields[FIELD_COUNT];
        char *rest = line;
        for (int i = 0; i < FIELD_COUNT; i++)
            fields[i] = strsep(&rest, "\t");
        const char *difference = fields[FIELD_HASH] ? repeat_step(format, fields, applied_kinds) : "it is cut off";
        if (difference && different++ < SHOWN_MAX)
            printf("\n%s:%" PRIu32 ": %s: %s\n", path, number, fields[FIELD_CLASS], difference);
    }
    free(line);
    if (file)
        (void)fclose(file);
    CU_ASSERT_EQUAL(different, 0);
}

/* Returns how many kinds of commands have taken effect in the recorded steps. */
static uint32_t repeat_steps(uint32_t format)
{
    const char *directory = format <= RECORDED_ANEW ? getenv("RAFTMGR_STEPS") : NULL;
    bool applied_kinds[UINT8_MAX + 1] = { false };
    uint32_t kinds = 0;

    repeat_file(directory ? directory : GOLDEN, format, "steps.txt", applied_kinds);
    for (size_t i = 0; i < ARRAY_LEN(applied_kinds); i++)
        kinds += applied_kinds[i];
    repeat_file(GOLDEN, format, "rules.txt", applied_kinds);
    return kinds;
}

static void format_0_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(0), FORMAT_0_COMMANDS);
}

static void format_1_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(1), FORMAT_1_COMMANDS);
}

static void format_2_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(2), FORMAT_2_COMMANDS);
}

static void format_3_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(3), FORMAT_3_COMMANDS);
}

static void format_4_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(4), FORMAT_4_COMMANDS);
}

static void format_5_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(5), FORMAT_5_COMMANDS);
}

static void format_6_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(6), FORMAT_6_COMMANDS);
}

static void format_7_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(7), FORMAT_7_COMMANDS);
}

static void format_8_keeps_its_rules(void)
{
    CU_ASSERT_EQUAL(repeat_steps(8), FORMAT_8_COMMANDS);
}

static const struct unit_test tests[] = {
    { "each command of format 0 does what it did in its release", format_0_keeps_its_rules },
    { "each command of format 1 does what it did in its release", format_1_keeps_its_rules },
    { "each command of format 2 does what it did in its release", format_2_keeps_its_rules },
    { "each command of format 3 does what it did in its release", format_3_keeps_its_rules },
    { "each command of format 4 does what it did in its release", format_4_keeps_its_rules },
    { "each command of format 5 does what it did in its release", format_5_keeps_its_rules },
    { "each command of format 6 does what it did in its release", format_6_keeps_its_rules },
    { "each command of format 7 does what it did in its release", format_7_keeps_its_rules },
    { "each command of format 8 does what it did in its release", format_8_keeps_its_rules },
};

const struct unit_suite suite_format_steps = UNIT_SUITE("format_steps", tests);
