/* package.c - see package.h. */
#include "pg/files/package.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/path.h"
#include "base/proc.h"
#include "base/text.h"
#include "pg/connections/postmaster.h"

#define CGROUPS_SIZE 8192
#define RECENT_S 600

bool package_parse_unit(const char *cgroups, char *ret_unit)
{
    static const char suffix[] = ".service";

    for (const char *at = strstr(cgroups, "/postgresql"); at; at = strstr(at + 1, "/postgresql")) {
        size_t length = strcspn(at + 1, "/\n");
        if (length < PACKAGE_UNIT_SIZE && strncmp(at + 1 + length - strlen(suffix), suffix, strlen(suffix)) == 0) {
            memcpy(ret_unit, at + 1, length);
            ret_unit[length] = '\0';
            return true;
        }
    }
    return false;
}

bool package_find_unit(const char *data_directory, char *ret_unit)
{
    struct postmaster_file postmaster;

    return postmaster_read(data_directory, &postmaster) && package_find_unit_of(postmaster.pid, ret_unit);
}

bool package_find_unit_of(pid_t server, char *ret_unit)
{
    char cgroups[CGROUPS_SIZE];

    if (proc_read(server, "cgroup", cgroups, sizeof cgroups) <= 0 || !package_parse_unit(cgroups, ret_unit))
        return false;
    /* systemd has this link while the unit is active. */
    return file_exists(path_of("/run/systemd/units/invocation:%s", ret_unit).text);
}

bool package_may_be_changing(const char *bindir, char *ret_name)
{
    static const char debian[] = "/usr/lib/postgresql/";
    const char *other = getenv("DPKG_ADMINDIR");
    const char *directory = other ? other : "/var/lib/dpkg";
    struct stat file;

    if (strncmp(bindir, debian, strlen(debian)) != 0)
        return false;
    (void)text_print(ret_name, NAME_SIZE, "postgresql-%lu", strtoul(bindir + strlen(debian), NULL, 10));
    /* dpkg notes each change there, and merges these files into its status when it ends. */
    if (file_exists(path_of("%s/updates/0000", directory).text))
        return true;
    return stat(path_of("%s/status", directory).text, &file) == 0 &&
           clock_wall_us() / 1000000 - file.st_mtime < RECENT_S;
}
