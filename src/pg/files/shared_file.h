/*
 * shared_file.h - the parameters that all nodes of the cluster share, as a configuration file in the data directory.
 *
 * The start file, postgresql.conf and the pin (auto_conf.h) include it behind the operator's own settings and before
 * those of raftmgr. It belongs to the configuration that raftmgrd keeps a copy of (start_file.h). A server that does
 * not start with a new value starts with the last configuration that worked.
 */
#ifndef RAFTMGR_PG_FILES_SHARED_FILE_H
#define RAFTMGR_PG_FILES_SHARED_FILE_H

#include "base/buf.h"
#include "base/err.h"
#include "core/settings/shared_parameters.h"
#include "pg/files/config.h"

/* Why the nodes cannot share this parameter, or not this value; NULL: they can. */
const char *shared_file_refusal(const char *name, const char *value);

/*
 * Makes the file equal to these parameters, and has the start file and postgresql.conf include it. *ret_changed: the
 * server has to load its configuration, even if this fails.
 *
 * again: the last write may have been interrupted after the file was there. So the rest is done even if the file has
 * these parameters.
 */
int shared_file_write(const struct pg_config *config, const struct shared_parameters *shared, bool again,
                      bool *ret_changed, struct err *err);

/* Writes the file, and changes no other one. */
int shared_file_put(const struct pg_config *config, const struct shared_parameters *shared, struct err *err);
/* Appends the text of the file. */
void shared_file_render(const struct shared_parameters *shared, struct buf *text);

#endif
