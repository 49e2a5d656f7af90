/*
 * main.c - raftmgr-address: gives the host the addresses of the setting virtual_address while raftmgrd orders it.
 *
 * It is a process of its own because it needs CAP_NET_ADMIN and CAP_NET_RAW, which no other one should have. If the
 * configuration file names the setting, raftmgrd can only turn those addresses on and off. Otherwise it tells those of
 * the cluster, which are trusted less (holder.h).
 */
#include <errno.h>
#include <linux/capability.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "address/holder.h"
#include "address/order.h"
#include "address/server.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/host_cluster.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/path_user.h"
#include "base/state_file.h"
#include "base/text.h"
#include "base/user.h"
#include "base/utf8.h"
#include "core/settings/settings.h"

#define CAPABILITIES (1U << CAP_NET_ADMIN | 1U << CAP_NET_RAW)
#define SLEEP_MAX_MS 1000

static struct settings settings;
static struct holder holder = { .postmaster = -1, .data_directory = settings.data_directory };

static bool file_decides(const struct settings *file)
{
    return settings_in_file(file, settings_find("virtual_address"));
}

/* A mistake in a setting that is not needed does not matter here. */
static int read_settings(const char *path, struct settings *ret, struct err *err)
{
    static struct settings_reader reader;

    settings_begin(&reader, ret);
    host_cluster_put_defaults(path, ret->state_directory, ret->runtime_directory, sizeof ret->state_directory);
    return ini_load(path, settings_accept, &reader, err);
}

/* An upgrade or a restore may move the data. raftmgr.conf may keep the former path: see pg/files/generation_file.h. */
static void follow_data(const char *path)
{
    static struct settings fresh;
    char moved[PATH_SIZE];
    AUTO(buf) text = { 0 };
    struct err err;

    if (holder.postmaster >= 0 || server_runs(settings.data_directory))
        return;
    if (state_file_read(our_file_path(OUR_FILE_GENERATION, settings.state_directory).text, &text, NULL) == 0 &&
        state_file_text(&text, "data_directory", moved, sizeof moved) && server_runs(moved))
        (void)text_copy(settings.data_directory, sizeof settings.data_directory, moved);
    else if (read_settings(path, &fresh, &err) == 0 && server_runs(fresh.data_directory))
        (void)text_copy(settings.data_directory, sizeof settings.data_directory, fresh.data_directory);
}

/* told: the addresses of raftmgrd. */
static int read_addresses(const char *path, const char *told, struct err *err)
{
    static struct settings fresh;
    struct ip_list addresses;

    int failed = read_settings(path, &fresh, err);
    if (failed)
        return failed;
    if (!file_decides(&fresh))
        (void)text_copy(fresh.virtual_address, sizeof fresh.virtual_address, told);
    failed = ip_list_read(fresh.virtual_address, &addresses, err);
    if (failed)
        return failed;
    if (!settings.runtime_directory[0])
        settings = fresh;
    (void)text_copy(settings.virtual_address, sizeof settings.virtual_address, fresh.virtual_address);
    holder_change(&holder, &addresses);
    holder.told = !file_decides(&fresh);
    return 0;
}

static bool keep_capabilities(uint32_t kept)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct sets[2] = { { .effective = kept, .permitted = kept } };

    return syscall(SYS_capset, &header, sets) == 0;
}

/* Root becomes this user for good, with the two capabilities if it has them. The user 0 changes nothing. */
static int leave_root(uid_t user, struct err *err)
{
    if (user == 0)
        return 0;
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0)
        return err_set_errno(err, errno, "could not keep the capabilities");
    int failed = user_become(user, err);
    if (!failed && !keep_capabilities(CAPABILITIES) && !keep_capabilities(0))
        return err_set_errno(err, errno, "could not give up root's capabilities");
    return failed;
}

