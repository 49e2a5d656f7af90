/* tls_files.c - see tls_files.h. */
#include "pg/files/tls_files.h"

#include <errno.h>
#include <unistd.h>

#include "pg/files/named_paths.h"

static const char *const tls_settings[] = { "ssl_cert_file", "ssl_key_file", "ssl_ca_file" };

struct tls_files {
    char paths[ARRAY_LEN(tls_settings)][2 * PATH_SIZE];
};

static void tls_files_note(void *context, const char *setting, const char *path)
{
    struct tls_files *files = context;

    for (size_t i = 0; i < ARRAY_LEN(tls_settings); i++)
        if (strcmp(setting, tls_settings[i]) == 0)
            (void)text_copy(files->paths[i], sizeof files->paths[i], path);
}

int tls_files_check(const struct pg_config *config, struct err *err)
{
    struct tls_files files = { 0 };

    named_paths_visit(config, tls_files_note, &files);
    for (size_t i = 0; i < ARRAY_LEN(tls_settings); i++)
        if (files.paths[i][0] && access(files.paths[i], R_OK) < 0)
            return err_set_errno(err, errno, "ssl needs %s '%s'", tls_settings[i], files.paths[i]);
    return 0;
}
