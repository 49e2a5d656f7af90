/* libraries.h - the libraries that are installed with a server. */
#ifndef RAFTMGR_PG_FILES_LIBRARIES_H
#define RAFTMGR_PG_FILES_LIBRARIES_H

#include "base/path.h"

#define LIBRARY_PLPGSQL "plpgsql.so"

/* Finds $libdir in the layouts of Debian and PGDG, of a build from source, and of Red Hat. "": it is not known. */
struct path libraries_directory(const char *bindir);
/*
 * Returns the first name in this value of shared_preload_libraries that $libdir lacks, or "". A name with a path or
 * with quotes is not judged, because PostgreSQL has further rules for it.
 */
struct path libraries_find_missing(const char *bindir, const char *list);

#endif
