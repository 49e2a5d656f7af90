/* generation_missing.c - not built yet. */
#include "worker/work.h"

int generation_discard(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "generation_discard is not built yet");
}

int generation_switch(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "generation_switch is not built yet");
}

int generation_finish(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "generation_finish is not built yet");
}
