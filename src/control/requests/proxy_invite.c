/* proxy_invite.c - the invitation for a proxy. It changes nothing, and has no secret. */
#include "control/request.h"

#include "core/proxy/invitation.h"

static void proxy_invite_step(struct request *request)
{
    const struct control *control = request->control;
    AUTO(buf) scratch = { .max = PROXY_NEWS_BYTES_MAX };
    char word[PROXY_INVITATION_SIZE];
    struct proxy_map map;

    if (!request_knows_cluster(request))
        return;
    if (!control->proxy_map(control->ctx, &map))
        request_tell(request, "WARNING",
                     "tls_ca_file has more than the %d certificate authorities that a proxy can know. Those that the "
                     "members use come first, so a proxy that is stopped while they change to another one may need a "
                     "new invitation. To avoid that, remove the unused authorities from the file",
                     PROXY_AUTHORITIES_MAX);
    proxy_invitation_write(&map, &scratch, word);
    request_answer(request, json_pack("{s:s}", "invitation", word));
}

const struct request_kind requests_proxy_invite[] = {
    { .name = "proxy_invite", .timeout_ms = REQUEST_QUICK_MS, .only_looks = true, .step = proxy_invite_step },
    { .name = NULL },
};
