/* programs.c - finding PostgreSQL's programs. See programs.h. */
#include "pg/connections/programs.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/program.h"

#define DEBIAN "/usr/lib/postgresql"

static bool programs_has_pg_ctl(const char *directory)
{
    return access(path_of("%s/pg_ctl", directory).text, X_OK) == 0;
}

const char *programs_path(const char *bindir, const char *name, char *path)
{
    (void)snprintf(path, PROGRAM_PATH_SIZE, "%s/%s", bindir, name);
    return path;
}

unsigned programs_major(const char *data_directory)
{
    char text[64];

    (void)file_read_start(AT_FDCWD, path_of("%s/PG_VERSION", data_directory).text, text, sizeof text);
    return (unsigned)strtoul(text, NULL, 10);
}

static unsigned programs_newest_of_debian(void)
{
    unsigned newest = 0;

    for (AUTO(folder) versions = folder_of(DEBIAN); folder_next(&versions);) {
        unsigned major = (unsigned)strtoul(versions.name, NULL, 10);
        if (major > newest && programs_has_pg_ctl(path_of(DEBIAN "/%u/bin", major).text))
            newest = major;
    }
    return newest;
}

static bool programs_find_in_path(char *ret_bindir)
{
    const char *at = getenv("PATH");

    while (at && *at) {
        size_t length = strcspn(at, ":");
        if (length > 0 && length < PATH_SIZE) {
            (void)snprintf(ret_bindir, PATH_SIZE, "%.*s", (int)length, at);
            if (programs_has_pg_ctl(ret_bindir))
                return true;
        }
        at += length + (at[length] == ':');
    }
    return false;
}

int programs_find(const char *given, const char *data_directory, char *ret_bindir, struct err *err)
{
    char found[PATH_SIZE];
    unsigned major = programs_major(data_directory);

    (void)text_copy(found, sizeof found, given);
    if (given[0] && !programs_has_pg_ctl(given))
        return err_set(err, ERR_CONFIG, "there is no pg_ctl in '%s'", given);
    if (!given[0]) {
        (void)snprintf(found, sizeof found, DEBIAN "/%u/bin", major ? major : programs_newest_of_debian());
        if (!programs_has_pg_ctl(found) && !programs_find_in_path(found))
            return err_set(err, ERR_CONFIG, "PostgreSQL's binaries were not found: set pg_bindir");
    }
    (void)text_copy(ret_bindir, PATH_SIZE, found);
    return 0;
}

unsigned programs_parse_version(const char *text)
{
    static const char product[] = "(PostgreSQL) ";
    const char *at = strstr(text, product);

    return at ? (unsigned)strtoul(at + strlen(product), NULL, 10) : 0;
}

int programs_version(const char *bindir, unsigned *ret_major, struct err *err)
{
    char program[PROGRAM_PATH_SIZE];
    const char *const argv[] = { programs_path(bindir, "pg_ctl", program), "--version", NULL };
    AUTO(buf) output = { .max = TEXT_SIZE };

    /* pg_ctl complains if its user cannot enter the working directory, such as root's home. */
    const char *directory = argv[0][0] == '/' ? "/" : NULL;
    int failed = program_run(&(struct program){ .argv = argv, .directory = directory, .output = &output }, NULL);
    *ret_major = failed ? 0 : programs_parse_version((const char *)output.bytes);
    return *ret_major ? 0 : err_set(err, ERR_COMMAND, "'%s' does not say what version it is", program);
}

int programs_match(const char *data_directory, const char *bindir, unsigned major, struct err *err)
{
    unsigned of_data = programs_major(data_directory);

    if (of_data == 0 || of_data == major)
        return 0;
    return err_set(
        err, ERR_CONFIG,
        "data directory '%s' is of PostgreSQL %u, but the binaries in '%s' are of PostgreSQL %u: set pg_bindir",
        data_directory, of_data, bindir, major);
}
