/*
 * safeguards.h - what an import keeps although its file lacks it: archiving, and durability above the default.
 *
 * Such settings are often made by hand, beside a file that a tool manages. Their loss shows only when data is needed.
 * So they are turned down only by a file that names them, unless `compatibility` says otherwise.
 */
#ifndef RAFTMGR_CORE_SETTINGS_SAFEGUARDS_H
#define RAFTMGR_CORE_SETTINGS_SAFEGUARDS_H

#include "core/settings/manifest.h"

/* Adds them to the manifest of a file. tell() gets the name that each has in such a file. */
void safeguards_keep(struct manifest *manifest, const struct cluster *cluster,
                     void (*tell)(void *ctx, const char *name), void *ctx);

/* Whether an import of this text keeps them. */
bool safeguards_apply(const char *text, const struct cluster *cluster);

/* Keeps `compatibility` unless the file sets it, because the files of earlier releases cannot have that setting. */
void safeguards_keep_compatibility(struct manifest *manifest, const struct cluster *cluster);

#endif
