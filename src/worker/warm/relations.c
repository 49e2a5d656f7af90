/* relations.c - see relations.h. */
#include "worker/warm/relations.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/linux.h"
#include "pg/files/control.h"

#define DEFAULT_SPACE 1663
#define GLOBAL_SPACE 1664
#define BLOCK_BYTES_MAX 32768
#define PAGE_BYTES_MIN 4096

static const char *const fork_endings[RELATION_FORKS] = { "", "_fsm", "_vm" };

struct visit {
    relation_visit_fn *visit;
    void *ctx;
    struct relation_file file;
};

int relations_open(struct relations *relations, const char *data_directory, struct err *err)
{
    struct control control;
    char major[16] = "";
    const int failed = control_read_whole(data_directory, &control, err);

    if (failed)
        return failed;
    if (control.block_bytes == 0 || control.block_bytes > BLOCK_BYTES_MAX || control.blocks_a_file == 0)
        return err_set(err, ERR_CORRUPT, "the control file has an impossible size of blocks or files");
    (void)file_read_start(AT_FDCWD, path_in(data_directory, "PG_VERSION").text, major, sizeof major);
    *relations =
        (struct relations){ data_directory, label_of("PG_%lu_%" PRIu32, strtoul(major, NULL, 10), control.catalog),
                            control.block_bytes, control.blocks_a_file };
    return 0;
}

/* Returns what follows the number; NULL: there is none. */
static const char *read_number(const char *text, uint32_t *ret)
{
    char *end = NULL;

    if (*text < '1' || *text > '9')
        return NULL;
    const unsigned long long number = strtoull(text, &end, 10);
    *ret = (uint32_t)number;
    return number <= UINT32_MAX ? end : NULL;
}

static bool is_number(const char *text, uint32_t *ret)
{
    const char *end = read_number(text, ret);

    return end && !*end;
}

static bool read_file_name(const char *name, struct relation_file *file)
{
    const char *rest = read_number(name, &file->relation);

    file->fork = file->segment = 0;
    if (!rest)
        return false;
    for (uint32_t fork = 1; fork < RELATION_FORKS; fork++)
        if (strncmp(rest, fork_endings[fork], strlen(fork_endings[fork])) == 0)
            file->fork = fork;
    rest += strlen(fork_endings[file->fork]);
    return !*rest || (*rest == '.' && is_number(rest + 1, &file->segment));
}

static bool visit_database(struct visit *visit, const char *path)
{
    for (AUTO(folder) folder = folder_of(path); folder_next(&folder);)
        if (read_file_name(folder.name, &visit->file) && !visit->visit(visit->ctx, &visit->file))
            return false;
    return true;
}

static bool visit_space(struct visit *visit, const char *path)
{
    for (AUTO(folder) folder = folder_of(path); folder_next(&folder);)
        if (is_number(folder.name, &visit->file.database) && !visit_database(visit, folder.path.text))
            return false;
    return true;
}

void relations_each(const struct relations *relations, relation_visit_fn *visit, void *ctx)
{
    struct visit walk = { visit, ctx, { .space = GLOBAL_SPACE } };

    if (!visit_database(&walk, path_in(relations->data_directory, "global").text))
        return;
    walk.file.space = DEFAULT_SPACE;
    if (!visit_space(&walk, path_in(relations->data_directory, "base").text))
        return;
    for (AUTO(folder) links = folder_of(path_in(relations->data_directory, "pg_tblspc").text); folder_next(&links);)
        if (is_number(links.name, &walk.file.space) &&
            !visit_space(&walk, path_in(links.path.text, relations->version.text).text))
            return;
}

struct path relations_path(const struct relations *relations, const struct relation_file *file)
{
    const struct label segment = file->segment ? label_of(".%" PRIu32, file->segment) : (struct label){ "" };
    struct label folder = { "global" };

    assert(file->fork < RELATION_FORKS);
    if (file->space == DEFAULT_SPACE)
        folder = label_of("base/%" PRIu32, file->database);
    else if (file->space != GLOBAL_SPACE)
        folder = label_of("pg_tblspc/%" PRIu32 "/%s/%" PRIu32, file->space, relations->version.text, file->database);
    return path_of("%s/%s/%" PRIu32 "%s%s", relations->data_directory, folder.text, file->relation,
                   fork_endings[file->fork], segment.text);
}

int relations_open_file(const struct relations *relations, const struct relation_file *file)
{
    /* O_NOATIME needs the file's owner, and mincore() tells the truth only to those who may write. */
    const int fd = open(relations_path(relations, file).text, O_RDONLY | O_CLOEXEC | O_NOATIME | O_NONBLOCK);

    if (fd >= 0)
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    return fd;
}

/* The pages of an overlay belong to the file below it, which mincore() sees, but cachestat() does not. */
static bool is_on_overlay(int fd, dev_t device)
{
    static dev_t known; /* on NFS, each question would go to the server */
    static bool is_overlay;
    struct statfs found;

    if (device != known)
        is_overlay = fstatfs(fd, &found) == 0 && found.f_type == OVERLAYFS_SUPER_MAGIC;
    known = device;
    return is_overlay;
}

const struct residence *relations_look(const struct relations *relations, const struct relation_file *file)
{
    static struct residence residence;
    static unsigned char pages[(size_t)RELATION_BLOCKS_MAX * (BLOCK_BYTES_MAX / PAGE_BYTES_MIN)];
    const int page_shift = __builtin_ctzl((unsigned long)sysconf(_SC_PAGESIZE));
    AUTO_FD fd = relations_open_file(relations, file);
    struct stat status;

    residence.blocks = 0;
    residence.any = false;
    if (fd < 0 || fstat(fd, &status) < 0 || !S_ISREG(status.st_mode) || status.st_size < relations->block_bytes)
        return &residence;
    const uint64_t whole = (uint64_t)status.st_size / relations->block_bytes;
    residence.blocks = whole < RELATION_BLOCKS_MAX ? (uint32_t)whole : RELATION_BLOCKS_MAX;
    if (linux_cached_pages(fd) == 0 && !is_on_overlay(fd, status.st_dev)) /* mincore() would look each page up */
        return &residence;
    /* The mapping is never touched, so a file that shrinks meanwhile causes no signal. */
    const size_t bytes = (size_t)residence.blocks * relations->block_bytes;
    void *mapping = mmap(NULL, bytes, PROT_READ, MAP_SHARED, fd, 0);
    residence.any = mapping != MAP_FAILED && mincore(mapping, bytes, pages) == 0;
    if (mapping != MAP_FAILED)
        (void)munmap(mapping, bytes);
    residence.blocks = residence.any ? residence.blocks : 0;
    for (size_t block = 0, at = 0; block < residence.blocks; block++, at += relations->block_bytes)
        residence.cached[block] = pages[at >> page_shift] & pages[(at + relations->block_bytes - 1) >> page_shift] & 1;
    return &residence;
}
