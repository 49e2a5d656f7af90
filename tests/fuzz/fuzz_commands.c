/*
 * fuzz_commands.c - entries of the log, of every format: they are read, checked as proposals, and applied.
 *
 * An input is a byte that chooses the first state, perhaps that state, and entries. Each has its length before it.
 */
#include "fuzz.h"

#include "core/log/apply.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/log/format0.h"
#include "core/log/proposal.h"
#include "unit/agreed_change.h"
#include "unit/any_command.h"
#include "unit/fill_command.h"

#define ENTRIES_MAX 16
#define RANDOM_LOGS 24

enum first_state { FIRST_EMPTY, FIRST_GIVEN, FIRST_FIVE /* and one more for each later format */ };
#define FIRST_STATES (FIRST_FIVE + 1 + FORMAT_NEWEST - FORMAT_OLDEST)

static void five_in_format(uint32_t format, struct cluster *ret)
{
    static struct cluster five;

    if (five.cluster_id == 0) {
        agreed_four(&five, 1);
        agreed_grow(&five, D);
    }
    *ret = five;
    ret->format = format;
}

static void put_part(struct buf *to, const struct buf *part)
{
    buf_put_u32(to, (uint32_t)part->length);
    buf_put(to, part->bytes, part->length);
}

static void put_command(struct buf *to, const struct command *command)
{
    AUTO(buf) entry = { .max = COMMAND_BYTES_MAX };

    command_encode(command, &entry);
    put_part(to, &entry);
}

static void seed_step(const struct buf *state, const struct buf *entry)
{
    AUTO(buf) seed = { .max = FUZZ_BYTES_MAX };

    put_part(&seed, state);
    put_part(&seed, entry);
    fuzz_seed_for(FIRST_GIVEN, seed.bytes, seed.length);
}

static void seed_log(uint32_t format)
{
    static struct cluster cluster;
    AUTO(buf) seed = { .max = FUZZ_BYTES_MAX };

    five_in_format(format, &cluster);
    for (int i = 0; i < ENTRIES_MAX; i++) {
        struct command command = any_command(&chance, &cluster);
        command.format = command_since(command.kind) > format ? command_since(command.kind) : format;
        put_command(&seed, &command);
        (void)cluster_apply(&cluster, &command, NULL);
    }
    fuzz_seed_for(FIRST_FIVE + format - FORMAT_OLDEST, seed.bytes, seed.length);
}

/* Chance alone does not come as far as COMMIT. */
static void seed_change(enum change_kind kind)
{
    static struct cluster cluster;
    AUTO(buf) seed = { .max = FUZZ_BYTES_MAX };

    five_in_format(FORMAT_NEWEST, &cluster);
    struct command command = agreed_open(&cluster, (struct change_wish){ .kind = kind }, D);
    for (int i = 0; i < ENTRIES_MAX; i++) {
        command.format = FORMAT_NEWEST;
        put_command(&seed, &command);
        (void)cluster_apply(&cluster, &command, NULL);
        command = change_is_open(&cluster.change) ? agreed_change_next(&cluster)
                                                  : agreed_part(&cluster, A + i % D, WORK_SWITCH);
    }
    assert(cluster.generation.no == 1);
    fuzz_seed_for(FIRST_STATES - 1, seed.bytes, seed.length);
}

static void make_seeds(void)
{
    static struct command command;

    rand_seed(&chance, 1);
    seed_change(CHANGE_UPGRADE);
    seed_change(CHANGE_RESTORE);
    fuzz_each_step(0, seed_step);
    fuzz_each_step(1, seed_step);
    for (uint32_t i = 0; i < RANDOM_LOGS; i++)
        seed_log(FORMAT_OLDEST + i % (FIRST_STATES - FIRST_FIVE));
    for (enum command_kind kind = 1; kind < COMMAND_COUNT; kind++) {
        AUTO(buf) seed = { .max = FUZZ_BYTES_MAX };
        fill_command(&command, kind);
        put_command(&seed, &command);
        fuzz_seed_for(FIRST_STATES - 1, seed.bytes, seed.length);
    }
}

/* NULL: the input ends here. */
static const uint8_t *take_part(struct cursor *input, size_t *ret_length)
{
    *ret_length = cursor_u32(input);
    if (input->failed || *ret_length > input->length - input->at)
        return NULL;
    input->at += *ret_length;
    return input->bytes + input->at - *ret_length;
}

static void take_first_state(struct cursor *input, struct cluster *ret)
{
    unsigned first = cursor_u8(input) % FIRST_STATES;
    size_t length = 0;
    const uint8_t *state = first == FIRST_GIVEN ? take_part(input, &length) : NULL;

    if (first >= FIRST_FIVE)
        five_in_format(FORMAT_OLDEST + first - FIRST_FIVE, ret);
    else if (!state || cluster_decode(state, length, ret, NULL) < 0 || ret->cluster_id == 0 || cluster_check(ret))
        memset(ret, 0, sizeof *ret);
}

/* A decoder accepts exactly what the encoder writes. */
static void read_as_proposal(const struct cluster *cluster, const uint8_t *bytes, size_t length)
{
    static struct command command;
    AUTO(buf) again = { .max = COMMAND_BYTES_MAX };
    struct err err;

    if (command_decode(bytes, length, &command, &err) < 0)
        return;
    command_encode(&command, &again);
    fuzz_expect_same(&again, bytes, length);
    (void)proposal_check(cluster, &command, command.raft_id, &err);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        (void)proposal_check_sender(&cluster->members[i], &command, &err);
}

/* Whatever the entries were, a member can start from the snapshot of the state that they lead to. */
static void run(const uint8_t *bytes, size_t length)
{
    static struct cluster cluster;
    static struct applied_entry applied;
    struct cursor input = cursor_of(bytes, length);
    AUTO(buf) state = { .max = (size_t)SNAPSHOT_BYTES_MAX };
    const uint8_t *entry;
    size_t size;

    take_first_state(&input, &cluster);
    for (int i = 0; i < ENTRIES_MAX && (entry = take_part(&input, &size)); i++) {
        read_as_proposal(&cluster, entry, size);
        if (cluster_apply_entry(&cluster, entry, size, &applied, NULL) < 0)
            return;
    }
    if (cluster.cluster_id == 0 || cluster.origin == ORIGIN_FORMAT0_OPEN)
        return;
    cluster_encode(&cluster, &state);
    assert(!state.failed && cluster_decode(state.bytes, state.length, &cluster, NULL) == 0 && !cluster_check(&cluster));
}

const struct fuzz_target target_commands = { make_seeds, run };
