/* fuzz_snapshots.c - the state in every format, and the envelopes of snapshots and entries. */
#include "fuzz.h"

#include "consensus/envelope.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "unit/agreed_steps.h"
#include "unit/fill.h"

#define RANDOM_STATES 12
#define STEPS_EVERY 8

enum form { FORM_STATE, FORM_SNAPSHOT, FORM_ENTRY, FORMS };

static void seed_state(const struct buf *state)
{
    AUTO(buf) snapshot = { .max = FUZZ_BYTES_MAX };

    fuzz_seed_for(FORM_STATE, state->bytes, state->length);
    if (snapshot_encode(&snapshot, state->bytes, state->length, NULL) == 0)
        fuzz_seed_for(FORM_SNAPSHOT, snapshot.bytes, snapshot.length);
}

static void seed_step(const struct buf *state, const struct buf *entry)
{
    static uint8_t wrapped[2 * COMMAND_BYTES_MAX];
    static unsigned count;

    if (count++ % STEPS_EVERY != 0)
        return;
    seed_state(state);
    entry_encode(wrapped, entry->bytes, entry->length);
    fuzz_seed_for(FORM_ENTRY, wrapped, entry_size(entry->length));
}

static void make_seeds(void)
{
    static struct cluster cluster;

    rand_seed(&chance, 1);
    fuzz_each_step(0, seed_step);
    fuzz_each_step(1, seed_step);
    for (uint32_t i = 0; i < RANDOM_STATES; i++) {
        AUTO(buf) state = { .max = (size_t)SNAPSHOT_BYTES_MAX };
        if (i < FORMAT_NEWEST) {
            agreed_four(&cluster, 1);
            cluster.format = i + 1;
        } else {
            fill_cluster(&cluster, 2);
        }
        cluster_encode(&cluster, &state);
        seed_state(&state);
    }
}

/* What was read can be checked, and is written again as it was. Format 0 has fields that today's state has not. */
static void read_state(const uint8_t *bytes, size_t length)
{
    static struct cluster cluster;
    AUTO(buf) again = { .max = FUZZ_BYTES_MAX };
    struct err err;

    if (cluster_decode(bytes, length, &cluster, &err) < 0)
        return;
    (void)cluster_check(&cluster);
    cluster_encode(&cluster, &again);
    if (cluster.origin != ORIGIN_FORMAT0_OPEN)
        fuzz_expect_same(&again, bytes, length);
}

static void run(const uint8_t *bytes, size_t length)
{
    AUTO(buf) state = { .max = (size_t)SNAPSHOT_BYTES_MAX };
    const uint8_t *inside;
    size_t size;
    struct err err;

    if (length-- == 0)
        return;
    enum form form = *bytes++ % FORMS;
    if (form == FORM_STATE)
        read_state(bytes, length);
    else if (form == FORM_SNAPSHOT && snapshot_decode(&state, bytes, length, &err) == 0)
        read_state(state.bytes, state.length);
    else if (form == FORM_ENTRY && entry_decode(bytes, length, &inside, &size, &err) == 0)
        assert(inside >= bytes && size <= (size_t)(bytes + length - inside));
}

const struct fuzz_target target_snapshots = { make_seeds, run };
