/*
 * inviter.c - the primary gives a new witness its invitation.
 *
 * Whoever has the cluster's secret can join as a node with data, so a witness must not have it. It has
 * RAFTMGR_WITNESS_SECRET instead, which only gets it the place of an untrusted witness in REPMGR_PARTNER_NODES.
 */
#include "base/clock.h"
#include "base/file.h"
#include "base/program.h"
#include "container/peers.h"
#include "container/tasks.h"

struct invited {
    struct buf line;
    int64_t until_us;
};

/* Returns the member at this host, or NULL. */
static const json_t *inviter_find_member(const json_t *members, const char *host)
{
    const size_t length = strlen(host);

    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *address = json_string_value(json_object_get(json_array_get(members, i), "address"));
        if (address && strncmp(address, host, length) == 0 && address[length] == ':')
            return json_array_get(members, i);
    }
    return NULL;
}

static bool inviter_make(struct invited *invited, const json_t *replaced)
{
    const struct label seconds = label_of("%ds", CONTAINER_INVITATION_S);
    const struct label id = label_of("%lld", json_integer_value(json_object_get(replaced, "node_id")));
    const char *const argv[] = { "rmctl",       "member",    "invite",     "--witness",
                                 "--untrusted", "--expires", seconds.text, replaced ? "--replace" : NULL,
                                 id.text,       NULL };
    struct err err = { 0 };

    buf_release(&invited->line);
    buf_init(&invited->line, HANDOVER_BYTES_MAX);
    if (program_run(&(struct program){ .argv = argv, .output = &invited->line, .log = PROGRAM_SILENT }, &err) < 0) {
        container_say("cannot invite the witness: %s", err.text);
        return false;
    }
    /* A witness that collected invitations for new members would get several votes. So it gets the same one again. */
    invited->until_us = replaced ? 0 : clock_boot_us() + CONTAINER_INVITATION_S * INT64_C(1000000);
    return true;
}

static void inviter_offer(struct handover *handover, const char *host, const json_t *replaced, struct invited *invited)
{
    AUTO_FD fd = peers_call_new_node(host);

    if (fd >= 0 && handover_offer(handover, fd) &&
        (clock_boot_us() < invited->until_us || inviter_make(invited, replaced)) &&
        handover_send(handover, fd, (const char *)invited->line.bytes))
        container_say("%s is invited as an untrusted witness", host);
}

/* Returns whether a node is missing. */
static bool inviter_look(const struct container_node *node, struct handover *handover, struct invited *invited)
{
    json_auto_t *status = container_ask_status();
    const json_t *members = json_object_get(status, "members");
    const bool is_primary = container_is_primary(node, status);
    const bool has_room = json_array_size(members) <= node->other_count;

    for (size_t i = 0; i < node->other_count; i++) {
        const json_t *member = inviter_find_member(members, node->others[i].host);
        const char *kind = json_string_value(json_object_get(member, "kind"));
        if (member)
            invited[i].until_us = 0;
        const bool is_lost =
            kind && strcmp(kind, "witness") == 0 && !json_is_true(json_object_get(member, "reachable"));
        if (is_primary && (member ? is_lost : has_room))
            inviter_offer(handover, node->others[i].host, member, &invited[i]);
    }
    return has_room;
}

int inviter_run(const struct container_node *node, struct err *err)
{
    static struct invited invited[CONTAINER_NODES_MAX];
    struct handover handover;

    int failed = handover_begin(&handover, node->witness_secret.text, HANDOVER_INVITATION, err);
    if (failed)
        return failed;
    for (;;) {
        const bool hurries = !container_has_mark(node, MARK_REGISTERED) || inviter_look(node, &handover, invited);
        container_sleep(hurries ? CONTAINER_PAUSE_MS : CONTAINER_SLOW_PAUSE_MS);
    }
}