/* Root becomes the user of raftmgrd. Every user keeps the two capabilities, and no other. */
static int drop_rights(struct err *err)
{
    struct stat owner;

    if (stat(settings.runtime_directory, &owner) < 0)
        return err_set_errno(err, errno, "could not look at runtime_directory '%s'", settings.runtime_directory);
    uid_t user = path_user_owner(settings.runtime_directory);
    int failed = geteuid() == 0 ? leave_root(user ? user : path_user_find(settings.runtime_directory), err) : 0;
    if (failed)
        return failed;
    if (!keep_capabilities(CAPABILITIES) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return err_set(err, ERR_REFUSED, "CAP_NET_ADMIN and CAP_NET_RAW are needed: start it as root, or by its unit");
    return 0;
}

/* Returns the socket, or a negative code. */
static int open_socket(struct err *err)
{
    struct sockaddr_un name;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (!order_socket(settings.runtime_directory, &name))
        return err_set(err, ERR_CONFIG, "the path of runtime_directory is too long");
    if (fd >= 0 && connect(fd, (struct sockaddr *)&name, sizeof name) == 0)
        return err_set(err, ERR_REFUSED, "another raftmgr-address has the socket '%s'", name.sun_path);
    (void)umask(0077);
    (void)file_drop(name.sun_path, NULL);
    if (fd < 0 || bind(fd, (struct sockaddr *)&name, sizeof name) < 0)
        return err_set_errno(err, errno, "could not open the socket '%s'", name.sun_path);
    return fd;
}

/* A daemon with other addresses may have loaded the file again. So may an operator who has read a problem. */
static void take_order(int fd, const char *path)
{
    struct sockaddr_un from;
    socklen_t from_length = sizeof from;
    char text[ORDER_SIZE];
    struct err err = { 0 };
    char *rest;

    ssize_t length = recvfrom(fd, text, sizeof text - 1, 0, (struct sockaddr *)&from, &from_length);
    if (length <= 0)
        return;
    text[length] = '\0';
    int64_t until_us = strtoll(text, &rest, 10);
    if (*rest++ != ' ')
        return;
    bool doubts = holder.told && holder.problem.code == ERR_REFUSED;
    if ((doubts || strcmp(rest, settings.virtual_address) != 0) && read_addresses(path, rest, &err) == 0 &&
        strcmp(rest, settings.virtual_address) != 0)
        (void)err_set(&err, ERR_CONFIG, "'%s' names other addresses than raftmgrd has: reload raftmgrd", path);
    follow_data(path);
    holder_order(&holder, until_us);
    (void)holder_turn(&holder, clock_boot_us());
    size_t used = text_print(text, sizeof text, "%d %s", holder.held, err.text[0] ? err.text : holder.problem.text);
    (void)sendto(fd, text, used, 0, (struct sockaddr *)&from, from_length);
}

static _Noreturn void serve(int fd, const char *path)
{
    for (;;) {
        int64_t now_us = clock_boot_us();
        int64_t wait_ms = (holder_turn(&holder, now_us) - now_us) / 1000 + 1;
        struct pollfd watched[2 + IP_LIST_MAX] = { { .fd = fd, .events = POLLIN },
                                                   { .fd = holder.postmaster, .events = POLLIN } };

        for (size_t i = 0; i < IP_LIST_MAX; i++)
            watched[2 + i] =
                (struct pollfd){ .fd = holder.refusals[i] > 0 ? holder.refusals[i] : -1, .events = POLLIN };
        if (poll(watched, ARRAY_LEN(watched), wait_ms < SLEEP_MAX_MS ? (int)wait_ms : SLEEP_MAX_MS) > 0)
            take_order(fd, path);
    }
}

int main(int argc, char **argv)
{
    struct err err = { 0 };

    if (argc != 3 || strcmp(argv[1], "-f") != 0) {
        (void)fputs("usage: raftmgr-address -f FILE\n", stderr);
        return err_exit_status(ERR_USAGE);
    }
    /* A service's user who can change the file must not choose which files root reads, or which user it becomes. */
    uid_t changer = geteuid() == 0 ? path_user_of_config(argv[2]) : 0;
    int result = path_user_is_person(changer) ? 0 : leave_root(changer, &err);
    if (result == 0)
        result = read_addresses(argv[2], "", &err);
    bool idle = result == 0 && holder.addresses.count == 0;
    if (idle && settings.node_kind == NODE_WITNESS)
        return 0;
    if (result == 0)
        result = drop_rights(&err);
    if (result == 0)
        result = open_socket(&err);
    if (result < 0) {
        utf8_make_printable(err.text, "");
        (void)fprintf(stderr, "raftmgr-address: %s\n", err.text);
        return idle ? 0 : err_exit_status(err.code); /* a host without the capabilities need not try again */
    }
    serve(result, argv[2]);
}
