/*
 * aio.c - the kernel's asynchronous I/O for a program under qemu-user, which lacks these system calls.
 *
 * libraft writes its log with them, through syscall(). Preloaded into the emulated program, this file takes the place
 * of that function. A write is carried out when it is submitted. One that must not wait is refused, as by a file
 * system that cannot promise this, so libraft submits each write from its thread pool and collects the result there.
 */
#include <dlfcn.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define ARGUMENTS 6 /* the most that a system call has */

union argument {
    long number;
    void *pointer;
    uint64_t field; /* of struct iocb, which holds pointers as numbers */
};

static _Thread_local struct io_event last_write;

/* The programs that this one starts, such as PostgreSQL, could not load a library for arm64. */
__attribute__((constructor)) static void aio_spare_children(void)
{
    (void)unsetenv("LD_PRELOAD");
}

static long aio_submit(const struct iocb *request)
{
    const union argument data = { .field = request->aio_buf };
    const int fd = (int)request->aio_fildes;

    if (request->aio_rw_flags & RWF_NOWAIT) {
        errno = EOPNOTSUPP;
        return -1;
    }
    ssize_t written = pwritev(fd, data.pointer, (int)request->aio_nbytes, request->aio_offset);
    last_write.data = request->aio_data;
    last_write.res = written < 0 || fdatasync(fd) < 0 ? -errno : written;
    return 1;
}

static long aio_pass_on(long number, const union argument *with)
{
    const void *found = dlsym(RTLD_NEXT, "syscall");
    long (*next)(long, ...) = NULL;

    memcpy(&next, &found, sizeof next);
    return next(number, with[0].number, with[1].number, with[2].number, with[3].number, with[4].number, with[5].number);
}

long syscall(long sysno, ...)
{
    union argument with[ARGUMENTS];
    va_list list;

    va_start(list, sysno);
    for (int i = 0; i < ARGUMENTS; i++)
        with[i].number = va_arg(list, long);
    va_end(list);
    switch (sysno) {
    case SYS_io_setup:
        *(aio_context_t *)with[1].pointer = 1;
        return 0;
    case SYS_io_destroy:
        return 0;
    case SYS_io_submit:
        return aio_submit(*(struct iocb **)with[2].pointer);
    case SYS_io_getevents:
        *(struct io_event *)with[3].pointer = last_write;
        return 1;
    default:
        return aio_pass_on(sysno, with);
    }
}
