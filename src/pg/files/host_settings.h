/*
 * host_settings.h - the settings that are a host's own, in a postgresql.conf that was copied from another host.
 *
 * They stand in a block at the end of the file, where they win over the values above. A copy of the copy gets a new
 * block in place of the old one. Pure: text in, text out.
 */
#ifndef RAFTMGR_PG_FILES_HOST_SETTINGS_H
#define RAFTMGR_PG_FILES_HOST_SETTINGS_H

#include "base/buf.h"
#include "core/types.h"

#define HOST_SETTINGS_MAX 8

struct host_settings {
    struct {
        const char *name;
        char value[2 * PATH_SIZE];
    } items[HOST_SETTINGS_MAX];
    unsigned count;
};

void host_settings_add(struct host_settings *settings, const char *name, const char *value);

/* The text has a block of another host that sets this name. Without that block, the value of a third host would count.
 */
bool host_settings_in_block(const char *text, const char *name);

/* Appends text with these settings at its end, and without a block of another host. */
void host_settings_write(const struct host_settings *settings, const char *text, struct buf *ret);

/* Appends text without lines that set one of them; returns their number. For postgresql.auto.conf, which would win. */
unsigned host_settings_strip(const struct host_settings *settings, const char *text, struct buf *ret);

#endif
