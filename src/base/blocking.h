/*
 * blocking.h - calls that wait for a disk. A thread that has duties meanwhile says how such calls are run.
 *
 * For the caller nothing changes: the work is done when blocking_call() returns. But it may have been done by another
 * thread, so it returns its results through its argument, errno too.
 */
#ifndef RAFTMGR_BLOCKING_H
#define RAFTMGR_BLOCKING_H

typedef void blocking_work(void *argument);
/* Has the work done, and returns after its end. */
typedef void blocking_runner(void *context, blocking_work *work, void *argument);

/* For the calls of this thread. NULL: they run directly, as do all calls while the runner runs. */
void blocking_set_runner(blocking_runner *runner, void *context);

void blocking_call(blocking_work *work, void *argument);

#endif
