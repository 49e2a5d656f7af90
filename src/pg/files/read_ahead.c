/* read_ahead.c - see read_ahead.h. */
#include "pg/files/read_ahead.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/background.h"
#include "base/file.h"
#include "base/path.h"
#include "pg/connections/conninfo.h"
#include "pg/files/named_paths.h"

#define READ_BYTES 8192

struct read_ahead {
    struct pg_config config;
    char bindir[PATH_SIZE];
};

void read_ahead_file(const char *path)
{
    char text[READ_BYTES];
    struct stat found;

    if (stat(path, &found) == 0 && S_ISREG(found.st_mode))
        (void)file_read_start(AT_FDCWD, path, text, sizeof text);
}

/* Finds each file as libpq does. */
static void read_ahead_login(const struct pg_config *config)
{
    static const struct {
        const char *key, *variable, *in_home;
    } files[] = {
        { "passfile", "PGPASSFILE", ".pgpass" },
        { "sslcert", "PGSSLCERT", ".postgresql/postgresql.crt" },
        { "sslkey", "PGSSLKEY", ".postgresql/postgresql.key" },
        { "sslrootcert", "PGSSLROOTCERT", ".postgresql/root.crt" },
        { "sslcrl", "PGSSLCRL", ".postgresql/root.crl" },
    };
    const char *home = getenv("HOME");
    char path[CONNINFO_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        conninfo_value(config->conninfo, files[i].key, path, sizeof path);
        const char *named = i == 0 && config->passfile[0] ? config->passfile
                            : path[0]                     ? path
                                                          : getenv(files[i].variable);
        if (named || home)
            read_ahead_file(named ? named : path_of("%s/%s", home, files[i].in_home).text);
    }
}

static void read_ahead_named(void *context, const char *setting, const char *path)
{
    (void)context;
    if (strcmp(setting, "log_directory") != 0)
        read_ahead_file(path);
}

static void read_ahead_run(void *job)
{
    const struct read_ahead *ahead = job;

    read_ahead_login(&ahead->config);
    if (!ahead->bindir[0])
        return;
    named_paths_visit(&ahead->config, read_ahead_named, NULL);
    read_ahead_file(path_of("%s/psql", ahead->bindir).text);
}

bool read_ahead_is_done(struct read_ahead **job, const struct pg_config *config, const char *bindir)
{
    const bool begins = !*job;

    if (begins) {
        *job = background_new(sizeof **job, NULL);
        (*job)->config = *config;
        (void)text_copy((*job)->bindir, sizeof(*job)->bindir, bindir ? bindir : "");
        background_start(*job, read_ahead_run);
    }
    if (!background_await(*job, begins ? BACKGROUND_GLANCE_US : 0))
        return false;
    background_drop(*job);
    *job = NULL;
    return true;
}
