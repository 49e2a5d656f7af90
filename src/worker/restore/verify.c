/*
 * verify.c - holds an unpacked backup against its manifest, by pg_verifybackup. pgBackRest checks while it restores.
 *
 * Only the files of the data count. Tools and people change the configuration in a backup, and put files beside it.
 */
#include <stdlib.h>

#include "base/file.h"
#include "core/words/units.h"
#include "worker/restore/parts.h"

#define OUTPUT_BYTES_MAX (64U << 20)

struct manifest {
    uint64_t bytes;
    bool is_whole; /* it names where its backup begins, */
    bool is_of_it; /* and that is the backup in question */
};

/* PostgreSQL and Barman write each file and each range of WAL on one line. */
static struct manifest verify_read(const char *path, struct lsn begin)
{
    static const char size_key[] = "\"Size\": ";
    static const char begin_key[] = "\"Start-LSN\": \"";
    struct manifest manifest = { 0 };
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;

    while (file && getline(&line, &size, file) > 0) {
        const char *bytes = strstr(line, size_key);
        const char *begins = strstr(line, begin_key);
        manifest.bytes += bytes ? strtoull(bytes + strlen(size_key), NULL, 10) : 0;
        manifest.is_whole = manifest.is_whole || begins;
        manifest.is_of_it = manifest.is_of_it || (begins && lsn_behind(begins, begin_key).at == begin.at);
    }
    free(line);
    if (file)
        (void)fclose(file);
    return manifest;
}

uint64_t verify_measure(const char *manifest)
{
    return verify_read(manifest, (struct lsn){ 0 }).bytes;
}

static bool verify_is_harmless(const char *line)
{
    const char *name = strchr(line, '"');

    if (!line[0] || strstr(line, "is present on disk but not in the manifest"))
        return true;
    if (!name++ || name[0] == '/')
        return false;
    bool is_in_folder = memchr(name, '/', strcspn(name, "\"")) != NULL;
    return !(is_in_folder && (strncmp(name, "base/", 5) == 0 || strncmp(name, "global/", 7) == 0 ||
                              (strncmp(name, "pg_", 3) == 0 && strncmp(name, "pg_log/", 7) != 0)));
}

int verify_backup(struct restore *restore, const char *manifest, struct err *err)
{
    const struct path program = path_of("%s/pg_verifybackup", restore->places.bindir.text);
    const char *const argv[] = { program.text, "-n", "-q", "-m", manifest, restore->places.data.text, NULL };
    const struct manifest read = verify_read(manifest, restore->copy.backup.begin.lsn);
    AUTO(buf) output = { .max = OUTPUT_BYTES_MAX };
    const char *first = NULL;
    unsigned count = 0;

    /* A server that was cloned keeps the manifest of that day, and a copy of its files has it too. Its start has taken
     * the label away. */
    restore->copy.verified = file_exists(manifest) && (read.is_of_it || !read.is_whole) && file_exists(program.text) &&
                             file_exists(path_of("%s/backup_label", restore->places.data.text).text);
    if (!restore->copy.verified)
        return 0;
    work_progress("verifying %s", restore->copy.backup.name);
    int failed = source_run_check(restore, argv, &output, err);
    if (!failed || output.length == 0 || output.failed)
        return failed;
    for (char *rest = (char *)output.bytes, *line; (line = strsep(&rest, "\n"));)
        if (!verify_is_harmless(line) && count++ == 0)
            first = line;
    if (!first)
        return 0;
    return err_set(err, ERR_BACKUP, "it is damaged: %s%s", first,
                   count > 1 ? text_of(", and %u more faults", count - 1).text : "");
}
