/* clone_host.c - which settings of the source are wrong on this host: paths, port, addresses. See clone_files.h. */
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "pg/clone/clone_files.h"
#include "pg/files/hosts_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define PORT_DEFAULT "5432"

/* True when a program on this host can listen on the address: it is one of this host's. Without lookups, the only names
 * of this host are localhost and that in its conninfo (`own`). */
static bool clone_host_has_address(const struct clone_files *files, const char *address, const char *own)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM,
                                    .ai_flags = AI_PASSIVE | (files->no_lookups ? AI_NUMERICHOST : 0) };
    struct addrinfo *found = NULL;
    bool here = false;

    if (strcmp(address, "*") == 0)
        return true;
    if (getaddrinfo(address, "0", &hints, &found) != 0)
        return files->no_lookups && (strcmp(address, own) == 0 || strcmp(address, "localhost") == 0);
    for (const struct addrinfo *at = found; at && !here; at = at->ai_next) {
        int fd = socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC, 0);
        here = fd >= 0 && bind(fd, at->ai_addr, at->ai_addrlen) == 0;
        if (fd >= 0)
            (void)close(fd);
    }
    freeaddrinfo(found);
    return here;
}

/* The source's listen_addresses without those of its own host, which are replaced by the host of this node's conninfo.
 * False: all of them are right here. */
static bool clone_host_find_addresses(const struct clone_files *files, const char *own, char *ret, size_t size)
{
    char address[ADDRESS_SIZE];
    bool foreign = false;

    ret[0] = '\0';
    for (const char *at = files->listen + strspn(files->listen, " ,"); *at; at += strspn(at, " ,")) {
        size_t length = strcspn(at, " ,");
        (void)snprintf(address, sizeof address, "%.*s", (int)length, at);
        at += length;
        if (!clone_host_has_address(files, address, own)) {
            foreign = true;
            continue;
        }
        (void)text_append(ret, size, ret[0] ? "," : "");
        (void)text_append(ret, size, address);
    }
    if (!foreign)
        return false;
    if (!own[0] ||
        !clone_host_has_address(files, own, own)) { /* clients reach this host by an address that it does not have */
        (void)text_copy(ret, size, "*");
        return true;
    }
    (void)text_append(ret, size, ret[0] ? "," : "");
    (void)text_append(ret, size, own);
    return true;
}

void clone_files_host_settings(const struct clone_files *files, const struct pg_config *config, bool copied,
                               struct host_settings *ret)
{
    struct conninfo_facts own = { 0 };
    char value[2 * PATH_SIZE];
    AUTO(buf) present = { 0 };

    (void)snprintf(value, sizeof value, "%s/postgresql.conf", files->target);
    if (!copied)
        (void)file_read_text(value, SETTINGS_BYTES_MAX, &present, NULL);
    const struct buf *main_file = copied ? &files->files[0].text : &present;
    const char *text = main_file->length > 0 ? (const char *)main_file->bytes : "";
    *ret = (struct host_settings){ 0 };
    (void)conninfo_read(config->conninfo, &own, NULL);
    if (copied || host_settings_in_block(text, "data_directory")) {
        host_settings_add(ret, "data_directory", config->data_directory);
        (void)snprintf(value, sizeof value, "%s/pg_hba.conf", files->target);
        host_settings_add(ret, "hba_file", value);
        (void)snprintf(value, sizeof value, "%s/pg_ident.conf", files->target);
        host_settings_add(ret, "ident_file", value);
    }
    if (copied ? clone_files_has(files, HOSTS_FILE) : host_settings_in_block(text, "hosts_file"))
        host_settings_add(ret, "hosts_file", path_in(files->target, HOSTS_FILE).text);
    if (strcmp(own.port[0] ? own.port : PORT_DEFAULT, files->port) != 0 || host_settings_in_block(text, "port"))
        host_settings_add(ret, "port", own.port[0] ? own.port : PORT_DEFAULT);
    if (clone_host_find_addresses(files, own.host, value, sizeof value) ||
        host_settings_in_block(text, "listen_addresses"))
        host_settings_add(ret, "listen_addresses", value);
}

/* Replaces a file's text, and keeps its mode. */
static int clone_host_change(const char *path, const struct host_settings *own,
                             void (*change)(const struct host_settings *own, const char *text, struct buf *ret),
                             struct err *err)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) new = { .max = SETTINGS_BYTES_MAX };

    int failed = file_read_text(path, SETTINGS_BYTES_MAX, &old, err);
    if (failed)
        return failed == -ERR_NOT_FOUND ? 0 : failed;
    change(own, (const char *)old.bytes, &new);
    if (new.length == strlen((const char *)old.bytes) && memcmp(new.bytes, old.bytes, new.length) == 0)
        return 0;
    return settings_file_replace(path, &new, err);
}

static void clone_host_strip(const struct host_settings *own, const char *text, struct buf *ret)
{
    (void)host_settings_strip(own, text, ret);
}

int clone_files_own(const struct clone_files *files, const struct pg_config *config, const struct host_settings *own,
                    struct err *err)
{
    struct path path = path_of("%s/postgresql.conf", files->target);
    int failed = clone_host_change(path.text, own, host_settings_write, err);
    path = path_of("%s/postgresql.auto.conf", config->data_directory);
    return failed ? failed : clone_host_change(path.text, own, clone_host_strip, err);
}
