/* copies.c - see copies.h. */
#include "daemon/membership/copies.h"

#include "core/joining/admit.h"

#define GONE_AFTER_US INT64_C(5000000) /* a daemon that is refused calls again each second */

bool copies_admit(struct copies *copies, struct manager *manager, const struct net_hello *hello, int64_t now_us,
                  char *ret_reason, size_t size)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    const struct member *member = cluster_member_by_raft(cluster, hello->raft_id);
    struct peer_report heard = { 0 };

    if (!member || !hello->rival_host[0])
        return true;
    heard.report = manager_report_of(manager, member, now_us, &heard.age_us);
    if (!admit_is_second_daemon(cluster, member, &heard, hello->start_no))
        return true;
    if (copies->raft_id != hello->raft_id)
        *copies = (struct copies){ .raft_id = hello->raft_id, .since_us = now_us };
    copies->last_us = now_us;
    (void)text_print(ret_reason, size,
                     "two hosts have the identity of %s: the member at %s, and a copy at %s, which is refused. Stop "
                     "raftmgrd on the copy",
                     member->name, hello->rival_host, hello->host);
    /* A host that has just crashed, and has booted at a new address, looks the same until its last report is old. */
    if (now_us - heard.age_us > copies->since_us)
        manager_problem(manager, SOURCE_COPY, ret_reason);
    return false;
}

void copies_turn(struct copies *copies, struct manager *manager, int64_t now_us)
{
    if (copies->raft_id == 0 || now_us - copies->last_us < GONE_AFTER_US)
        return;
    copies->raft_id = 0;
    manager_problem(manager, SOURCE_COPY, "");
}
