/* test_parcel.c - a parcel arrives whole or fails, and no stream writes outside its target. */
#include "unit.h"

#include "base/file.h"
#include "base/relay_socket.h"
#include "base/tree.h"
#include "seeded.h"
#include "worker/parcel.h"
#include "worker/parcel_stream.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define ID 0xabcdU
#define LARGE_BYTES (3 * PARCEL_RECORD_BYTES_MAX + 17)
#define LARGE_FILES 4

static struct work work;
static char top[512];
static struct path target_path;
static struct parcel_target target;
static uint8_t large[LARGE_BYTES];
static unsigned places_asked;
static uint64_t room_asked;
static struct err err;

static struct path at(const char *name)
{
    return path_of("%s/%s", top, name);
}

static void put(const char *name, const void *bytes, size_t length)
{
    CU_ASSERT_EQUAL_FATAL(file_make_parents(at(name).text, 0750, &err), 0);
    CU_ASSERT_EQUAL_FATAL(file_replace(at(name).text, bytes, length, 0640, &err), 0);
}

static bool has(const char *name, const void *bytes, size_t length)
{
    AUTO(buf) content = { .max = LARGE_BYTES + 1 };

    return file_read(at(name).text, &content, NULL) == 0 && content.length == length &&
           (length == 0 || memcmp(content.bytes, bytes, length) == 0);
}

static int place(void *ctx, const char *name, const char *theirs, struct path *ret, struct err *ret_err)
{
    (void)ctx;
    places_asked++;
    if (strcmp(name, "pg_tblspc/16384") == 0 && strcmp(theirs, at("their-space").text) == 0)
        *ret = at("our-space");
    else if (strcmp(name, "pg_wal") != 0)
        return err_set(ret_err, ERR_NOT_FOUND, "no place for %s", name);
    return 0;
}

static int room(void *ctx, uint64_t bytes, struct err *ret_err)
{
    room_asked += bytes;
    return ctx ? err_set(ret_err, ERR_NO_SPACE, "no room") : 0;
}

static void begin(void)
{
    static const char *const left_out[] = { "own.conf", NULL };
    struct rand rand;

    (void)signal(SIGPIPE, SIG_IGN);
    (void)tree_remove(unit_path(top, sizeof top, "parcel"), 0, NULL);
    rand_seed(&rand, 1);
    for (size_t i = 0; i < sizeof large; i++)
        large[i] = (uint8_t)rand_next(&rand);
    for (unsigned i = 0; i < LARGE_FILES; i++)
        put(path_of("from/base/1/%u", i).text, large, sizeof large);
    put("from/base/own.conf", "", 0);
    put("from/own.conf", "own", 3);
    put("from/pg_tblspc/note", "", 0);
    put("their-wal/segment", "wal", 3);
    put("their-space/PG_15/1", "rows", 4);
    put("our-space/PG_13/1", "old", 3);
    put("change/log", "", 0);
    CU_ASSERT(symlink(at("their-wal").text, at("from/pg_wal").text) == 0);
    CU_ASSERT(symlink(at("their-space").text, at("from/pg_tblspc/16384").text) == 0);
    CU_ASSERT(symlink(at("change").text, at("from/log").text) == 0);
    CU_ASSERT(mkdir(at("from/empty").text, 0700) == 0 && mkdir(at("to").text, 0700) == 0);
    work = (struct work){ .home = at("change"), .order = { .made.id = ID, .source = 2 }, .settings.node_id = 1 };
    (void)text_copy(work.order.source_path, sizeof work.order.source_path, top);
    CU_ASSERT_EQUAL_FATAL(parcel_offer(&work, ID, at("from").text, left_out, &err), 0);
    target_path = at("to");
    target = (struct parcel_target){ target_path.text, place, room, NULL };
    places_asked = 0;
    room_asked = 0;
}

static void expect_all(void)
{
    struct stat theirs;
    struct stat ours;

    for (unsigned i = 0; i < LARGE_FILES; i++)
        CU_ASSERT(has(path_of("to/base/1/%u", i).text, large, sizeof large));
    CU_ASSERT(has("to/base/own.conf", "", 0) && file_exists(at("to/empty").text));
    CU_ASSERT(!file_exists(at("to/own.conf").text) && !file_exists(at("to/log").text));
    CU_ASSERT(has("to/pg_wal/segment", "wal", 3));
    CU_ASSERT(lstat(at("to/pg_wal").text, &ours) == 0 && S_ISDIR(ours.st_mode));
    CU_ASSERT(has("our-space/PG_15/1", "rows", 4) && has("to/pg_tblspc/16384/PG_13/1", "old", 3));
    CU_ASSERT(stat(at("from/base/1/0").text, &theirs) == 0 && stat(at("to/base/1/0").text, &ours) == 0 &&
              ours.st_mode == theirs.st_mode);
    CU_ASSERT_EQUAL(places_asked, 2);
    CU_ASSERT_EQUAL(room_asked, LARGE_FILES * sizeof large + 7);
}

