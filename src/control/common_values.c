/* common_values.c - see common_values.h. */
#include "control/common_values.h"

#include "base/ip.h"
#include "base/shell.h"

/* The address is a word of a host:port or of a connection string. */
static bool common_values_is_in(const char *text, const struct ip *ip)
{
    for (const char *at = strstr(text, ip->text); at; at = strstr(at + 1, ip->text))
        if ((at == text || strchr("=' [/@", at[-1])) && strchr(ip->is_v6 ? "' ]" : "' :/", at[strlen(ip->text)]))
            return true;
    return false;
}

int common_values_check(const struct request *request, const struct common_settings *common, enum common_setting which,
                        struct err *err)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const char *port = which == COMMON_HTTP ? strrchr(common->http_listen, ':') : NULL;
    struct ip_list addresses = { 0 };

    if (which == COMMON_ADDRESS)
        (void)ip_list_read(common->virtual_address, &addresses, NULL);
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const char *peer_port = strrchr(member->address, ':');
        if (port && peer_port && strcmp(port, peer_port) == 0)
            return err_set(err, ERR_CONFIG,
                           "raftmgrd of node \"%s\" has port %s already: specify another, such as 8008", member->name,
                           port + 1);
        for (const struct ip *ip = addresses.at; ip < addresses.at + addresses.count; ip++)
            if (common_values_is_in(member->address, ip) || common_values_is_in(member->conninfo, ip))
                return err_set(err, ERR_CONFIG, "%s is the address of node \"%s\": choose one that no host has",
                               ip->text, member->name);
    }
    return 0;
}

int common_values_tell_files(struct request *request, enum common_setting which)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    int count = 0;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = request_report(request, member->node_id);
        if (!report || !(report->common.named >> which & 1))
            continue;
        count++;
        request_tell(request, "WARNING",
                     "node \"%s\" keeps the %s of its raftmgr.conf, until you remove it there and reload raftmgrd",
                     member->name, common_name(which));
    }
    return count;
}

static const struct member *common_values_find_holder(const struct request *request, enum common_setting which)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = request_report(request, member->node_id);
        if (report && member->kind == NODE_DATA && report->common.with_value >> which & 1)
            return member;
    }
    return NULL;
}

void common_values_tell_lacking(struct request *request)
{
    const struct common_settings *common = &manager_snapshot(request->control->manager).cluster->common;

    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        const struct member *holder = common_values_find_holder(request, which);
        if (holder && !common_get(common, which)[0] && !(common_of_file(request->control->settings).named >> which & 1))
            request_tell(request, "WARNING",
                         "this node lacks %s, which node \"%s\" has only in its raftmgr.conf. To give it to all nodes, "
                         "run \"rmctl config set %s VALUE\"",
                         common_name(which), holder->name, shell_word(common_name(which)).text);
    }
}
