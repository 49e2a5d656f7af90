/* parcel_missing.c - not built yet. */
#include "worker/work.h"

int parcel_send(struct work *work, struct err *err)
{
    (void)work;
    return err_set(err, ERR_REFUSED, "parcel_send is not built yet");
}
