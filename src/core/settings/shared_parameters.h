/*
 * shared_parameters.h - the parameters of PostgreSQL that have one value on all nodes of the cluster.
 *
 * An operator sets them (PARAMETER), and each node writes them into a configuration file of its server. They are kept
 * as one text with a line "name=value" for each, sorted by name. So many short ones need as little room as a long one.
 */
#ifndef RAFTMGR_CORE_SETTINGS_SHARED_PARAMETERS_H
#define RAFTMGR_CORE_SETTINGS_SHARED_PARAMETERS_H

#include "core/types.h"

#define SHARED_BYTES_MAX (64 * 1024)  /* the lines of the parameters, and the rules without their names, */
#define SHARED_RULES_MAX 2400         /* and so many rules. */
#define SHARED_TEXT_SIZE (128 * 1024) /* That fits into this, with the names and raftmgr's own rows */
#define SHARED_TEXT_SIZE_OLD 4096     /* the whole text of the earlier formats */
#define SHARED_OWN_PREFIX "raftmgr."
#define SHARED_VALUE_SIZE 512

/* Little of the text is in use, as a rule: shared_copy() costs less than an assignment. */
struct shared_parameters {
    uint64_t version; /* cluster version of the last change */
    char text[SHARED_TEXT_SIZE];
};

/* One line of the text. */
struct shared_parameter {
    char name[NAME_SIZE];
    char value[SHARED_VALUE_SIZE];
};

/* Lower-case letters, digits and underscores, as in "work_mem"; a point after the name of an extension. */
bool shared_name_is_valid(const char *name);
/* One line of text without control characters, which fits into a shared_parameter. */
bool shared_value_is_valid(const char *value);
/* Its value may contain a password. */
bool shared_may_be_secret(const char *name);

/* Reads the line at `at`, and returns where the next one begins. NULL: there is no further line, or it is damaged. */
const char *shared_next(const char *at, struct shared_parameter *ret);
/* The first line whose name is not before this one, or the end of the text. */
const char *shared_seek(const struct shared_parameters *shared, const char *name);
/* The value of this parameter; NULL: the cluster does not set it. *ret has the value. */
const char *shared_find(const struct shared_parameters *shared, const char *name, struct shared_parameter *ret);
/* Sets a parameter, or removes it (value NULL). False: there is no room, and nothing has changed. */
bool shared_set(struct shared_parameters *shared, const char *name, const char *value);
/* The text, for a command; and such a text in the place of this one. */
struct borrowed shared_lend(const struct shared_parameters *shared);
void shared_take(struct shared_parameters *shared, struct borrowed text);
void shared_copy(struct shared_parameters *to, const struct shared_parameters *from);
/* Every line is whole, and the names are valid and in order. */
bool shared_is_sound(const struct shared_parameters *shared);

#endif
