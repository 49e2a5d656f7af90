/*
 * ids.c - a harmless library that records the rights of the process which has it, one line each time.
 *
 * A test names it as the engine in sslkey, so that libpq loads it. A second copy is preloaded into rmctl, and records
 * each call that lets libpq or OpenSSL read input.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/base.h"

#define EXPORTED __attribute__((visibility("default")))
#define NEXT(name) (__extension__(__typeof__(name) *) dlsym(RTLD_NEXT, #name))
#define RECORD "/var/tmp/ids"
#define CANARY "/root/canary" /* the test keeps it open */
#define DESCRIPTORS 256

static bool has_root_group(void)
{
    gid_t groups[64];
    int count = getgroups((int)ARRAY_LEN(groups), groups);

    while (count-- > 0)
        if (groups[count] == 0)
            return true;
    return false;
}

static bool has_capability(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = { { 0 } };

    return syscall(SYS_capget, &header, sets) < 0 || sets[0].permitted || sets[1].permitted;
}

/* Whether a descriptor leads to the canary or to the terminal whose number the test has put into ROOT_TERMINAL. */
static bool has_descriptor_of_root(void)
{
    const char *terminal = getenv("ROOT_TERMINAL");
    int controlling = open("/dev/tty", O_RDONLY | O_CLOEXEC);
    bool found = false;

    for (int fd = 0; fd < DESCRIPTORS && !found; fd++) {
        char link[32];
        char target[sizeof CANARY + 1] = "";
        unsigned device = 0;
        (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        found = (readlink(link, target, sizeof target - 1) > 0 && strcmp(target, CANARY) == 0) ||
                (terminal && ioctl(fd, TIOCGDEV, &device) == 0 && device == strtoul(terminal, NULL, 10));
    }
    if (controlling >= 0)
        (void)close(controlling);
    return found;
}

static void record(const char *event)
{
    uid_t users[3];
    gid_t groups[3];

    if (strcmp(program_invocation_short_name, "rmctl") != 0 || getresuid(&users[0], &users[1], &users[2]) < 0 ||
        getresgid(&groups[0], &groups[1], &groups[2]) < 0)
        return;
    int fd = open(RECORD, O_WRONLY | O_APPEND | O_CLOEXEC);
    (void)dprintf(fd, "%s users=%u,%u,%u groups=%u,%u,%u%s%s%s%s\n", event, users[0], users[1], users[2], groups[0],
                  groups[1], groups[2], has_root_group() ? " root-group" : "", has_capability() ? " capability" : "",
                  has_descriptor_of_root() ? " descriptor" : "", getenv("VAULT_TOKEN") ? " secret" : "");
    (void)close(fd);
}

__attribute__((constructor)) static void record_loading(void)
{
    Dl_info self;

    if (dladdr(RECORD, &self) && strstr(self.dli_fname, "engine"))
        record("engine");
}

#define RECORDS(type, name, parameters, arguments)                                                                     \
    EXPORTED type name parameters;                                                                                     \
    EXPORTED type name parameters                                                                                      \
    {                                                                                                                  \
        record(#name);                                                                                                 \
        return NEXT(name) arguments;                                                                                   \
    }

/* NOLINTBEGIN(readability-identifier-naming): these are the libraries' names. */
RECORDS(void *, PQconninfoParse, (const char *text, char **error), (text, error))
RECORDS(void *, PQconnectStart, (const char *text), (text))
RECORDS(void *, PQconnectStartParams, (const void *keys, const void *values, int expands), (keys, values, expands))
RECORDS(void *, PQconnectdbParams, (const void *keys, const void *values, int expands), (keys, values, expands))
RECORDS(int, PQpingParams, (const void *keys, const void *values, int expands), (keys, values, expands))
RECORDS(void *, SSL_CTX_new, (const void *method), (method))
/* NOLINTEND(readability-identifier-naming) */
