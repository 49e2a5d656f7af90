/* host_files.h - the directory of a host in a test: its files, and a data directory that PostgreSQL has shut down. */
#ifndef RAFTMGR_TEST_HOST_FILES_H
#define RAFTMGR_TEST_HOST_FILES_H

#include "unit.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crc.h"
#include "base/file.h"
#include "pg/files/wal.h"

#define HOST_CONTROL_BYTES 512
#define HOST_CONTROL_CHECKSUM_AT 288
#define HOST_DATA_CHECKSUMS_AT 252
#define HOST_SEGMENT_BYTES (1 << 20)

static char host_top[512];

static inline void host_path(const char *name, char *path)
{
    (void)snprintf(path, PATH_SIZE, "%s/%s", host_top, name);
}

static inline bool host_has(const char *name)
{
    char path[PATH_SIZE];

    host_path(name, path);
    return file_exists(path);
}

static inline void host_put_bytes(const char *name, const void *bytes, size_t length, mode_t mode)
{
    char path[PATH_SIZE];

    host_path(name, path);
    CU_ASSERT_EQUAL_FATAL(file_replace(path, bytes, length, mode, NULL), 0);
}

static inline void host_put(const char *name, const char *text)
{
    host_put_bytes(name, text, strlen(text), 0700);
}

static inline void host_make_directory(const char *name)
{
    char path[PATH_SIZE];

    host_path(name, path);
    CU_ASSERT_EQUAL_FATAL(mkdir(path, 0700), 0);
}

static inline void host_put_zeros(const char *name, off_t length)
{
    char path[PATH_SIZE];

    host_put(name, "");
    host_path(name, path);
    CU_ASSERT_EQUAL(truncate(path, length), 0);
}

/* A segment of WAL: only the first page's header has content. It shows the page's position. */
static inline void host_put_wal(const char *name, uint64_t position)
{
    const uint64_t header[] = { 0, position };
    char path[PATH_SIZE];

    host_put_bytes(name, header, sizeof header, 0600);
    host_path(name, path);
    CU_ASSERT_EQUAL(truncate(path, HOST_SEGMENT_BYTES), 0);
}

/* The whole text of a file is this line. */
static inline void host_file_is(const char *name, const char *line)
{
    char path[PATH_SIZE];
    AUTO(buf) text = { 0 };

    host_path(name, path);
    CU_ASSERT_EQUAL_FATAL(file_read_text(path, 256, &text, NULL), 0);
    CU_ASSERT_EQUAL(strncmp((const char *)text.bytes, line, strlen(line)), 0);
    CU_ASSERT_EQUAL(text.length, strlen(line) + 2);
}

/* A control file of PostgreSQL 15 with these numbers, and its checksum. */
static inline void host_put_control_numbers(uint64_t numbers[HOST_CONTROL_BYTES / 8])
{
    numbers[HOST_CONTROL_CHECKSUM_AT / 8] = crc_of((const uint8_t *)numbers, HOST_CONTROL_CHECKSUM_AT);
    host_put_bytes("data/global/pg_control", numbers, HOST_CONTROL_BYTES, 0600);
}

static inline void host_put_control_with(enum control_state state, uint32_t data_checksums)
{
    uint64_t numbers[HOST_CONTROL_BYTES / 8] = { 7300000000000000001, 1300, state, 0, 0x2000028, 0x2000028, 5 };

    memcpy((uint8_t *)numbers + HOST_DATA_CHECKSUMS_AT, &data_checksums, sizeof data_checksums);
    host_put_control_numbers(numbers);
}

static inline void host_put_control(enum control_state state)
{
    host_put_control_with(state, 1);
}

/* A server that was shut down on timeline 5. */
static inline void host_make_data(void)
{
    const struct timespec times[2] = { { .tv_sec = 1700000000 }, { .tv_sec = 1700000000 } };
    char path[PATH_SIZE];

    host_make_directory("data/global");
    host_make_directory("data/pg_wal");
    host_put_control(CONTROL_SHUT_DOWN);
    host_put_wal("data/pg_wal/000000050000000000000003", 3 * HOST_SEGMENT_BYTES);
    host_path("data/pg_wal/000000050000000000000003", path);
    CU_ASSERT_EQUAL(utimensat(AT_FDCWD, path, times, 0), 0);
    host_put("data/PG_VERSION", "15\n");
    host_put("data/postgresql.conf", "port = 1\n");
}

#endif
