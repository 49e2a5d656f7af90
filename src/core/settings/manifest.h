/*
 * manifest.h - all that operators have set in a cluster, as a file: `rmctl config export` and `config import`.
 *
 * The syntax is that of raftmgr.conf. The same settings always give the same text. An import removes what the file
 * lacks, so the file has a last line by which one that was cut is known.
 */
#ifndef RAFTMGR_CORE_SETTINGS_MANIFEST_H
#define RAFTMGR_CORE_SETTINGS_MANIFEST_H

#include "base/buf.h"
#include "core/log/command_operators.h"
#include "core/settings/settings.h"

#define MANIFEST_BYTES_MAX (768u << 10) /* without comments. The largest export is smaller */
#define MANIFEST_MEMBERS_MAX (2 * MEMBERS_MAX)
/* The first line of an export. */
#define MANIFEST_HEAD                                                                                                  \
    "# The settings of a raftmgr cluster. \"rmctl config import\" removes what this file does not have."
#define MANIFEST_MEMBER "member"
#define MANIFEST_RULE "hba"
#define MANIFEST_PARAMETER "postgresql."

struct manifest {
    struct policy policy;
    struct common_settings common;
    struct shared_parameters shared; /* parameters, rules, format_max and accepted_losses */
    uint32_t member_count;
    struct manifest_member {
        char name[NAME_SIZE];
        struct member_values values; /* without a raft id */
    } members[MANIFEST_MEMBERS_MAX];

    /* While a file is read. */
    bool named[SETTINGS_ROWS_MAX];
    uint32_t last_line;
    bool ended;
};

/* This row of the shared parameters is one of PostgreSQL, and neither a rule nor a value of raftmgr itself. */
bool manifest_is_parameter(const char *name);
void manifest_of_cluster(const struct cluster *cluster, struct manifest *ret);
/* Appends the text of the file. It is UTF-8, whatever the values are. */
void manifest_write(const struct manifest *manifest, struct buf *text);
/* Append parts of such a file. */
void manifest_write_common(const struct common_settings *common, struct buf *text);
void manifest_write_line(struct buf *text, const char *name, const char *value);

/* Reading: manifest_begin(), ini_parse() with manifest_accept(), manifest_finish(). ERR_CONFIG names file and line. */
void manifest_begin(struct manifest *manifest);
int manifest_accept(void *context, const struct ini_entry *entry, struct err *err);
int manifest_finish(const struct manifest *manifest, const char *file, struct err *err);
/* The parameter of an entry whose name begins with MANIFEST_PARAMETER; false: it has another name. */
bool manifest_read_parameter(const struct ini_entry *entry, struct shared_parameter *ret);

/* NULL: it says nothing of this node. */
const struct manifest_member *manifest_find_member(const struct manifest *manifest, const char *name);
/* The command that leaves the cluster as it is. It borrows from the cluster. */
void manifest_keep_all(const struct cluster *cluster, struct command_settings *ret);
/* The command that makes the cluster equal to the manifest. Nodes that it lacks are left out. The command
 * borrows from the manifest, which gets the rows that no file has. ERR_CONFIG. */
int manifest_to_command(struct manifest *manifest, const struct cluster *cluster, struct command_settings *ret,
                        struct err *err);

/* Calls tell() with '-' for each line of `before` that `after` lacks or has elsewhere, and with '+' for the others of
 * `after`. Both are texts of manifest_write(). Returns how many lines that were. */
typedef void manifest_tell_fn(void *context, char sign, const char *line, size_t length);
uint32_t manifest_compare(const char *before, const char *after, manifest_tell_fn *tell, void *context);

#endif
