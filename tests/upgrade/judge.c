/*
 * judge.c - fills in what the rules of a release make of given steps. `steps --judge` links it with that release.
 *
 * It reads steps (recorder.c) from standard input, and prints them with that release's result and hash.
 */
#include "base/buf.h"
#include "base/err.h"
#include "upgrade/step_hash.h"

#include <stdalign.h>
#include <stdlib.h>

#define OPAQUE_BYTES (512U << 10) /* room for a struct cluster, or a struct command */
#define REASON_SIZE 256

struct opaque {
    alignas(max_align_t) uint8_t bytes[OPAQUE_BYTES];
};

void cluster_encode(const struct opaque *cluster, struct buf *to);
int cluster_decode(const uint8_t *bytes, size_t length, struct opaque *ret_cluster, struct err *err);
int command_decode(const uint8_t *bytes, size_t length, struct opaque *ret_command, struct err *err);
int cluster_apply(struct opaque *cluster, const struct opaque *command, char *reason);
/* The release of format 1 lacks these two. */
__attribute__((weak)) bool format0_takes(const struct opaque *cluster, const uint8_t *bytes, size_t length);
__attribute__((weak)) int format0_apply(struct opaque *cluster, const uint8_t *bytes, size_t length,
                                        struct opaque *ret_command, char *reason);

static void read_hex(const char *hex, struct buf *ret)
{
    buf_init(ret, OPAQUE_BYTES);
    for (; hex && hex[0] && hex[1]; hex += 2) {
        const char pair[] = { hex[0], hex[1], '\0' };
        buf_put_u8(ret, (uint8_t)strtoul(pair, NULL, 16));
    }
}

/* False: this release cannot read the state or the command. */
[[nodiscard]] static bool judge_step(char *line)
{
    static struct opaque cluster, command;
    char reason[REASON_SIZE];
    AUTO(buf) state;
    AUTO(buf) bytes;

    const char *mark = strsep(&line, "\t");
    const char *name = strsep(&line, "\t");
    const char *state_hex = strsep(&line, "\t");
    const char *command_hex = strsep(&line, "\t\n");
    read_hex(state_hex, &state);
    read_hex(command_hex, &bytes);
    if (!command_hex || cluster_decode(state.bytes, state.length, &cluster, NULL) < 0 ||
        command_decode(bytes.bytes, bytes.length, &command, NULL) < 0)
        return false;
    const int result = format0_takes && format0_takes(&cluster, bytes.bytes, bytes.length)
                           ? format0_apply(&cluster, bytes.bytes, bytes.length, &command, reason)
                           : cluster_apply(&cluster, &command, reason);
    state.length = 0;
    cluster_encode(&cluster, &state);
    return printf("%s\t%s\t%s\t%s\t%d\t%016" PRIx64 "\n", mark, name, state_hex, command_hex, result,
                  step_hash(state.bytes, state.length)) > 0;
}

int main(void)
{
    char *line = NULL;
    size_t size = 0;
    bool judged = true;

    while (judged && getline(&line, &size, stdin) > 0)
        judged = judge_step(line);
    if (!judged)
        (void)fprintf(stderr, "judge: this release cannot read a step\n");
    free(line);
    return judged ? EXIT_SUCCESS : EXIT_FAILURE;
}
