/*
 * recorder.c - writes down what the rules of a release do, so that today's rules can be held against it.
 *
 * It is linked into the simulator and a unit suite of that release, in front of its cluster_apply(). Each command is
 * recorded, and so are variants of it: with a changed byte, or an earlier command that comes late. Variants are applied
 * to a copy of the state. The state and the command are opaque here, so one file serves every release.
 *
 * A step is one line on standard error, with tabs between its fields:
 *
 *     step  CLASS  STATE  COMMAND  RESULT  HASH
 *
 * STATE and COMMAND are the bytes of that release in hexadecimal. HASH stands for the bytes of the state afterwards.
 * Steps with the same CLASS took the same way through the rules.
 */
#include "base/buf.h"
#include "base/err.h"
#include "upgrade/step_hash.h"

#include <ctype.h>
#include <stdalign.h>

#define OPAQUE_BYTES (512u << 10) /* room for a struct cluster, or a struct command */
#define REASON_SIZE 256
#define VARIANTS 150
#define VARIED_EACH 12 /* commands of one kind that get variants */
#define EARLIER_MAX 256
#define SEEN_MAX 65536
#define APPLIED_EACH 60 /* steps of one class that are written, if the command took effect */
#define REFUSED_EACH 4
#define SIZE_STEP 8192 /* larger states are counted apart, so that small ones do not use up their class */
#define PROPOSER_AT 2  /* after format and kind: the raft id and the start number */
#define PROPOSER_BYTES 16

struct opaque {
    alignas(max_align_t) uint8_t bytes[OPAQUE_BYTES];
};

void cluster_encode(const struct opaque *cluster, struct buf *to);
int cluster_decode(const uint8_t *bytes, size_t length, struct opaque *ret_cluster, struct err *err);
void command_encode(const struct opaque *command, struct buf *to);
int command_decode(const uint8_t *bytes, size_t length, struct opaque *ret_command, struct err *err);
int release_apply(struct opaque *cluster, const struct opaque *command, char *reason) __asm__("__real_cluster_apply");
int record_apply(struct opaque *cluster, const struct opaque *command, char *reason) __asm__("__wrap_cluster_apply");

static struct buf earlier[EARLIER_MAX];
static size_t earlier_count;

static uint32_t draw(uint32_t below)
{
    static uint64_t state = 1;

    state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(state >> 33) % below;
}

/* How often this hash was counted before. */
static uint32_t count_hash(uint64_t hash)
{
    static uint32_t seen[SEEN_MAX];

    return seen[hash % SEEN_MAX]++;
}

static void print_hex(const struct buf *bytes)
{
    for (size_t i = 0; i < bytes->length; i++)
        (void)fprintf(stderr, "%02x", bytes->bytes[i]);
    (void)fputc('\t', stderr);
}

/* The kind, the result, and the words of the reason without names and numbers. */
static void name_class(char *class, const struct buf *command, int result, const char *reason)
{
    int used = snprintf(class, REASON_SIZE, "%02d/%d/", command->bytes[1], result);
    bool quoted = false;

    for (const char *at = reason; *at && used < 60; at++) {
        quoted = quoted != (*at == '\'');
        bool hex = isxdigit((unsigned char)*at);
        if (!quoted && !hex && islower((unsigned char)*at))
            class[used++] = *at;
    }
    class[used] = '\0';
}

/* Applies the command to the state, and leaves the new state in *ret_after. True: the command took effect. */
static bool record_step(const struct buf *before, const struct buf *bytes, struct buf *ret_after)
{
    static struct opaque cluster, command;
    char reason[REASON_SIZE] = "";
    char class[REASON_SIZE];

    if (command_decode(bytes->bytes, bytes->length, &command, NULL) < 0 ||
        cluster_decode(before->bytes, before->length, &cluster, NULL) < 0)
        return false;
    int result = release_apply(&cluster, &command, reason);
    ret_after->length = 0;
    cluster_encode(&cluster, ret_after);
    name_class(class, bytes, result, reason);
    const uint64_t group = step_hash((const uint8_t *)class, strlen(class)) + ret_after->length / SIZE_STEP;
    if (count_hash(group) < (result == 0 ? APPLIED_EACH : REFUSED_EACH)) {
        (void)fprintf(stderr, "step\t%s\t", class);
        print_hex(before);
        print_hex(bytes);
        (void)fprintf(stderr, "%d\t%016" PRIx64 "\n", result, step_hash(ret_after->bytes, ret_after->length));
    }
    return result == 0;
}

static void make_variant(const struct buf *command, struct buf *ret)
{
    const struct buf *from = draw(2) == 0 ? command : &earlier[draw((uint32_t)earlier_count)];

    ret->length = 0;
    buf_put(ret, from->bytes, from->length);
    if (draw(2) == 0)
        memcpy(ret->bytes + PROPOSER_AT, command->bytes + PROPOSER_AT, PROPOSER_BYTES);
    for (uint32_t changes = draw(3); changes > 0; changes--) {
        uint32_t reach = ret->length < 100 || draw(4) == 0 ? (uint32_t)ret->length : 100;
        uint8_t *byte = &ret->bytes[draw(8) == 0 ? 1 : 1 + draw(reach - 1)];
        const uint32_t values[] = { *byte + 1u, *byte - 1u, 0, draw(32) };
        *byte = (uint8_t)values[draw(ARRAY_LEN(values))];
    }
}

/* Some variants build on each other, and so reach states that the simulator does not. */
static void record_variants(struct buf *state, const struct buf *command)
{
    static uint32_t varied[UINT8_MAX + 1];
    AUTO(buf) variant;
    AUTO(buf) after;

    buf_init(&variant, OPAQUE_BYTES);
    buf_init(&after, OPAQUE_BYTES);
    if (!record_step(state, command, &after) || varied[command->bytes[1]]++ >= VARIED_EACH)
        return;
    for (int i = 0; i < VARIANTS; i++) {
        make_variant(command, &variant);
        if (record_step(state, &variant, &after) && i > VARIANTS / 2) {
            state->length = 0;
            buf_put(state, after.bytes, after.length);
        }
    }
}

int record_apply(struct opaque *cluster, const struct opaque *command, char *reason)
{
    static char output[BUFSIZ];
    AUTO(buf) state;
    AUTO(buf) bytes;

    buf_init(&state, OPAQUE_BYTES);
    buf_init(&bytes, OPAQUE_BYTES);
    cluster_encode(cluster, &state);
    command_encode(command, &bytes);
    if (earlier_count == 0)
        (void)setvbuf(stderr, output, _IOLBF, sizeof output);
    /* Each member applies the same command to the same state. */
    if (count_hash(step_hash(state.bytes, state.length) ^ step_hash(bytes.bytes, bytes.length)) == 0) {
        struct buf *kept = &earlier[earlier_count < EARLIER_MAX ? earlier_count++ : draw(EARLIER_MAX)];
        buf_release(kept);
        buf_init(kept, OPAQUE_BYTES);
        buf_put(kept, bytes.bytes, bytes.length);
        record_variants(&state, &bytes);
    }
    return release_apply(cluster, command, reason);
}
