/*
 * settings_text.h - the text of the settings file that raftmgr owns in the data directory, and of the files that name
 * it.
 *
 * Pure: text in, text out. postgresql.conf includes the file last, and raftmgr keeps the file's settings out of
 * postgresql.auto.conf. So the file's values are in effect, unless the command line sets others.
 */
#ifndef RAFTMGR_PG_FILES_SETTINGS_TEXT_H
#define RAFTMGR_PG_FILES_SETTINGS_TEXT_H

#include "base/buf.h"
#include "base/err.h"
#include "core/server/instance.h"

#define SETTINGS_FILE "raftmgr.postgresql.conf"
#define LIMIT_FILE "raftmgr.limit.conf"              /* limit_file.h */
#define SHARED_FILE "raftmgr.shared-parameters.conf" /* shared_file.h */
#define SETTINGS_BYTES_MAX (4u << 20) /* of any settings file that is read or edited; pg_hba.conf may be long */
#define SETTINGS_VALUE_MAX (MEMBERS_MAX * (2 * NAME_SIZE + 3) + 32)
#define SETTINGS_CONNINFO_MAX (2 * CONNINFO_SIZE + 2 * PATH_SIZE)
#define SLOTS_EXTENSION "pg_failover_slots" /* before that, they need this extension */

struct settings_extra {
    const char *tls;                     /* path of the settings of pg/server_tls.h; may be NULL */
    const char *latch;                   /* path of the latch file; NULL: no latch */
    const char *primary_conninfo;        /* complete; used when conf->upstream is not 0 */
    bool keep_restore;                   /* leaves the operator's restore_command in force even with upstream 0 */
    bool no_archive;                     /* empties restore_command, like the field of struct pg_conf */
    const char *restore_command;         /* of a standby, from restore_filter_command(); NULL or empty: none */
    const char *archive_cleanup_command; /* NULL or empty: the operator's stays in force */
    const char *synchronous_commit;      /* NULL: the operator's stays in force */
    unsigned major;                      /* of the data directory's PostgreSQL; 0: unknown, taken for a new one */
    bool fence_module;                   /* the server may have the fence module */
    bool has_extension;                  /* the operator loads SLOTS_EXTENSION */
    bool has_extension_dsn;              /* and has given it a connection string */
    uint64_t written;                    /* names this writing; a session shows it as raftmgr.written */
};

/* Appends the whole file. With upstream 0, primary_conninfo, primary_slot_name and restore_command are empty. Otherwise
 * the operator's restore_command stays in force, except for servers before 14: they apply a change of it only at a
 * restart, and so could not be fenced from an archive. */
void settings_text_write(const struct pg_conf *conf, const struct settings_extra *extra, struct buf *text);

/* Appends such a file with another restore_command. False if nothing changes, or if the archive must not be used. */
bool settings_text_renew_restore(const char *text, const char *command, struct buf *ret);

/* Reads back what settings_text_write wrote, except upstream_conninfo and name. False for any other text. */
bool settings_text_read(const char *text, struct pg_conf *ret_conf, uint64_t *ret_written);

/* Gets a name in lower case, and its value without quotes. A negative code ends the reading. */
typedef int settings_text_fn(void *ctx, const char *name, const char *value, struct err *err);
/* Visits each line of a postgresql.conf that has a setting or a directive. Whether it is valid is for PostgreSQL to
 * say: other lines are passed over. Returns the code that has ended the reading, or 0. */
int settings_text_each(const char *text, settings_text_fn *visit, void *ctx, struct err *err);
/* True for include, include_if_exists and include_dir. */
bool settings_text_is_include(const char *name);

/* The value of this setting in raftmgr's file; empty if there is none. */
void settings_text_find(const char *text, const char *setting, char *value, size_t size);

/* The value of synchronous_standby_names: ANY 1 ("a","b"), or empty for sync_count 0. Size SETTINGS_VALUE_MAX. */
void settings_text_sync_names(const struct pg_conf *conf, char *text, size_t size);

/* True for a setting that raftmgr's file sets (case does not matter). */
bool settings_text_owns(const char *name);
/* The same for settings_text_remove(). */
bool settings_text_owns_any(const void *ctx, const char *name);

/* Appends text without the lines of settings whose lower-case name matches, and returns the number of these lines. */
unsigned settings_text_remove(const char *text, bool (*matches)(const void *ctx, const char *name), const void *ctx,
                              struct buf *ret);

/* Appends text with an include of raftmgr's file as its last setting. With `shared`, an include of the file of the
 * shared parameters comes before it. directory: where they are as PostgreSQL shall see it, "" or with a slash at the
 * end. False when the text already had it like that. Includes of these files elsewhere are left out: they came with a
 * copy. */
bool settings_text_include(const char *text, const char *directory, bool shared, struct buf *ret);

/* Puts a value into single quotes as postgresql.conf wants it. */
void settings_text_put_quoted(struct buf *text, const char *value);
/* A whole line: name = 'value'. */
void settings_text_put_setting(struct buf *text, const char *name, const char *value);

#endif
