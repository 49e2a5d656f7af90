/* decoded.h - a status object as rmctl decodes it, for tests that make their own. */
#ifndef RAFTMGR_TEST_DECODED_H
#define RAFTMGR_TEST_DECODED_H

#include "cli/replies.h"

/* Valid until the next call. */
static inline const struct status *decoded(json_t *json)
{
    static struct status status;

    status_release(&status);
    status_read(json, &status);
    return &status;
}

#endif
