/* copies.c - see copies.h. */
#include "daemon/membership/copies.h"

static struct refused_copy *copies_find(struct copies *copies, const struct net_hello *hello)
{
    for (struct refused_copy *copy = copies->list; copy < copies->list + MEMBERS_MAX; copy++)
        if (copy->raft_id == hello->raft_id && copy->start_no == hello->start_no &&
            strcmp(copy->host, hello->host) == 0)
            return copy;
    return NULL;
}

/* It takes the place of the one that has been silent for the longest time. */
static struct refused_copy *copies_add(struct copies *copies, const struct net_hello *hello)
{
    struct refused_copy *oldest = copies->list;

    for (struct refused_copy *copy = copies->list; copy < copies->list + MEMBERS_MAX; copy++)
        oldest = copy->calls.last_us < oldest->calls.last_us ? copy : oldest;
    *oldest = (struct refused_copy){ .raft_id = hello->raft_id, .start_no = hello->start_no };
    (void)text_copy(oldest->host, sizeof oldest->host, hello->host);
    return oldest;
}

bool copies_admit(struct copies *copies, struct manager *manager, const struct net_hello *hello, int64_t now_us,
                  char *ret_reason, size_t size)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    const struct member *member = cluster_member_by_raft(cluster, hello->raft_id);
    struct refused_copy *copy = copies_find(copies, hello);
    struct peer_report heard = { 0 };

    if (!member)
        return true;
    heard.report = manager_report_of(manager, member, now_us, &heard.age_us);
    const bool is_second =
        hello->rival_host[0] && admit_is_second_daemon(cluster, member, &heard, hello->start_no, hello->address);
    if (!copy && is_second)
        copy = copies_add(copies, hello);
    if (!copy || !admit_observe_copy(&copy->calls, is_second, now_us - heard.age_us, now_us))
        return true;
    if (is_second)
        (void)text_copy(copy->original, sizeof copy->original, hello->rival_host);
    (void)text_print(ret_reason, size,
                     "two hosts have the identity of %s: the member at %s, and a copy at %s, which is refused. Stop "
                     "raftmgrd on the copy%s",
                     member->name, copy->original, copy->host,
                     is_second ? "" : ", or restart it there if the member's host is gone for good");
    if (copy->calls.is_proved) {
        copies->told_at_us = now_us;
        manager_problem(manager, SOURCE_COPY, ret_reason);
    }
    return false;
}

void copies_turn(struct copies *copies, struct manager *manager, int64_t now_us)
{
    if (copies->told_at_us == 0 || now_us - copies->told_at_us < ADMIT_COPY_GONE_US)
        return;
    copies->told_at_us = 0;
    manager_problem(manager, SOURCE_COPY, "");
}
