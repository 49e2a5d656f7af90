/* libraries.h - the libraries that are installed with a server. */
#ifndef RAFTMGR_PG_FILES_LIBRARIES_H
#define RAFTMGR_PG_FILES_LIBRARIES_H

#include "base/path.h"
#include "core/types.h"

#define LIBRARY_PLPGSQL "plpgsql.so"

struct library_search;

/* Finds $libdir in the layouts of Debian and PGDG, of a build from source, and of Red Hat. "": it is not known. */
struct path libraries_directory(const char *bindir);
/*
 * Sets `missing` to the first name in this value of shared_preload_libraries that $libdir lacks, or to "". A name with
 * a path or with quotes is not judged, because PostgreSQL has further rules for it.
 *
 * A thread searches, because $libdir may be on a slow disk. Call it until it returns true. Meanwhile `missing` keeps an
 * earlier result that the list still has. *job is NULL at first and afterwards; to give up, pass it to
 * background_drop().
 */
bool libraries_search(struct library_search **job, const char *bindir, const char *list, char missing[NAME_SIZE]);

#endif
