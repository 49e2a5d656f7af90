/* missing.c - not built yet. */
#include "worker/work.h"

int upgrade_check(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "upgrade_check is not built yet");
}

int upgrade_make(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "upgrade_make is not built yet");
}

int upgrade_build(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "upgrade_build is not built yet");
}

int upgrade_settle(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "upgrade_settle is not built yet");
}

int upgrade_chores(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "upgrade_chores is not built yet");
}

int upgrade_undo(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "upgrade_undo is not built yet");
}
