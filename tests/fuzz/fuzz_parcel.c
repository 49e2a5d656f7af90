/*
 * fuzz_parcel.c - the receiver of a parcel makes nothing beside its target, and no link but those that it was given.
 *
 * An input is a stream as it arrives, or its records: no input would get past the checksums otherwise.
 */
#include "fuzz.h"

#include "base/file.h"
#include "base/tree.h"
#include "worker/parcel.h"
#include "worker/parcel_stream.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { RECORDS, PACKED, CHOICES };

/* Each record is its kind, a length of one byte, and its bytes. */
static void pack(int fd, const uint8_t *bytes, size_t length)
{
    AUTO(parcel_stream) stream = { 0 };
    struct cursor from = cursor_of(bytes, length);
    uint8_t record[UINT8_MAX];

    parcel_stream_open(&stream, fd);
    for (uint8_t kind = 0; !from.failed && kind != PARCEL_END && kind != PARCEL_FAILED;) {
        kind = cursor_u8(&from);
        uint8_t size = cursor_u8(&from);
        cursor_get(&from, record, size);
        assert(parcel_stream_put(&stream, kind, record, size, NULL) == 0);
    }
}

static void add_entry(struct buf *to, const char *name, const char *link)
{
    buf_put_u8(to, link ? PARCEL_FOLDER : PARCEL_FILE);
    buf_put_u8(to, (uint8_t)(4 + strlen(name) + (link ? 2 + strlen(link) : 0)));
    buf_put_u16(to, 0750);
    buf_put_text(to, name);
    if (link)
        buf_put_text(to, link);
}

static void make_seeds(void)
{
    static const char *const files[] = { "base/1", "pg_tblspc/7/1", "pg_wal/1", "base/../../1" };

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(buf) records = { .max = FUZZ_BYTES_MAX };
        uint8_t packed[1024];
        add_entry(&records, "base", "");
        add_entry(&records, "pg_wal", "/wal");
        add_entry(&records, "pg_tblspc", "");
        add_entry(&records, "pg_tblspc/7", "/space");
        buf_put(&records, (uint8_t[]){ PARCEL_SIZE, 16 }, 2);
        buf_put_u64(&records, 1);
        buf_put_u64(&records, 1);
        add_entry(&records, files[i], NULL);
        buf_put(&records, (uint8_t[]){ PARCEL_DATA, 1, 'x', PARCEL_END, 0 }, 5);
        fuzz_seed_for(RECORDS, records.bytes, records.length);
        int fd = memfd_create("seed", 0);
        pack(fd, records.bytes, records.length);
        ssize_t length = pread(fd, packed, sizeof packed, 0);
        assert(length > 0);
        fuzz_seed_for(PACKED, packed, (size_t)length);
        (void)close(fd);
    }
}

static int place(void *ctx, const char *name, const char *theirs, struct path *ret, struct err *err)
{
    (void)theirs;
    assert(parcel_may_link(name));
    *ret = path_of("%s/space", (const char *)ctx);
    return strcmp(name, "pg_tblspc/7") == 0 || strcmp(name, "pg_wal") == 0 ? 0 : err_set(err, ERR_NOT_FOUND, "unknown");
}

static void run(const uint8_t *bytes, size_t length)
{
    struct path top = path_of("%s/fuzz-parcel-XXXXXX", getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    AUTO(folder) folder = { 0 };
    struct err err;

    if (length == 0)
        return;
    int fd = memfd_create("parcel", 0);
    assert(fd >= 0 && mkdtemp(top.text));
    const struct path data = path_of("%s/data", top.text);
    assert(file_make_parents(path_of("%s/x", data.text).text, 0700, &err) == 0 &&
           file_make_parents(path_of("%s/space/x", top.text).text, 0700, &err) == 0);
    if (bytes[0] % CHOICES == RECORDS)
        pack(fd, bytes + 1, length - 1);
    else
        assert(parcel_stream_write(fd, bytes + 1, length - 1, &err) == 0);
    assert(lseek(fd, 0, SEEK_SET) == 0);
    (void)parcel_receive(fd, &(struct parcel_target){ data.text, place, NULL, top.text }, &err);
    (void)close(fd);
    assert(folder_open(&folder, top.text, &err) == 0);
    while (folder_next(&folder))
        assert(strcmp(folder.name, "data") == 0 || strcmp(folder.name, "space") == 0);
    assert(tree_remove(top.text, 0, &err) == 0);
}

const struct fuzz_target target_parcel = { make_seeds, run };
