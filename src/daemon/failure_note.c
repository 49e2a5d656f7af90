/* failure_note.c - see failure_note.h. */
#include "daemon/failure_note.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/last_error.h"
#include "base/moment.h"
#include "base/our_file.h"

#define CRASH_IS_RECENT_US (INT64_C(86400) * 1000000)

static bool has_started;
static int64_t crashed_us;

/* A daemon that was started twice by mistake fails, but that error must not outlast the one that runs. */
static bool failure_note_socket_is_served(const char *path)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    AUTO_FD fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    return fd >= 0 && text_copy(address.sun_path, sizeof address.sun_path, path) &&
           (connect(fd, (struct sockaddr *)&address, sizeof address) == 0 || errno == EAGAIN);
}

void failure_note_leave(const struct settings *settings, const struct err *err)
{
    if (!has_started && failure_note_socket_is_served(settings->control_socket))
        return;
    (void)file_make_directory(settings->runtime_directory, 0711, NULL);
    last_error_write(settings->control_socket, err->text);
}

void failure_note_begin(const struct settings *settings, struct manager *manager)
{
    has_started = true;
    last_error_remove(settings->control_socket);
    crashed_us = file_changed_us(our_file_path(OUR_FILE_BACKTRACE, settings->runtime_directory).text);
    if (crashed_us == 0)
        return;
    const struct path text = text_of("its raftmgrd has crashed or hung at %s, and was started again. To report this "
                                     "bug, run \"rmctl report\" on that host",
                                     moment_text(crashed_us).text);
    manager_problem(manager, SOURCE_CRASH, text.text);
    failure_note_turn(manager);
}

void failure_note_turn(struct manager *manager)
{
    if (crashed_us != 0 && clock_wall_us() - crashed_us > CRASH_IS_RECENT_US)
        manager_problem(manager, SOURCE_CRASH, "");
}

int64_t failure_note_crashed_us(void)
{
    return crashed_us;
}
