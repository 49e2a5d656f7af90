/*
 * impostor.c - a member that misbehaves, for the live tests: it calls one daemon of a test's cluster, and says one
 * thing.
 *
 * usage: impostor ADDRESS SECRET_FILE KEY CLUSTER_ID RAFT_ID START_NO ACTION NUMBER
 *
 *   KEY      a node's file "key"; "new": a key that nobody knows
 *   ACTION   greet    nothing but the greeting as RAFT_ID
 *            grant    a grant of the lease in the name of node NUMBER
 *            vote     a request for a vote in the name of raft id NUMBER
 *            pause    the command PAUSE in the name of raft id NUMBER
 *            fence    the command FENCE of token NUMBER, in its own name
 *            password the request for the password of the database, which an invitation allows
 *            =NAME    the command NAME in its own name. "parameter" sets archive_command over version NUMBER; "hello"
 *                     names a server
 *            report   a report that node NUMBER has the newest WAL
 *            lease    a request for the lease as node NUMBER
 *            depose   a refusal of the lease by node NUMBER, with a newer token, to the callee's start START_NO
 *            vouch    the greeting of a new key, which KEY has admitted as RAFT_ID
 *            relay    a connection for files
 *            stream   the hexadecimal bytes of standard input, on a Raft stream
 *            request  the same, as a request; it prints the answer
 *            expel    it listens at ADDRESS, and tells NUMBER callers that they were removed
 *
 * It prints "welcome", or "refused:" and the reason.
 */
#include "base/file.h"
#include "core/log/codec.h"
#include "net/net_trust.h"
#include "net/sign.h"

#include <endian.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define FORMAT_OF_NEW_CLUSTERS 7 /* a later one would be refused for that alone */
#define LINGER_MS 300            /* for the daemon to read what was sent */
#define ANSWER_MS 5000
#define RAFT_VOTE_REQUEST 3

static uv_loop_t loop;
static struct net *net;
static struct {
    const char *action;
    uint64_t raft_id, start_no, number;
    uint64_t cluster_id;
    uint8_t input[1U << 16];
    size_t length;
} call;

static void stop(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void end(const char *refusal)
{
    static uv_timer_t timer;

    if (timer.loop)
        return;
    (void)printf("%s%s\n", refusal ? "refused: " : "welcome", refusal ? refusal : "");
    (void)uv_timer_init(&loop, &timer);
    (void)uv_timer_start(&timer, stop, refusal ? 0 : LINGER_MS, 0);
}

static bool is(const char *action)
{
    return strcmp(call.action, action) == 0;
}

static struct command named_command(const char *name)
{
    struct command command = { .raft_id = call.raft_id, .start_no = call.start_no };

    while (command.kind < COMMAND_COUNT && strcmp(command_name(command.kind), name) != 0)
        command.kind++;
    if (command.kind == COMMAND_PARAMETER)
        command.parameter =
            (struct command_parameter){ .row = { "archive_command", "true by the witness" }, .version = call.number };
    if (command.kind == COMMAND_HELLO)
        command.hello.profile =
            (struct node_profile){ .conninfo = "host=/by-the-witness", .location = "by-the-witness" };
    return command;
}

static void forward(struct message *message)
{
    struct command command = { .kind = COMMAND_FENCE, .raft_id = call.raft_id, .start_no = call.start_no };
    static struct buf bytes = { .max = COMMAND_BYTES_MAX }; /* the message borrows them */

    bytes.length = 0;
    command.fence.token.no = call.number;
    if (is("pause"))
        command =
            (struct command){ .kind = COMMAND_PAUSE, .raft_id = call.number, .start_no = 1, .pause.state = PAUSE_ON };
    if (call.action[0] == '=')
        command = named_command(call.action + 1);
    command.format = FORMAT_OF_NEW_CLUSTERS;
    command_encode(&command, &bytes);
    message->kind = MESSAGE_FORWARD;
    message->forward = (struct borrowed){ bytes.bytes, bytes.length };
}

static void speak(void *ctx, uint64_t raft_id, bool connected, const char *reason)
{
    static struct message message = { .kind = MESSAGE_LEASE_REPLY };
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    (void)ctx;
    if (is("grant"))
        message.reply =
            (struct lease_reply){ .node_id = (int32_t)call.number, .start_no = 1, .round = 1, .granted = true };
    else if (is("depose"))
        message.reply = (struct lease_reply){ (int32_t)call.number, call.start_no, .token = { 1000000 } };
    else if (is("lease"))
        message = (struct message){ MESSAGE_LEASE_ASK, .ask.node_id = (int32_t)call.number };
    else if (is("report"))
        message = (struct message){ MESSAGE_REPORT, .report = { (int32_t)call.number, call.raft_id, call.start_no,
                                                                .fence = { .data = true, .end = { INT64_MAX } } } };
    else
        forward(&message);
    message_encode(&message, &bytes);
    if (connected && !is("greet") && !is("vouch"))
        net_send(net, raft_id, bytes.bytes, bytes.length);
    end(connected ? NULL : reason);
}

/* As libraft reads it: type, length, term, candidate, the index and term of its last entry, "disrupt the leader". */
static void ask_for_vote(void *ctx, int stream)
{
    uint64_t words[] = { RAFT_VOTE_REQUEST, 40, 1000000, call.number, 1000000, 1000000, 1 };

    (void)ctx;
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        words[i] = htole64(words[i]);
    end(stream >= 0 && write(stream, words, sizeof words) == (ssize_t)sizeof words ? NULL : "no stream");
}

static void send_input(void *ctx, int stream)
{
    (void)ctx;
    end(stream >= 0 && write(stream, call.input, call.length) == (ssize_t)call.length ? NULL : "no stream");
}

static void take_answer(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err)
{
    (void)ctx;
    (void)printf("%.*s\n", status ? 0 : (int)length, status ? "" : (const char *)bytes);
    end(status ? err->text : NULL);
}

static void read_relay(uv_poll_t *poll, int status, int events)
{
    char line[NET_REASON_MAX] = "";
    int stream = -1;

    (void)status;
    (void)events;
    (void)uv_fileno((uv_handle_t *)poll, &stream);
    end(read(stream, line, sizeof line - 1) > 0 && line[0] == '\n' ? NULL : line);
}

static void ask_for_files(const char *address)
{
    static uv_poll_t poll;
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0 ||
        uv_poll_init(&loop, &poll, pair[0]) < 0)
        abort();
    net_relay(net, 0, address, false, pair[1]);
    (void)uv_poll_start(&poll, UV_READABLE, read_relay);
}

