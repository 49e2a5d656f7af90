/* our_file.h - the table of raftmgr's own files. our_file.def has the rows, and explains the columns. */
#ifndef RAFTMGR_BASE_OUR_FILE_H
#define RAFTMGR_BASE_OUR_FILE_H

#include "base/path.h"

#define CANDIDATE_PORT "5432" /* only names the socket in OUR_FILE_CANDIDATE */

enum our_file {
#define OUR_FILE(id, place, name, new_data, leaving, too_new, damage, purpose) OUR_FILE_##id,
#include "base/our_file.def"
    OUR_FILE_COUNT
};

enum our_place { OUR_IN_STATE, OUR_IN_RUNTIME, OUR_IN_DATA, OUR_IN_WAL };
enum our_new_data { NEW_DATA_STAYS, NEW_DATA_REMOVED, NEW_DATA_ASIDE };
enum our_leaving { LEAVING_NEVER, LEAVING_DETACH, LEAVING_JOIN, LEAVING_LOG };
enum our_too_new { TOO_NEW_NONE, TOO_NEW_CHECKED, TOO_NEW_FAILS, TOO_NEW_MISSING };

struct our_file_row {
    const char *name;
    const char *purpose;
    enum our_place place;
    enum our_new_data new_data;
    enum our_leaving leaving;
    enum our_too_new too_new;
};

const struct our_file_row *our_file_row(enum our_file file);
/* Returns the row of an entry of such a directory, or NULL if the entry is not raftmgr's. */
const struct our_file_row *our_file_find(enum our_place place, const char *name);

/* Returns the path of a file whose name has no number. `directory` is the one that its row names. */
struct path our_file_path(enum our_file file, const char *directory);
/* The same for any file. The number replaces the angle brackets, if the name has them. */
struct path our_file_numbered(enum our_file file, const char *directory, int64_t number);

#endif
