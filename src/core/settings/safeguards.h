/*
 * safeguards.h - what an import keeps although its file lacks it: archiving, and durability above the default.
 *
 * Such settings are often made by hand, beside a file that a tool manages. Their loss shows only when data is needed.
 * So they are turned down only by a file that names them.
 */
#ifndef RAFTMGR_CORE_SETTINGS_SAFEGUARDS_H
#define RAFTMGR_CORE_SETTINGS_SAFEGUARDS_H

#include "core/settings/manifest.h"

/*
 * Adds them to the manifest of a file. tell() gets the name that each has in such a file. An old value of
 * `compatibility` stays too, without a word, so that its note in status lasts until somebody has read it.
 */
void safeguards_keep(struct manifest *manifest, const struct cluster *cluster,
                     void (*tell)(void *ctx, const char *name), void *ctx);

#endif
