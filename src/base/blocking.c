/* blocking.c - see blocking.h. */
#include "base/blocking.h"

#include <stddef.h>

static _Thread_local blocking_runner *own_runner;
static _Thread_local void *own_context;

void blocking_set_runner(blocking_runner *runner, void *context)
{
    own_runner = runner;
    own_context = context;
}

void blocking_call(blocking_work *work, void *argument)
{
    blocking_runner *runner = own_runner;

    if (!runner) {
        work(argument);
        return;
    }
    own_runner = NULL;
    runner(own_context, work, argument);
    own_runner = runner;
}
