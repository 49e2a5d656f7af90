/* witness_trust.c - see witness_trust.h. */
#include "core/trust/witness_trust.h"

#include "base/text.h"

static struct label trust_word(struct trust_choice choice)
{
    if (choice.name)
        return label_of("+%s", choice.name);
    return choice.invitation ? label_of("#%s", key_id(choice.invitation).text) : label_of("%d", choice.node_id);
}

static const char *trust_list(const struct cluster *cluster, struct shared_parameter *row)
{
    return shared_find(&cluster->shared, WITNESS_TRUST_PARAMETER, row) ? row->value : "";
}

/* Reads the word at *at, and moves on. False: the list has ended. */
static bool trust_next(const char **at, struct label *ret_word)
{
    const size_t length = strcspn(*at, ",");

    *ret_word = label_of("%.*s", (int)length, *at);
    *at += length + ((*at)[length] == ',');
    return length > 0;
}

static bool trust_word_is(const struct label *word, struct trust_choice choice)
{
    return text_is_same(word->text, trust_word(choice).text);
}

bool trust_is_listed(const struct cluster *cluster, struct trust_choice choice)
{
    struct shared_parameter row;
    struct label word;

    for (const char *at = trust_list(cluster, &row); trust_next(&at, &word);)
        if (trust_word_is(&word, choice))
            return true;
    return false;
}

bool trust_is_held(const struct member *member)
{
    return member && member->kind == NODE_WITNESS && !member->keys.untrusted && !member->being_removed;
}

bool trust_is_chosen(const struct cluster *cluster, const struct member *member)
{
    return trust_is_held(member) && (trust_is_listed(cluster, (struct trust_choice){ .node_id = member->node_id }) ||
                                     trust_is_listed(cluster, (struct trust_choice){ .name = member->name }));
}

bool trust_awaits(const struct cluster *cluster, const struct command_join *join)
{
    return trust_is_chosen(cluster, cluster_member(cluster, join->node_id)) ||
           trust_is_listed(cluster, (struct trust_choice){ .name = join->name }) ||
           (key_is_set(&join->permit) &&
            trust_is_listed(cluster, (struct trust_choice){ .invitation = &join->permit }));
}

/* A node that was left behind returns by its key, and is the same member then. */
static bool trust_word_lasts(const struct cluster *cluster, const struct label *word)
{
    const struct admissions *admissions = &cluster->admissions;
    bool lasts = word->text[0] == '+';

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        lasts |= trust_is_held(member) && trust_word_is(word, (struct trust_choice){ .node_id = member->node_id });
    for (uint32_t i = 0; i < cluster->left.count; i++)
        lasts |= trust_word_is(word, (struct trust_choice){ .node_id = cluster->left.nodes[i].node_id });
    for (uint32_t i = 0; i < admissions->permit_count; i++)
        lasts |= admissions->permits[i].state == PERMIT_OPEN &&
                 trust_word_is(word, (struct trust_choice){ .invitation = &admissions->permits[i].pass.key });
    return lasts;
}

/* added: NULL if nothing is. False: the list does not fit. */
static bool trust_rewrite(const struct cluster *cluster, struct trust_choice dropped, const struct trust_choice *added,
                          struct command *ret)
{
    char list[2 * SHARED_VALUE_SIZE] = "";
    struct shared_parameter row;
    struct label word;

    for (const char *at = trust_list(cluster, &row); trust_next(&at, &word);)
        if (trust_word_lasts(cluster, &word) && !trust_word_is(&word, dropped) &&
            !(added && trust_word_is(&word, *added)))
            text_add(list, sizeof list, ",", "%s", word.text);
    if (added)
        text_add(list, sizeof list, ",", "%s", trust_word(*added).text);
    *ret = (struct command){
        .kind = COMMAND_PARAMETER,
        .parameter = { .row.name = WITNESS_TRUST_PARAMETER, .remove = !list[0], .version = cluster->shared.version },
    };
    return text_copy(ret->parameter.row.value, sizeof ret->parameter.row.value, list);
}

int trust_make_command(const struct cluster *cluster, struct trust_choice choice, bool trusted, struct command *ret,
                       struct err *err)
{
    if (choice.name && (!choice.name[0] || strchr(choice.name, ',') || !shared_value_is_valid(choice.name)))
        return err_set(err, ERR_REFUSED, "a witness that has not joined yet needs a name without commas");
    if (!trust_rewrite(cluster, choice, trusted ? &choice : NULL, ret))
        return err_set(err, ERR_REFUSED, "too many trusted witnesses have not joined yet: take some choices back");
    return 0;
}

bool trust_follow_join(const struct cluster *cluster, const struct command_join *join, struct command *ret)
{
    const struct trust_choice name = { .name = join->name }, member = { .node_id = join->node_id };

    if (join->kind != NODE_WITNESS)
        return false;
    if (join->untrusted)
        return trust_is_listed(cluster, name) && trust_rewrite(cluster, name, NULL, ret);
    return trust_awaits(cluster, join) && (trust_is_listed(cluster, name) || !trust_is_listed(cluster, member)) &&
           trust_rewrite(cluster, name, &member, ret);
}
