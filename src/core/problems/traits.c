/* traits.c - see traits.h. */
#include "core/problems/traits.h"

#include "base/ip.h"
#include "base/shell.h"
#include "base/text_list.h"

#define DIGEST_BEGIN 2166136261U /* FNV-1a */
#define DIGEST_PRIME 16777619U

static uint32_t traits_digest(uint32_t digest, const char *text)
{
    for (; *text; text++)
        digest = (digest ^ (uint8_t)*text) * DIGEST_PRIME;
    return digest;
}

void traits_add(struct traits *traits, enum trait_kind kind, const char *name, const char *value)
{
    struct trait trait = { .digest = { traits_digest(DIGEST_BEGIN + kind, name), traits_digest(DIGEST_BEGIN, value) },
                           .kind = kind };
    uint32_t at = traits->count;

    if (at == TRAITS_LISTED_MAX)
        return;
    (void)text_copy(trait.name, sizeof trait.name, name);
    for (; at > 0 && traits->list[at - 1].digest.key > trait.digest.key; at--)
        traits->list[at] = traits->list[at - 1];
    traits->list[at] = trait;
    traits->count++;
}

/* Removes an extension or else a setting from a full list, because a difference in those is only a note. */
static void traits_make_room(struct traits *traits)
{
    uint32_t chosen = TRAITS_MAX;

    for (uint32_t i = 0; i < traits->count && traits->count == TRAITS_LISTED_MAX; i++)
        if (traits->list[i].kind == TRAIT_EXTENSION || (traits->list[i].kind == TRAIT_SETTING && chosen == TRAITS_MAX))
            chosen = i;
    if (chosen == TRAITS_MAX)
        return;
    traits->count--;
    memmove(&traits->list[chosen], &traits->list[chosen + 1], (traits->count - chosen) * sizeof traits->list[0]);
}

void traits_add_addresses(struct traits *traits, const char *setting)
{
    struct ip_list addresses;

    if (ip_list_read(setting, &addresses, NULL) < 0)
        return;
    for (size_t i = 0; i < addresses.count; i++) {
        traits_make_room(traits);
        traits_add(traits, TRAIT_ADDRESS, addresses.at[i].text, "");
    }
}

void traits_report(const struct traits *traits, struct trait_report *ret_report)
{
    ret_report->surveys = true;
    ret_report->round = traits->databases_unchecked ? 0 : traits->round;
    ret_report->known = traits->known && !traits->outdated;
    ret_report->count = ret_report->known ? traits->count : 0;
    for (uint32_t i = 0; i < ret_report->count; i++)
        ret_report->list[i] = traits->list[i].digest;
}

uint32_t traits_digest_value(const char *value)
{
    return traits_digest(DIGEST_BEGIN, value);
}

void traits_report_value(struct trait_report *report, enum trait_kind kind, const char *name, uint32_t value)
{
    const uint32_t key = traits_digest(DIGEST_BEGIN + kind, name);
    uint32_t at = report->count;

    assert(at < TRAITS_MAX);
    for (; at > 0 && report->list[at - 1].key > key; at--)
        report->list[at] = report->list[at - 1];
    report->list[at] = (struct trait_digest){ key, value };
    report->count++;
}

uint32_t traits_find_value(const struct trait_report *report, enum trait_kind kind, const char *name)
{
    const uint32_t key = traits_digest(DIGEST_BEGIN + kind, name);

    for (uint32_t i = 0; i < report->count; i++)
        if (report->list[i].key == key)
            return report->list[i].value;
    return 0;
}

/* found: the other node has this trait, with another value. */
static bool traits_matters(const struct trait *trait, bool primary, bool found)
{
    switch (trait->kind) {
    case TRAIT_SETTING:
    case TRAIT_EXTENSION:
        return primary || !found;
    case TRAIT_ADDRESS:
        return true;
    case TRAIT_ARCHIVER:
        return primary && found && trait->digest.value == traits_digest(DIGEST_BEGIN, "t");
    case TRAIT_LOGICAL:
        return primary && found;
    case TRAIT_COLLATION: /* each node judges itself: collations.h */
    case TRAIT_PROTECTION:
    case TRAIT_CHECKSUMS: /* traits_compare_checksums() */
        break;
    }
    return false;
}

static void traits_tell(enum trait_kind kind, const char *names, const char *other, struct problems *problems)
{
    switch (kind) {
    case TRAIT_SETTING:
        problems_add(problems, PROBLEM_PARAMETERS_DIFFER,
                     "%s has other values of %s. 'rmctl config set --postgresql' sets one on all nodes", other, names);
        break;
    case TRAIT_EXTENSION:
        problems_add(
            problems, PROBLEM_EXTENSIONS_DIFFER,
            "%s lacks extensions of this host, or has other versions: %s. Install those that your databases use", other,
            names);
        break;
    case TRAIT_ARCHIVER:
        problems_add(problems, PROBLEM_ARCHIVER_MISSING,
                     "%s would archive no WAL as the primary: set archive_command or archive_library there, and reload",
                     other);
        break;
    case TRAIT_ADDRESS:
        problems_add(
            problems, PROBLEM_VIRTUAL_ADDRESS_MISSING,
            "%s lacks the virtual address %s, so its clients are cut off while that node is the primary: 'rmctl "
            "config set virtual_address' gives it to all nodes whose raftmgr.conf has none",
            other, names);
        break;
    case TRAIT_LOGICAL:
        problems_add(problems, PROBLEM_WAL_LEVEL_DIFFERS,
                     "%s could not provide logical slots as the primary: set wal_level = logical there, and run "
                     "\"rmctl restart %s\"",
                     other, shell_word(other).text);
        break;
    case TRAIT_COLLATION:
    case TRAIT_PROTECTION:
    case TRAIT_CHECKSUMS:
        break;
    }
}

