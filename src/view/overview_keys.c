/* overview_keys.c - which members are known only by something that others have too, or are trusted without a choice. */
#include "view/parts.h"

#include "base/shell.h"
#include "base/text.h"
#include "base/text_list.h"
#include "core/trust/witness_trust.h"

static const char *keys_find_remedy(const struct overview *overview)
{
    if (overview->keys.certificates)
        return "Give each a certificate with its node_name, and run \"systemctl reload raftmgrd\" there";
    return "A member records its own key as soon as its raftmgrd runs: start that, or run \"rmctl member remove NODE\"";
}

/* A witness that has joined under an earlier release. Only a node with data can make it untrusted. */
static void keys_note_trust(struct overview *overview, const struct member *witness)
{
    const struct cluster *cluster = overview->cluster;
    const struct member *host = cluster_member(cluster, overview->facts->settings->node_id);

    if (!trust_is_held(witness) || !witness->registered || trust_is_chosen(cluster, witness))
        return;
    for (uint32_t i = 0; i < overview->member_count && (!host || host->kind != NODE_DATA); i++)
        if (overview->members[i].report)
            host = overview->members[i].member;
    if (overview->keys.certificates)
        notes_advise(&overview->notes, PROBLEM_WITNESS_TRUSTED,
                     advice_anywhere("rmctl member set %s untrusted no", shell_word(witness->name).text),
                     "the witness %s has a certificate, so whoever controls its host can reach the data. If that host "
                     "is protected like the others, run",
                     witness->name);
    else if (host && host->kind == NODE_DATA)
        notes_advise(&overview->notes, PROBLEM_WITNESS_TRUSTED,
                     advice_on(host->name, "rmctl member set %s untrusted yes", shell_word(witness->name).text),
                     "the witness %s is trusted, so whoever controls its host can reach the data. To keep it so, set "
                     "untrusted to no. To leave it only its vote, run",
                     witness->name);
}

void overview_add_keys(struct overview *overview)
{
    struct overview_keys *keys = &overview->keys;
    char names[NOTE_SIZE / 2] = "";

    keys->certificates = overview->facts->settings->tls_cert_file[0] != '\0';
    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct member *member = overview->members[i].member;
        keys_note_trust(overview, member);
        if (keys->certificates ? member->keys.named : key_is_set(&member->keys.key))
            continue;
        text_list_add(names, sizeof names, "%s", member->name);
        keys->lacking.node_ids[keys->lacking.count++] = member->node_id;
    }
    if (keys->lacking.count == 0)
        return;
    bool one = keys->lacking.count == 1;
    (void)text_print(keys->weakness, sizeof keys->weakness, "%s %s known only by %s can impersonate %s. %s", names,
                     one ? "is" : "are",
                     keys->certificates ? "a certificate, so anyone who has one" : "the secret, so anyone who has it",
                     one ? "that member" : "them", keys_find_remedy(overview));
}
