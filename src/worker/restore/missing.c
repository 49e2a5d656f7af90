/* missing.c - not built yet. */
#include "worker/work.h"

int restore_fetch(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "restore_fetch is not built yet");
}

int restore_make(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "restore_make is not built yet");
}

int restore_build(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "restore_build is not built yet");
}

int restore_settle(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "restore_settle is not built yet");
}

int restore_chores(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "restore_chores is not built yet");
}

int restore_undo(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "restore_undo is not built yet");
}
