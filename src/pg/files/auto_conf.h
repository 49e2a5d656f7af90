/*
 * auto_conf.h - edits postgresql.auto.conf, the one file that PostgreSQL reads after postgresql.conf.
 *
 * A server that raftmgrd has not started reads postgresql.conf itself, and another program may replace that at any
 * time. So its postgresql.auto.conf begins with the pin, which includes raftmgr's files once more. The pin has no
 * values: it stays right whichever version of raftmgrd writes those files.
 *
 * ALTER SYSTEM replaces an include by the settings that it finds there, drops comments, and puts its own value last. So
 * two settings mark the pin. Whatever stands between them is raftmgr's, and each edit makes includes of it again.
 */
#ifndef RAFTMGR_PG_FILES_AUTO_CONF_H
#define RAFTMGR_PG_FILES_AUTO_CONF_H

#include "base/buf.h"
#include "base/err.h"
#include "core/types.h"

enum pin {
    PIN_REMOVE, /* no server runs there, or raftmgr leaves it */
    PIN_KEEP,   /* if there is one */
    PIN_PUT,
};

/* What becomes of a restore_command in the file (restore_filter.h). */
enum auto_restore {
    AUTO_RESTORE_AS_OTHERS, /* it goes if it matches */
    AUTO_RESTORE_WRAP,
    AUTO_RESTORE_IF_WRAPPED, /* only a wrapped one is the operator's. Another one is left over from a restore */
    AUTO_RESTORE_UNWRAP,
};

struct auto_conf_edit {
    enum pin pin;
    enum auto_restore restore;
    bool (*matches)(const void *ctx, const char *name); /* these settings go, by their lower-case names; NULL: none */
    const void *ctx;
    char removed[NAME_SIZE]; /* result: the first of them; "": there was none */
    bool pin_added;          /* result: the pin was missing */
    bool keeps_restore;      /* result: restore_command stays, */
    bool restore_rewritten;  /* and with another text */
};

/* Appends the edited text. shared: the file of the shared parameters exists. False: nothing needs to change. */
bool auto_conf_edit_text(const char *text, bool shared, struct auto_conf_edit *edit, struct buf *ret);

/* Edits the file durably. A running server may write it meanwhile: see settings_file_swap(). */
int auto_conf_edit(const char *data_directory, struct auto_conf_edit *edit, struct err *err);

#endif
