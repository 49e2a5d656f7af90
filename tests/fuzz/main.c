/* main.c - the entry points of libFuzzer: `fuzz --target=NAME CORPUS [-option=value...]`. See fuzz.h. */
#include "fuzz.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/log.h"
#include "unit/unit.h"
#include "upgrade/step_hash.h"

#define TARGET_OPTION "--target="
#define SEED_MARKS 16384
#define STEPS_BYTES_MAX (16u << 20)

#define TARGET(name) extern const struct fuzz_target target_##name;
#include "fuzz/targets.inc"
#undef TARGET

static const struct {
    const char *name;
    const struct fuzz_target *target;
} targets[] = {
#define TARGET(name) { #name, &target_##name },
#include "fuzz/targets.inc"
#undef TARGET
};

int LLVMFuzzerInitialize(const int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static const struct fuzz_target *target;
static const char *corpus;

/* libFuzzer keeps and changes only inputs that reach something new, and gcc's objects do not tell it what they reach.
 * So each seed reaches a counter of its own. */
static bool is_seed[SEED_MARKS];
__attribute__((used, section("__libfuzzer_extra_counters"))) static uint8_t seed_counters[SEED_MARKS];

void fuzz_seed(const void *bytes, size_t length)
{
    uint64_t hash = step_hash(bytes, length);
    char path[1024];

    is_seed[hash % SEED_MARKS] = true;
    (void)snprintf(path, sizeof path, "%s/seed-%016" PRIx64, corpus, hash);
    FILE *file = fopen(path, "we");
    bool written = file && (length == 0 || fwrite(bytes, length, 1, file) == 1);
    if (!file || fclose(file) != 0 || !written) {
        perror(path);
        exit(EXIT_FAILURE);
    }
}

void fuzz_seed_for(unsigned choice, const void *bytes, size_t length)
{
    AUTO(buf) seed = { .max = FUZZ_BYTES_MAX };

    buf_put_u8(&seed, (uint8_t)choice);
    buf_put(&seed, bytes, length);
    fuzz_seed(seed.bytes, seed.length);
}

void fuzz_read(const char *path, struct buf *ret)
{
    struct err err;

    if (file_read(path, ret, &err) < 0) {
        (void)fprintf(stderr, "%s\n", err.text);
        exit(EXIT_FAILURE);
    }
}

char *fuzz_text(const uint8_t *bytes, size_t length)
{
    char *text = calloc(1, length + 1);

    assert(text);
    return length > 0 ? memcpy(text, bytes, length) : text;
}

void fuzz_expect_same(const struct buf *buf, const uint8_t *bytes, size_t length)
{
    assert(!buf->failed && buf->length == length && (length == 0 || memcmp(buf->bytes, bytes, length) == 0));
}

static void read_hex(const char *hex, struct buf *ret)
{
    for (; hex && hex[0] && hex[1]; hex += 2)
        buf_put_u8(ret, (uint8_t)strtoul((const char[]){ hex[0], hex[1], '\0' }, NULL, 16));
}

void fuzz_each_step(uint32_t format, void (*visit)(const struct buf *state, const struct buf *entry))
{
    char path[64];
    AUTO(buf) text = { .max = STEPS_BYTES_MAX };

    (void)snprintf(path, sizeof path, "tests/golden/format/%" PRIu32 "/steps.txt", format);
    fuzz_read(path, &text);
    buf_put_u8(&text, 0);
    for (char *rest = (char *)text.bytes, *line; (line = strsep(&rest, "\n")) && *line;) {
        AUTO(buf) state = { .max = FUZZ_BYTES_MAX };
        AUTO(buf) entry = { .max = FUZZ_BYTES_MAX };
        (void)strsep(&line, "\t"); /* the mark, */
        (void)strsep(&line, "\t"); /* and the class */
        read_hex(strsep(&line, "\t"), &state);
        read_hex(strsep(&line, "\t"), &entry);
        visit(&state, &entry);
    }
}

/* The helpers of the unit tests make the seeds. Here each of their checks ends the program. */
CU_BOOL(CU_assertImplementation)
(CU_BOOL bValue, unsigned int uiLine, const char *strCondition, const char *strFile, const char *strFunction,
 CU_BOOL bFatal)
{
    (void)strFunction;
    (void)bFatal;
    if (bValue)
        return bValue;
    (void)fprintf(stderr, "%s:%u: %s\n", strFile, uiLine, strCondition);
    abort();
}

/* libFuzzer passes over options that begin with two dashes. If a file takes the place of the corpus, it is only run. */
int LLVMFuzzerInitialize(const int *argc, char ***argv)
{
    const char *option = *argc >= 3 ? (*argv)[1] : "";
    char inside[1024];

    for (size_t i = 0; i < ARRAY_LEN(targets) && strncmp(option, TARGET_OPTION, strlen(TARGET_OPTION)) == 0; i++)
        if (strcmp(option + strlen(TARGET_OPTION), targets[i].name) == 0)
            target = targets[i].target;
    if (!target) {
        (void)fputs("usage: fuzz " TARGET_OPTION "NAME DIRECTORY|FILE [-option=value...]\n", stderr);
        exit(EXIT_FAILURE);
    }
    log_set_level(LOG_ERROR);
    corpus = (*argv)[2];
    (void)snprintf(inside, sizeof inside, "%s/.", corpus);
    if (file_exists(inside))
        target->seeds();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    size_t mark = step_hash(bytes, length) % SEED_MARKS;

    seed_counters[mark] = is_seed[mark];
    target->run(bytes, length);
    return 0;
}
