/* apart.c - see apart.h. */
#include "cli/rights/apart.h"

#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/user.h"
#include "cli/rights/descriptors.h"
#include "cli/rights/environment.h"
#include "cli/rights/wire.h"

static _Noreturn void apart_work(int socket, uid_t user, apart_fn *work, void *context)
{
    struct buf bytes = { .max = WIRE_BYTES_MAX };
    struct err err = { 0 };
    int result = 0;

    wire_set_parent(socket);
    if (user != 0) {
        wire_close_others(-1);
        descriptors_withhold_input();
        environment_forget_root(false);
        result = user_become(user, &err);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (result == 0)
        result = work(context, &bytes, &err);
    (void)fflush(NULL);
    _exit(!wire_send_result(socket, result, &err, &bytes));
}

int apart_run(uid_t user, apart_fn *work, void *context, struct buf *ret, struct err *err)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return err_set_errno(err, errno, "could not make a socket");
    (void)fflush(NULL);
    pid_t child = fork();
    if (child == 0)
        apart_work(ends[1], user, work, context);
    int result = child < 0 ? err_set_errno(err, errno, "could not start a process") : 0;
    file_close(&ends[1]);
    if (child > 0)
        result = wire_receive_result(ends[0], ret, err);
    file_close(&ends[0]);
    if (child > 0)
        (void)TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
    return result;
}

struct apart_filling {
    apart_fill_fn *work;
    const void *context;
    void *value;
    size_t size;
};

static int apart_fill_in_child(void *context, struct buf *ret, struct err *err)
{
    const struct apart_filling *filling = context;
    int result = filling->work(filling->context, filling->value, err);

    buf_put(ret, filling->value, filling->size);
    return result;
}

int apart_fill(apart_fill_fn *work, const void *context, void *ret, size_t size, struct err *err)
{
    struct apart_filling filling = { work, context, ret, size };
    AUTO(buf) bytes = { .max = size + 1 };

    int result = apart_run(0, apart_fill_in_child, &filling, &bytes, err);
    if (bytes.bytes && bytes.length == size)
        memcpy(ret, bytes.bytes, size);
    return result;
}