/*
 * Returns whether the report has all of the node's traits of this kind. A full one may lack some. It has all addresses.
 */
static bool traits_are_complete(const struct trait_report *report, enum trait_kind kind)
{
    return report->count < TRAITS_LISTED_MAX || kind == TRAIT_ADDRESS;
}

void traits_compare(const struct traits *own, bool primary, const struct trait_report *other, int32_t other_id,
                    const char *other_name, struct problems *problems)
{
    char names[TRAIT_LOGICAL + 1][TRAITS_NAMES_SIZE] = { "" };
    struct problems told;
    uint32_t at = 0;

    if (!own->known || own->outdated || !other->known)
        return;
    for (uint32_t i = 0; i < own->count; i++) {
        const struct trait *trait = &own->list[i];
        while (at < other->count && other->list[at].key < trait->digest.key)
            at++;
        bool found = at < other->count && other->list[at].key == trait->digest.key;
        bool differs = found ? other->list[at].value != trait->digest.value : traits_are_complete(other, trait->kind);
        if (differs && traits_matters(trait, primary, found))
            text_list_add(names[trait->kind], TRAITS_NAMES_SIZE, "%s", trait->name);
    }
    told.count = told.unlisted = 0;
    for (enum trait_kind kind = TRAIT_SETTING; kind <= TRAIT_LOGICAL; kind++)
        if (names[kind][0])
            traits_tell(kind, names[kind], other_name, &told);
    if (primary && (own->count == TRAITS_LISTED_MAX || other->count >= TRAITS_LISTED_MAX))
        problems_add(
            &told, PROBLEM_EXTENSIONS_NOT_COMPARED,
            "this node or %s has more extensions and changed parameters than raftmgr compares, so a difference "
            "may go unreported: compare pg_available_extensions and pg_settings yourself",
            other_name);
    problems_add_about(problems, &told, other_id);
}

void traits_compare_checksums(const struct traits *own, const struct trait_report *other, int32_t other_id,
                              const char *other_name, struct problems *problems)
{
    const struct trait *trait = own->list;
    const struct trait_digest *theirs = other->list;
    struct problems told;

    if (!own->known || !other->known)
        return;
    while (trait < own->list + own->count && trait->kind != TRAIT_CHECKSUMS)
        trait++;
    if (trait == own->list + own->count)
        return;
    while (theirs < other->list + other->count && theirs->key != trait->digest.key)
        theirs++;
    if (theirs == other->list + other->count || theirs->value == trait->digest.value)
        return;
    const bool here = trait->digest.value == traits_digest(DIGEST_BEGIN, "t");
    told.count = told.unlisted = 0;
    problems_add(&told, PROBLEM_CHECKSUMS_DIFFER,
                 "%s has data checksums and %s has none, so after a failover the latter may need a rebuild instead "
                 "of a rewind. Enable them on all nodes",
                 here ? "this node" : other_name, here ? other_name : "this node");
    problems_add_about(problems, &told, other_id);
}

void traits_list_rights(const struct traits *own, struct problems *problems)
{
    for (uint32_t i = 0; own->known && i < own->rights.count; i++)
        problems_add(problems, own->rights.list[i].needed ? PROBLEM_PRIVILEGE_MISSING : PROBLEM_PRIVILEGE_ADVISED, "%s",
                     own->rights.list[i].text);
}

void traits_list_own(const struct traits *own, bool primary, bool synchronous, bool has_module,
                     struct problems *problems)
{
    risks_list_archive(&own->archive, problems);
    if (!own->known)
        return;
    risks_list_settings(own->unsafe, problems);
    if (own->locale_error[0])
        problems_add(problems, PROBLEM_LOCALE_MISSING,
                     "lacks the locale of a database, so no client can connect to that one: install the locale (%s)",
                     own->locale_error);
    if (own->limits[0])
        problems_add(problems, PROBLEM_LIMITS_WOULD_DROP,
                     "its next start lowers limits of PostgreSQL to those of raftmgrd: set %s by \"systemctl edit "
                     "raftmgrd\", and restart raftmgrd",
                     own->limits);
    if (!primary)
        return;
    if (own->read_only[0])
        problems_add(problems, PROBLEM_SOME_READ_ONLY,
                     "some clients are read-only, because default_transaction_read_only is on for %s", own->read_only);
    if (own->unlogged[0])
        problems_add(
            problems, PROBLEM_UNLOGGED_TABLES,
            "a failover or switchover empties the unlogged tables and resets the unlogged sequences in database "
            "%s. \"ALTER TABLE ... SET LOGGED\" keeps one",
            own->unlogged);
    else if (own->unlogged_unknown)
        problems_add(
            problems, PROBLEM_UNLOGGED_TABLES,
            "the search of its data directory for unlogged tables has failed or timed out. If there are any, a "
            "failover or switchover empties them");
    if (synchronous && own->unconfirmed[0])
        problems_add(problems, PROBLEM_COMMITS_UNCONFIRMED,
                     "a failover can lose acknowledged commits, because synchronous_commit is off or local for %s",
                     own->unconfirmed);
    if (synchronous && !has_module && own->subscriptions[0])
        problems_add(problems, PROBLEM_SUBSCRIPTION_UNCONFIRMED,
                     "without this release's fence module, a failover can permanently lose rows of the subscription %s",
                     own->subscriptions);
    if (own->unanalyzed)
        problems_add(problems, PROBLEM_STATISTICS_RESET,
                     "the statistics that trigger autovacuum were reset by the promotion: run \"vacuumdb --all "
                     "--analyze-only\" as postgres, with this server's port");
}