static void arrives_whole(void)
{
    begin();
    CU_ASSERT_EQUAL(parcel_fetch(&work, &target, &err), 0);
    expect_all();
}

static void expect_refusal(const char *words)
{
    CU_ASSERT(parcel_fetch(&work, &target, &err) < 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, words));
    CU_ASSERT(!file_exists(at("to/base/1/0").text));
}

static void is_refused_before_any_file(void)
{
    begin();
    work.order.made.id++;
    expect_refusal("does not have these files");
    begin();
    CU_ASSERT_EQUAL(parcel_withdraw(&work, ID, &err), 0);
    expect_refusal("does not have these files");
    begin();
    CU_ASSERT(rename(at("from").text, at("gone").text) == 0);
    expect_refusal("does not have these files");
    CU_ASSERT_EQUAL(parcel_offer(&work, 1, at("gone").text, NULL, &err), 0);
    CU_ASSERT(!file_exists(at("change/parcel-000000000000abcd").text));
    begin();
    put("from/postmaster.pid", "1", 1);
    expect_refusal("a server runs");
    begin();
    CU_ASSERT(symlink(at("their-wal").text, at("from/base/2").text) == 0);
    expect_refusal("is a link");
    begin();
    CU_ASSERT(symlink(at("their-wal").text, at("from/pg_tblspc/7").text) == 0);
    expect_refusal("no place for pg_tblspc/7");
    begin();
    target.ctx = &target;
    expect_refusal("no room");
}

static int room_withdraws(void *ctx, uint64_t bytes, struct err *ret_err)
{
    (void)bytes;
    return parcel_withdraw(ctx, ID, ret_err);
}

static int room_starts_server(void *ctx, uint64_t bytes, struct err *ret_err)
{
    (void)ctx;
    (void)bytes;
    (void)ret_err;
    put("from/global/pg_control", "", 0);
    return 0;
}

/* The files are larger than the buffers, so the sender is still at work when the receiver learns their size. */
static void fails_if_its_files_may_change(void)
{
    begin();
    target = (struct parcel_target){ target_path.text, place, room_withdraws, &work };
    CU_ASSERT_EQUAL(parcel_fetch(&work, &target, &err), -ERR_REFUSED);
    begin();
    target.room = room_starts_server;
    CU_ASSERT(parcel_fetch(&work, &target, &err) < 0);
}

/* Plays raftmgrd for one call. It passes so many bytes of the answer on. */
static size_t relay_once(int listener, size_t limit)
{
    struct pollfd call = { listener, POLLIN, 0 };
    uint8_t bytes[4096];
    int32_t node_id = 0;
    size_t passed = 0;
    int ends[2];
    int fd = poll(&call, 1, 8000) == 1 ? relay_socket_take(listener, &node_id, &(bool){ false }) : -1;

    if (fd < 0 || node_id != 2 || socketpair(AF_UNIX, SOCK_STREAM, 0, ends) < 0)
        _exit(1);
    if (limit == 0)
        (void)dprintf(fd, "could not connect\n");
    else if (write(fd, "\n", 1) == 1 && parcel_stream_read(fd, bytes, PARCEL_REQUEST_BYTES, NULL) == 0)
        (void)parcel_stream_write(ends[0], bytes, PARCEL_REQUEST_BYTES, NULL);
    (void)shutdown(ends[0], SHUT_WR);
    if (fork() == 0)
        _exit(close(fd) + close(ends[0]) + parcel_serve(work.home.text, ends[1], &err));
    (void)close(ends[1]);
    for (ssize_t length; passed < limit && (length = read(ends[0], bytes, sizeof bytes)) > 0; passed += (size_t)length)
        (void)parcel_stream_write(fd, bytes, (size_t)length, NULL);
    (void)close(ends[0]);
    (void)close(fd);
    (void)wait(NULL);
    return passed;
}

static void goes_on_after_a_broken_connection(void)
{
    struct stat socket;
    int status = -1;

    begin();
    work.order.source_path[0] = '\0';
    (void)text_copy(work.settings.runtime_directory, sizeof work.settings.runtime_directory, top);
    CU_ASSERT_EQUAL(parcel_fetch(&work, &target, &err), -ERR_DAEMON);
    int listener = relay_socket_listen(top, 1, &err);
    CU_ASSERT_FATAL(listener >= 0);
    CU_ASSERT(stat(at("relay-1.sock").text, &socket) == 0 && (socket.st_mode & 077) == 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)relay_once(listener, 0);
        (void)relay_once(listener, LARGE_BYTES * 5 / 2);
        _exit(relay_once(listener, SIZE_MAX) > LARGE_BYTES * 5 / 2);
    }
    CU_ASSERT_EQUAL(parcel_fetch(&work, &target, &err), 0);
    expect_all();
    CU_ASSERT(waitpid(pid, &status, 0) == pid && status == 0);
    (void)close(listener);
}

