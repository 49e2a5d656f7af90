/* pages.c - see pages.h. */
#include "worker/warm/pages.h"

#include <fcntl.h>
#include <sys/sendfile.h>

#include "base/file.h"

#define RUN_BYTES_MAX (256U << 10) /* cloud disks count so much as one request */
#define GROUP_BYTES (64U << 10)    /* a request of this size already reaches the limit for bytes */
#define BATCH_REQUESTS 8
#define BATCH_BYTES (512U << 10)

struct run {
    off_t at;
    size_t bytes;
};

static bool pages_next_run(struct pages *pages, struct run *ret)
{
    const struct hot_file *file = pages->file;
    const uint32_t block_bytes = pages->relations->block_bytes;

    while (pages->block < file->blocks && hot_file_get(file, pages->block) != pages->heat)
        pages->block++;
    *ret = (struct run){ .at = (off_t)pages->block * block_bytes };
    while (pages->block < file->blocks && hot_file_get(file, pages->block) == pages->heat &&
           ret->bytes < RUN_BYTES_MAX && pages->quota_bytes >= block_bytes) {
        pages->block++;
        pages->quota_bytes -= block_bytes;
        ret->bytes += block_bytes;
    }
    return ret->bytes > 0;
}

/*
 * A primary with far more hot pages than buffers has other scattered ones there in each round, so reading by heat
 * alone would take a request for each page. Hence a run takes its missing neighbors along, and all leave the list.
 */
static void pages_widen_run(const struct pages *pages, struct run *run)
{
    const uint32_t block_bytes = pages->relations->block_bytes;
    const uint32_t group = GROUP_BYTES / block_bytes;
    uint32_t first = (uint32_t)(run->at / block_bytes);
    uint32_t end = first + (uint32_t)(run->bytes / block_bytes);

    while (first % group != 0 && hot_file_get(pages->file, first - 1) != HEAT_NONE)
        first--;
    while (end % group != 0 && end < pages->file->blocks && hot_file_get(pages->file, end) != HEAT_NONE)
        end++;
    for (uint32_t block = first; block < end; block++)
        hot_file_set(pages->file, block, HEAT_NONE);
    *run = (struct run){ (off_t)first * block_bytes, (size_t)(end - first) * block_bytes };
}

static bool use_run(int fd, struct run run)
{
    static int nowhere = -1;

    if (nowhere < 0)
        nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    return sendfile(nowhere, fd, &run.at, run.bytes) == (ssize_t)run.bytes;
}

struct pages_batch pages_read(struct pages *pages, bool stays, bool all_fit)
{
    struct pages_batch batch = { 0 };
    struct run runs[BATCH_REQUESTS];

    while (batch.requests < BATCH_REQUESTS && batch.bytes < BATCH_BYTES &&
           pages_next_run(pages, &runs[batch.requests])) {
        if (all_fit)
            pages_widen_run(pages, &runs[batch.requests]);
        batch.bytes += runs[batch.requests++].bytes;
    }
    if (batch.requests == 0)
        return batch;
    AUTO_FD fd = relations_open_file(pages->relations, &pages->file->name);
    batch.first_block = (uint32_t)(runs[0].at / pages->relations->block_bytes);
    batch.complete = fd >= 0;
    for (uint32_t i = 0; i < batch.requests && batch.complete; i++)
        (void)posix_fadvise(fd, runs[i].at, (off_t)runs[i].bytes, POSIX_FADV_WILLNEED);
    for (uint32_t i = 0; i < batch.requests && batch.complete; i++)
        batch.complete = use_run(fd, runs[i]) && (!stays || use_run(fd, runs[i]));
    return batch;
}

void pages_refresh(struct pages *pages)
{
    struct run run;

    if (!pages_next_run(pages, &run))
        return;
    AUTO_FD fd = relations_open_file(pages->relations, &pages->file->name);
    while (fd >= 0 && use_run(fd, run) && pages_next_run(pages, &run))
        continue;
}
