/* redeem.c - shows an invitation to the member that gave it out. daemon/membership/invited.c answers. */
#include "cli/setup/invitation.h"

#include <jansson.h>

#include "net/net_trust.h"
#include "net/sign.h"

#define ANSWER_MS 6000

struct redemption {
    struct invitation *invitation;
    bool answered;
    struct err *err;
    int failed;
};

static void redeem_stop(void *ctx)
{
    uv_stop(ctx); /* a name lookup may last */
}

static int redeem_read_answer(struct invitation *invitation, const uint8_t *bytes, size_t length, struct err *err)
{
    json_auto_t *answer = json_loadb((const char *)bytes, length, 0, NULL);
    const char *error = json_string_value(json_object_get(answer, "error"));
    const char *passfile = json_string_value(json_object_get(answer, "passfile"));
    int failed = 0;

    if (error || !passfile || !text_copy(invitation->passfile, sizeof invitation->passfile, passfile))
        failed = err_set(err, ERR_REFUSED, "%s", error ? error : "its answer cannot be read");
    invitation->replaces = json_is_true(json_object_get(answer, "replaces"));
    return failed;
}

static void redeem_take_answer(void *ctx, int status, const uint8_t *bytes, size_t length, const struct err *err)
{
    struct redemption *redemption = ctx;

    if (status == 0)
        redemption->failed = redeem_read_answer(redemption->invitation, bytes, length, redemption->err);
    else
        redemption->failed = err_set(redemption->err, ERR_REFUSED, "%s", err->text);
    redemption->answered = true;
}

int invitation_redeem(struct invitation *invitation, int32_t node_id, const char *node_name, bool wants_password,
                      struct err *err)
{
    static uv_loop_t loop; /* a name lookup may outlive this call */
    static bool has_loop;
    char request[TEXT_SIZE * 2] = "";
    struct net *net = NULL;
    struct key_seed seed;

    if (!invitation_ends(invitation->secret))
        return 0;
    json_auto_t *question = json_pack("{s:s, s:b, s:i, s:s}", "request", "redeem", "password", wants_password,
                                      "node_id", (int)node_id, "name", node_name);
    size_t length = json_dumpb(question, request, sizeof request, JSON_COMPACT);
    if (length == 0 || length > sizeof request)
        return err_set(err, ERR_USAGE, "the name of the node is not valid (UTF-8)");
    if (!has_loop && uv_loop_init(&loop) < 0)
        return err_set(err, ERR_SYSTEM, "could not make an event loop");
    has_loop = true;
    int failed =
        net_open(&net, &loop, &(struct net_config){ .secret = invitation->secret }, &(struct net_callbacks){ 0 }, err);
    if (failed)
        return failed;
    struct redemption redemption = { .invitation = invitation, .err = err };
    sign_make_seed(&seed); /* the node gets its own key from its daemon */
    net_use_key(net, &seed, &(struct key_chain){ 0 });
    net_request(net, invitation->join, (const uint8_t *)request, length, ANSWER_MS, redeem_take_answer, &redemption);
    while (!redemption.answered)
        (void)uv_run(&loop, UV_RUN_ONCE);
    net_close(net, redeem_stop, &loop);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return redemption.failed ? err_wrap(err, "could not use the invitation of '%s'", invitation->join) : 0;
}