struct made_up {
    const char *folder, *link, *file;
    uint64_t count, bytes;
};

/* A stream of a folder, and a file of 4 bytes. */
static int make_up(const struct made_up *row)
{
    AUTO(parcel_stream) stream = { 0 };
    AUTO(buf) folder = { .max = 1024 };
    AUTO(buf) size = { .max = 1024 };
    AUTO(buf) file = { .max = 1024 };
    int fd = memfd_create("parcel", 0);

    parcel_stream_open(&stream, fd);
    buf_put_u16(&folder, 0700);
    buf_put_text(&folder, row->folder);
    buf_put_text(&folder, row->link);
    buf_put_u64(&size, row->count);
    buf_put_u64(&size, row->bytes);
    buf_put_u16(&file, 06777);
    buf_put_text(&file, row->file);
    CU_ASSERT(parcel_stream_put(&stream, PARCEL_FOLDER, folder.bytes, folder.length, &err) == 0 &&
              parcel_stream_put(&stream, PARCEL_SIZE, size.bytes, size.length, &err) == 0 &&
              parcel_stream_put(&stream, PARCEL_FILE, file.bytes, file.length, &err) == 0 &&
              parcel_stream_put(&stream, PARCEL_DATA, "data", 4, &err) == 0 &&
              parcel_stream_put(&stream, PARCEL_END, NULL, 0, &err) == 0);
    return fd;
}

static int receive(int fd)
{
    (void)tree_remove(at("to/a").text, 0, NULL);
    return lseek(fd, 0, SEEK_SET) == 0 ? parcel_receive(fd, &target, &err) : 0;
}

static void stays_in_its_target(void)
{
    static const struct made_up rows[] = {
        { "a", "", "../out", 1, 4 }, { "a", "", "a/../../out", 1, 4 }, { "a", "", "/out", 1, 4 },
        { "../out", "", "a", 1, 4 }, { "a", "..", "a/out", 1, 4 },     { "pg_tblspc/x", "..", "a", 1, 4 },
        { "a", "", "up/out", 1, 4 }, { "up", "", "up/out", 1, 4 },     { "a", "", "", 1, 4 },
        { "a", "", "kept", 1, 4 },   { "a", "", "dangling", 1, 4 },    { "a", "", "a/b", 1, 3 },
        { "a", "", "a/b", 1, 5 },    { "a", "", "a/b", 0, 4 },         { "a", "", "a/b", 2, 4 },
    };

    begin();
    put("to/kept", "kept", 4);
    put("to/pg_tblspc/note", "", 0);
    CU_ASSERT(symlink("..", at("to/up").text) == 0 && symlink("../out", at("to/dangling").text) == 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        int fd = make_up(&rows[i]);
        CU_ASSERT(receive(fd) < 0);
        CU_ASSERT(!file_exists(at("out").text) && !file_exists(at("to/out").text) && has("to/kept", "kept", 4));
        (void)close(fd);
    }
}

static void notices_damage(void)
{
    struct stat status;

    begin();
    int fd = make_up(&(struct made_up){ "a", "", "a/b", 1, 4 });
    off_t length = lseek(fd, 0, SEEK_END);
    CU_ASSERT_EQUAL(receive(fd), 0);
    CU_ASSERT(has("to/a/b", "data", 4) && stat(at("to/a/b").text, &status) == 0 && (status.st_mode & 07777) == 0750);
    for (off_t i = 0; i < length; i++) {
        uint8_t byte[2] = { 0 };
        CU_ASSERT(pread(fd, &byte[0], 1, i) == 1);
        byte[1] = byte[0] ^ 4;
        CU_ASSERT(pwrite(fd, &byte[1], 1, i) == 1 && receive(fd) < 0 && pwrite(fd, &byte[0], 1, i) == 1);
    }
    while (length-- > 0)
        CU_ASSERT(ftruncate(fd, length) == 0 && receive(fd) == -ERR_UNKNOWN);
    (void)close(fd);
}

static const struct unit_test tests[] = {
    { "a parcel arrives whole, with WAL and tablespaces at the receiver's places", arrives_whole },
    { "what cannot arrive is refused before any file", is_refused_before_any_file },
    { "a parcel fails if its files may have changed under way", fails_if_its_files_may_change },
    { "a fetch goes on after a broken connection, with the file that it lacks", goes_on_after_a_broken_connection },
    { "no stream leaves its target, overwrites a file or belies its size", stays_in_its_target },
    { "each changed byte and each cut is noticed", notices_damage },
};

const struct unit_suite suite_parcel = UNIT_SUITE("parcel", tests);
