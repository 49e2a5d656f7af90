/*
 * fuzz_framing.c - cuts the bytes that TLS delivers into frames. However they arrive in pieces, the frames are the
 * same.
 *
 * An input is the size of the pieces, what follows the first frame (frames, or a stream of Raft), and the bytes.
 */
#include "fuzz.h"

#include "net/conn.c" /* NOLINT(bugprone-suspicious-include): only a socket leads to its static functions */

#define FIRST_FRAME_MAX 1024

static struct buf heard;

static void put_frame(struct buf *to, const uint8_t *bytes, size_t length)
{
    buf_put_u32(to, (uint32_t)length);
    buf_put(to, bytes, length);
}

static void hear_frame(struct conn *conn, const uint8_t *bytes, size_t length)
{
    conn->phase = CONN_UP;
    put_frame(&heard, bytes, length);
}

static void hear_bytes(struct conn *conn, const uint8_t *bytes, size_t length)
{
    (void)conn;
    buf_put(&heard, bytes, length);
}

static const struct conn_ops first_ops = { .frame_bytes_max = FIRST_FRAME_MAX, .frame = hear_frame };
static const struct conn_ops later_ops[] = { { .frame_bytes_max = NET_REQUEST_BYTES_MAX, .frame = hear_frame },
                                             { .bytes = hear_bytes } };

/* How many bytes are to be delivered. *ret_refused: a frame is too long. */
static size_t count_complete(const uint8_t *bytes, size_t length, const struct conn_ops *later, bool *ret_refused)
{
    struct cursor input = cursor_of(bytes, length);

    for (const struct conn_ops *ops = &first_ops; !ops->bytes; ops = later) {
        size_t complete = input.at;
        size_t size = cursor_u32(&input);
        *ret_refused = !input.failed && size > ops->frame_bytes_max;
        if (input.failed || *ret_refused || size > length - input.at)
            return complete;
        input.at += size;
    }
    return length;
}

static void make_seeds(void)
{
    static const size_t sizes[] = { 0, 1, 40, FIRST_FRAME_MAX, FIRST_FRAME_MAX + 1, 3000 };
    static const uint8_t body[3000];

    for (unsigned i = 0; i < 4 * ARRAY_LEN(sizes); i++) {
        struct conn sender = { .phase = CONN_UP };
        conn_queue_bytes(&sender, &(uint8_t){ (uint8_t)(i / ARRAY_LEN(sizes)) }, 1); /* so that nothing is flushed */
        for (unsigned j = 0; j < 3; j++)
            conn_send_frame(&sender, body, sizes[(i + j) % ARRAY_LEN(sizes)]);
        fuzz_seed_for(i * 11, sender.out, sender.out_end);
        free(sender.out);
    }
}

static void run(const uint8_t *bytes, size_t length)
{
    static uv_loop_t loop;
    static struct net net;
    bool refused = false;

    if (length < 2)
        return;
    if (!net.loop && uv_loop_init(&loop) == 0)
        net.loop = &loop;
    size_t piece = bytes[0] ? bytes[0] : CONN_CHUNK_BYTES;
    struct conn *conn = conn_new(&net, &first_ops, true);
    conn->phase = CONN_HELLO;
    conn->ops = &later_ops[bytes[1] % ARRAY_LEN(later_ops)];
    buf_init(&heard, FUZZ_BYTES_MAX);
    for (size_t at = 2; at < length; at += piece)
        conn_take_bytes(conn, bytes + at, piece < length - at ? piece : length - at);
    fuzz_expect_same(&heard, bytes + 2, count_complete(bytes + 2, length - 2, conn->ops, &refused));
    assert(refused == (conn->phase == CONN_DOWN));
    conn_fail(conn, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    buf_release(&heard);
}

const struct fuzz_target target_framing = { make_seeds, run };
