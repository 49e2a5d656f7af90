/*
 * creation.c - the command "create-cluster": lets the first node found a cluster although RAFTMGR_CREATE_CLUSTER is no.
 *
 * Empty volumes cannot show that there once was a cluster. So the Helm chart's pods never found one by themselves, and
 * a Job that runs only at the installation asks for it. The permission ends with the container that has got it.
 */
#include "base/file.h"
#include "container/peers.h"
#include "container/tasks.h"

int creation_request(const struct container_node *node, struct err *err)
{
    struct handover handover;
    bool told = false;

    int failed = handover_begin(&handover, node->secret.text, HANDOVER_CREATION, err);
    if (failed)
        return failed;
    container_say("waiting for %s", node->self.host);
    for (;; container_sleep(CONTAINER_PAUSE_MS)) {
        /* A standby runs raftmgrd only when it has a copy of the data, so the founding cannot fail any more. */
        if (node->other_count > 0 ? peers_reach_member(node)
                                  : peers_hear_greeting(node->self.host, PEERS_PORT).kind == GREETING_MEMBER)
            break;
        AUTO_FD fd = peers_call_new_node(node->self.host);
        if (fd >= 0 && handover_offer(&handover, fd) && handover_send(&handover, fd, "yes") && !told) {
            container_say("%s may create the cluster", node->self.host);
            told = true;
        }
    }
    container_say("the cluster exists");
    return 0;
}
