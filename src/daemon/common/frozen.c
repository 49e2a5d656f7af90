/* frozen.c - see frozen.h. A child removes a directory that does not exist, which waits for a freeze like any write.
 */
#include "daemon/common/frozen.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/background.h"
#include "base/disk_child.h"
#include "base/path.h"

#define PATIENCE_US 20000

static struct path *trials[FROZEN_PLACES]; /* background jobs; NULL: none is under way */

static bool frozen_remove(void *path)
{
    return unlinkat(AT_FDCWD, ((const struct path *)path)->text, AT_REMOVEDIR) == 0;
}

static void frozen_try(void *job)
{
    (void)disk_child_run(&(struct disk_child){ .work = frozen_remove, .argument = job });
}

/* A trial that has ended late counts: on a busy host the next one would be late too. */
bool frozen_now(const struct settings *settings, enum frozen_place place)
{
    const bool begins = !trials[place];

    if (begins) {
        trials[place] = background_new(sizeof *trials[place], NULL);
        *trials[place] = path_of("%s/raftmgr-no-such-file",
                                 place == FROZEN_DATA ? settings->data_directory : settings->state_directory);
        background_start(trials[place], frozen_try);
    }
    if (!background_await(trials[place], begins ? PATIENCE_US : 0))
        return true;
    background_drop(trials[place]);
    trials[place] = NULL;
    return false;
}
