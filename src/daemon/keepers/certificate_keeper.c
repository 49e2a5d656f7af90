/* certificate_keeper.c - see certificate_keeper.h. */
#include "daemon/keepers/certificate_keeper.h"

#include "base/clock.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "net/net_trust.h"
#include "net/pem_end.h"

#define EVERY_US (3600 * 1000000LL)

static void certificate_keeper_read_ends(struct certificate_keeper *keeper)
{
    const struct net_config *config = &keeper->config;
    const char *const files[] = { config->cert_file, config->ca_file,
                                  config->crl_file ? config->crl_file : config->ca_file };
    const struct pem_life lives[] = { pem_end_of_chain(files[0]), pem_end_of_authorities(files[1], files[0]),
                                      pem_end_of_lists(files[2]) };

    keeper->ends.now_s = clock_wall_us() / 1000000;
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        end_note(&keeper->ends.list[END_MEMBER_CERTIFICATE + i], files[i], lives[i].begins_s, lives[i].ends_s);
}

static void certificate_keeper_load(struct certificate_keeper *keeper, struct net *net)
{
    struct err err = { 0 };
    char text[TEXT_SIZE] = "";
    struct problems near = { 0 };

    certificate_keeper_read_ends(keeper);
    ends_list_problems(&keeper->ends, false, &near);
    if (net_load_certificate(net, &keeper->config, &err) < 0)
        (void)text_print(text, sizeof text,
                         "%s. The earlier TLS certificate stays in use until you correct this and run 'systemctl "
                         "reload raftmgrd'",
                         err.text);
    else if (net_check_certificate(net, &keeper->config, &err) < 0)
        (void)text_print(text, sizeof text, "%s: put a new one in its place, and run 'systemctl reload raftmgrd'",
                         err.text);
    else if (net_revocations_are_old(net))
        (void)text_copy(
            text, sizeof text,
            "a revocation list is out of date: put a new one in its place, and run 'systemctl reload raftmgrd'");
    else if (near.count > 0)
        (void)text_copy(text, sizeof text, near.list[0].text);
    if (text[0] && strcmp(text, keeper->problem) != 0)
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(text).text);
    (void)text_copy(keeper->problem, sizeof keeper->problem, text);
}

/* The others demand the name only after this node has shown it once. So no certificate that works today stops working.
 */
static void certificate_keeper_note_name(struct certificate_keeper *keeper, const struct net *net,
                                         const struct member *self)
{
    char text[TEXT_SIZE] = "";

    if (self && !net_certificate_has_name(net_own_certificate(net), self->name))
        (void)text_print(text, sizeof text,
                         "its TLS certificate is not for \"%s\", so each holder of a certificate can impersonate this "
                         "node: get one with this common name or DNS name, and run 'systemctl reload raftmgrd'",
                         self->name);
    manager_problem(keeper->manager, SOURCE_NAME, text);
}

void certificate_keeper_turn(struct certificate_keeper *keeper, struct net *net, int64_t now_us)
{
    if (!keeper->config.cert_file)
        return;
    const struct member *self =
        cluster_member_by_raft(manager_known_cluster(keeper->manager), manager_snapshot(keeper->manager).node->raft_id);
    keeper->config.name = self && self->keys.named ? self->name : NULL;
    if (keeper->loaded_at_us == 0 || now_us - keeper->loaded_at_us >= EVERY_US) {
        keeper->loaded_at_us = now_us;
        certificate_keeper_load(keeper, net);
    }
    manager_problem(keeper->manager, SOURCE_CERTIFICATE, keeper->problem);
    certificate_keeper_note_name(keeper, net, self);
}
