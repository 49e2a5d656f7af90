/*
 * background.h - runs work on files in a thread, so that a disk that is slow or hangs delays only this work.
 *
 * A job is a piece of memory with the work's input and room for its result. While the job runs, that memory belongs to
 * the thread, which must use nothing else of the program's state. A result that is late is not known: the caller keeps
 * what it knew before, and starts no second job for the same purpose. See
 * docs/decisions/0026-a-thread-for-the-lease.md.
 */
#ifndef RAFTMGR_BASE_BACKGROUND_H
#define RAFTMGR_BASE_BACKGROUND_H

#include "base/base.h"

/* Files in the kernel's cache are read within this time, and the daemon's loop can afford to wait so long. */
#define BACKGROUND_GLANCE_US INT64_C(5000)

typedef void background_fn(void *job);

/* Returns a zeroed job. `release` frees what the job holds, and may be NULL. */
void *background_new(size_t size, background_fn *release);
/* Starts a job that is new or has ended. If the host allows no more threads, the caller does the work at once. */
void background_start(void *job, background_fn *run);
/* Returns whether the job has ended, after waiting for at most this time. */
bool background_await(void *job, int64_t wait_us);
/* Gives the job up. If it still runs, its thread frees it later. Accepts NULL. */
void background_drop(void *job);

#endif