static bool refuse(void *ctx, const struct net_hello *hello, char *ret_reason, size_t size)
{
    (void)ctx;
    (void)hello;
    (void)snprintf(ret_reason, size, "removed by the witness");
    return false;
}

static bool expel(void *ctx, const struct net_hello *hello)
{
    (void)ctx;
    if (hello->kind == NET_PEER && --call.number == 0)
        end(NULL);
    return true;
}

static void take_password(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err)
{
    char answer[ERR_TEXT_MAX];

    (void)ctx;
    (void)snprintf(answer, sizeof answer, "%.*s", status ? 0 : (int)length, status ? "" : (const char *)bytes);
    end(status ? err->text : strstr(answer, "\"passfile\"") ? NULL : answer);
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the signature of the callback */
static bool believe(void *ctx, const struct net_claim *claim, char *ret_reason, size_t size)
{
    (void)ctx;
    (void)claim;
    (void)ret_reason;
    (void)size;
    return true;
}

static int use_key(const char *path, struct err *err)
{
    AUTO(buf) text = { 0 };
    struct key_seed seed;

    sign_make_seed(&seed);
    if (strcmp(path, "new") != 0 &&
        (file_read_text(path, 1U << 16, &text, err) < 0 ||
         key_unhex((const char *)text.bytes + strlen("private "), seed.bytes, KEY_BYTES) != KEY_BYTES))
        return err_set(err, ERR_CONFIG, "'%s' has no key", path);
    struct key_chain chain = { 0 };
    if (is("vouch")) {
        const struct key_seed signer = seed;
        sign_make_seed(&seed);
        const struct key admitted = sign_public_key(&seed);
        sign_extend_chain(&chain, &signer, call.cluster_id, call.raft_id, &admitted);
    }
    net_use_key(net, &seed, &chain);
    return 0;
}

static void read_call(char **argv)
{
    static char line[2 * sizeof call.input];

    call.cluster_id = strtoull(argv[4], NULL, 16);
    call.raft_id = strtoull(argv[5], NULL, 10);
    call.start_no = strtoull(argv[6], NULL, 10);
    call.action = argv[7];
    call.number = strtoull(argv[8], NULL, 10);
    if ((is("stream") || is("request")) && fgets(line, sizeof line, stdin))
        call.length = key_unhex(line, call.input, sizeof call.input);
}

int main(int argc, char **argv)
{
    static const uint8_t redeem[] = "{\"request\":\"redeem\",\"password\":true}";
    const struct net_callbacks callbacks = {
        .believes = believe, .admit = refuse, .expels = expel, .peer_state = speak
    };
    struct err err = { .text = "see the head of impostor.c" };

    if (argc == 9)
        read_call(argv);
    if (argc != 9 || uv_loop_init(&loop) < 0 ||
        net_open(&net, &loop, &(struct net_config){ .listen = is("expel") ? argv[1] : NULL, .secret_file = argv[2] },
                 &callbacks, &err) < 0 ||
        use_key(argv[3], &err) < 0) {
        (void)fprintf(stderr, "impostor: %s\n", err.text);
        return 1;
    }
    net_identify(net, call.cluster_id, 0, call.raft_id, call.start_no, "");
    if (is("vote"))
        net_dial_raft(net, 0, argv[1], ask_for_vote, NULL);
    else if (is("password"))
        net_request(net, argv[1], redeem, sizeof redeem - 1, ANSWER_MS, take_password, NULL);
    else if (is("stream"))
        net_dial_raft(net, 0, argv[1], send_input, NULL);
    else if (is("request"))
        net_request(net, argv[1], call.input, call.length, ANSWER_MS, take_answer, NULL);
    else if (is("relay"))
        ask_for_files(argv[1]);
    else if (!is("expel"))
        net_peer_set(net, 0, argv[1]);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return 0;
}
