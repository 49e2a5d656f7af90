/* conflict_slot.c - see conflict_slot.h. */
#include "pg/files/conflict_slot.h"

#include "base/file.h"
#include "base/path.h"
#include "base/tree.h"
#include "pg/connections/programs.h"

#define CONFLICT_SLOT "pg_conflict_detection"
#define CONFLICT_SLOT_MAJOR 19

bool conflict_slot_is(const char *data_directory, const char *name)
{
    return strcmp(name, CONFLICT_SLOT) == 0 && programs_major(data_directory) >= CONFLICT_SLOT_MAJOR;
}

/* Half a slot would keep the server from starting. It removes a directory whose name ends with ".tmp" by itself. */
int conflict_slot_remove(const char *data_directory, struct err *err)
{
    const struct path slot = path_of("%s/pg_replslot/" CONFLICT_SLOT, data_directory);
    const struct path dropped = path_of("%s.tmp", slot.text);

    if (!file_exists(slot.text) || !conflict_slot_is(data_directory, CONFLICT_SLOT))
        return 0;
    int failed = tree_remove(dropped.text, 0, err);
    return failed ? failed : file_rename(slot.text, dropped.text, FILE_SYNC, err);
}
