/*
 * shared_rules.h - the rules of pg_hba.conf that the cluster keeps on all nodes.
 *
 * They are rows of the shared parameters, under names that never reach PostgreSQL. The names are numbered, so the rules
 * stay in the order in which they were added.
 */
#ifndef RAFTMGR_CORE_SETTINGS_SHARED_RULES_H
#define RAFTMGR_CORE_SETTINGS_SHARED_RULES_H

#include "core/settings/shared_parameters.h"

/* For a trial that a witness asks for. Its value has a digit for each rule of the cluster: 1 if it stays, and 0 if it
 * is removed. */
#define SHARED_RULES_STAYING "raftmgr.hba_staying"

bool shared_is_rule(const char *name);
/* As shared_next(), for the rules alone. */
const char *shared_next_rule(const char *at, struct shared_parameter *ret);
/* Whether the cluster has the rule in row->value. row->name becomes its name, or the name that a new rule gets. */
bool shared_find_rule(const struct shared_parameters *shared, struct shared_parameter *row);
/* Appends a rule for a founding. Its name comes before those of all rules that are added later. False: no room. */
bool shared_inherit_rule(struct shared_parameters *shared, const char *rule);
/* The parameters and rules are within their limits. The log's rules depend on these, and on the words of a refusal. */
bool shared_has_room(const struct shared_parameters *shared);
#define SHARED_ROOM_TEXT "the parameters and rules of all nodes may have 64 KiB together, with up to 2400 rules"
/* Reports have room for the digest of each rule (logins.h). Otherwise they have only a host's own lines. */
static inline bool shared_rules_are_reported(const struct shared_parameters *shared)
{
    return strlen(shared->text) < SHARED_TEXT_SIZE_OLD;
}
/* Writes a rule with one blank between its fields; size SHARED_VALUE_SIZE. Returns why it is no rule, or NULL. */
const char *shared_tidy_rule(const char *text, char *ret_rule);

#endif
