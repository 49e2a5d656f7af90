/* wait_channel.c - see wait_channel.h. */
#include "base/wait_channel.h"

#include <ctype.h>

#include "base/proc.h"

enum wait_channel wait_channel_parse(const char *name)
{
    /* The first match counts, because "poll" is also a part of the names of epoll. */
    static const struct {
        const char *part;
        enum wait_channel channel;
    } known[] = {
        { "percpu_rwsem", CHANNEL_FROZEN }, { "percpu_down", CHANNEL_FROZEN }, { "start_write", CHANNEL_FROZEN },
        { "refrigerator", CHANNEL_FROZEN }, { "vfork", CHANNEL_CHILD },        { "kernel_clone", CHANNEL_CHILD },
        { "do_fork", CHANNEL_CHILD },       { "ep_poll", CHANNEL_EPOLL },      { "epoll", CHANNEL_EPOLL },
        { "poll", CHANNEL_SELECT },         { "select", CHANNEL_SELECT },
    };

    if (!isalpha((unsigned char)name[0]) && name[0] != '_')
        return CHANNEL_UNKNOWN;
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (strstr(name, known[i].part))
            return known[i].channel;
    return CHANNEL_OTHER;
}

enum wait_channel wait_channel_read(pid_t pid)
{
    char name[128];

    return proc_read(pid, "wchan", name, sizeof name) > 0 ? wait_channel_parse(name) : CHANNEL_UNKNOWN;
}
