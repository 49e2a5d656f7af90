/* test_hot_list.c - the list of hot pages names only relations, and the limits of memory are found in both cgroups. */
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "unit.h"
#include "worker/warm/host.h"
#include "worker/warm/hot_list.h"
#include "worker/warm/pages.h"

static void put(const char *root, const char *name, const char *text)
{
    const struct path path = path_in(root, name);

    CU_ASSERT_EQUAL(file_make_parents(path.text, 0700, NULL), 0);
    CU_ASSERT_EQUAL(file_write(path.text, text, strlen(text), 0600, NULL), 0);
}

static void keeps_the_highest_heat(void)
{
    const struct relation_file name = { 1663, 5, 16384, 2, 7 };
    AUTO(hot_list) sent = { 0 };
    AUTO(hot_list) got = { 0 };
    AUTO(buf) bytes = { .max = 1 << 20 };

    hot_list_add(&sent, &name, 3, HEAT_OFTEN);
    hot_list_add(&sent, &name, 3, HEAT_CACHED);
    hot_list_add(&sent, &name, 131071, HEAT_BUFFERED);
    hot_list_add(&sent, &name, UINT32_MAX, HEAT_OFTEN);
    hot_list_add(&sent, &(struct relation_file){ .fork = RELATION_FORKS }, 0, HEAT_OFTEN);
    CU_ASSERT_FATAL(sent.first && !sent.first->next);
    hot_file_encode(sent.first, &bytes);
    struct cursor from = cursor_of(bytes.bytes, bytes.length);
    CU_ASSERT_FATAL(hot_list_decode(&got, &from) && got.first && got.first->blocks == 131072);
    CU_ASSERT(memcmp(&got.first->name, &name, sizeof name) == 0);
    for (uint32_t block = 0; block < got.first->blocks; block++)
        CU_ASSERT_EQUAL(hot_file_get(got.first, block), block == 3 ? HEAT_OFTEN : block == 131071 ? HEAT_BUFFERED : 0);

    from.at = 0;
    CU_ASSERT_FALSE(hot_list_decode(&got, &from));
    from = cursor_of(bytes.bytes, 19);
    CU_ASSERT_FALSE(hot_list_decode(&got, &from));
    bytes.bytes[12] = RELATION_FORKS;
    from = cursor_of(bytes.bytes, bytes.length);
    CU_ASSERT_FALSE(hot_list_decode(&got, &from));
}

static void has_a_limit(void)
{
    AUTO(hot_list) list = { 0 };

    for (uint32_t segment = 0; segment < 1000; segment++)
        hot_list_add(&list, &(struct relation_file){ .segment = segment }, RELATION_BLOCKS_MAX - 1, HEAT_CACHED);
    CU_ASSERT(list.bytes < HOT_LIST_BYTES_MAX + RELATION_BLOCKS_MAX);
}

/* Of the first 16 blocks, 3 and 9 are in the primary's buffers, and 5 is not missing. */
static void check_batches(bool all_fit, uint64_t buffered_blocks, uint32_t further_requests)
{
    const struct relations relations = { .data_directory = "/nonexistent", .block_bytes = 8192 };
    AUTO(hot_list) list = { 0 };

    for (uint32_t block = 0; block < 16; block++)
        if (block != 5)
            hot_list_add(&list, &(struct relation_file){ 0 }, block,
                         block == 3 || block == 9 ? HEAT_BUFFERED : HEAT_CACHED);
    const struct pages_batch first =
        pages_read(&(struct pages){ &relations, list.first, HEAT_BUFFERED, 0, UINT32_MAX }, true, all_fit);
    const struct pages_batch rest =
        pages_read(&(struct pages){ &relations, list.first, HEAT_CACHED, 0, UINT32_MAX }, true, all_fit);
    CU_ASSERT(first.requests == 2 && first.bytes == buffered_blocks * relations.block_bytes);
    CU_ASSERT(rest.requests == further_requests && rest.bytes == (15 - buffered_blocks) * relations.block_bytes);
}

static void reads_neighbors_together(void)
{
    check_batches(true, 13, 1);
    check_batches(false, 2, 4);
}

struct seen {
    struct relations relations;
    unsigned count;
};

static bool see(void *ctx, const struct relation_file *file)
{
    struct seen *seen = ctx;

    seen->count++;
    CU_ASSERT_EQUAL(file_size(relations_path(&seen->relations, file).text), strlen("relation"));
    return true;
}

static void finds_only_relations(void)
{
    static const char *const relations[] = { "global/1262",        "base/5/16384",
                                             "base/5/16384.12",    "base/5/16384_vm",
                                             "base/5/16384_fsm.1", "pg_tblspc/99/PG_15_1/5/4294967295" };
    static const char *const others[] = { "global/pg_control", "base/5/t3_16390",  "base/5/16384_init",
                                          "base/5/16384.",     "base/5/016384",    "base/5/4294967296",
                                          "base/pgsql_tmp/12", "base/5/16384.bak", "pg_tblspc/99/PG_14_1/5/16385" };
    char root[PATH_SIZE];
    struct seen seen = { { unit_path(root, sizeof root, "relations"), { "PG_15_1" }, 8192, 131072 }, 0 };

    for (size_t i = 0; i < ARRAY_LEN(relations); i++)
        put(root, relations[i], "relation");
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        put(root, others[i], "other");
    relations_each(&seen.relations, see, &seen);
    CU_ASSERT_EQUAL(seen.count, ARRAY_LEN(relations));
    CU_ASSERT_EQUAL(relations_look(&seen.relations, &(struct relation_file){ 1663, 5, 1, 0, 0 })->blocks, 0);
}

static bool has_memory(const char *root, uint64_t total, uint64_t available, uint64_t spare)
{
    const struct warm_memory memory = warm_host_memory(root);

    return memory.total_bytes == total && memory.available_bytes == available && memory.spare_bytes == spare;
}

static void finds_limits_of_memory(void)
{
    char root[PATH_SIZE];

    CU_ASSERT(has_memory(unit_path(root, sizeof root, "memory"), 0, 0, 0));
    put(root, "proc/meminfo", "MemTotal:  100 kB\nMemFree:  10 kB\nMemAvailable:  70 kB\nInactive(file):  20 kB\n");
    put(root, "proc/self/cgroup", "0::/system.slice/raftmgrd.service\n");
    put(root, "sys/fs/cgroup/system.slice/raftmgrd.service/memory.max", "max\n");
    CU_ASSERT(has_memory(root, 100 << 10, 70 << 10, 30 << 10));
    put(root, "sys/fs/cgroup/system.slice/memory.high", "9000\n");
    put(root, "sys/fs/cgroup/system.slice/memory.current", "8000\n");
    put(root, "sys/fs/cgroup/system.slice/memory.stat", "file 7000\ninactive_file 200\nactive_file 30\n");
    CU_ASSERT(has_memory(root, 9000, 1230, 1200));
    put(root, "proc/self/cgroup", "4:memory:/docker/1f2e\n0::/\n");
    put(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "5000\n");
    put(root, "sys/fs/cgroup/memory/memory.usage_in_bytes", "5100\n");
    put(root, "sys/fs/cgroup/memory/memory.stat", "inactive_file 1\ntotal_inactive_file 400\ntotal_active_file 50\n");
    CU_ASSERT(has_memory(root, 5000, 450, 400));
}

static void finds_pages_of_others(void)
{
    char root[PATH_SIZE];

    put(unit_path(root, sizeof root, "others"), "proc/meminfo", "MemAvailable:  70 kB\nActive(file):  40 kB\n");
    put(root, "proc/self/cgroup", "0::/pod/db\n");
    CU_ASSERT_EQUAL(warm_host_memory(root).unclaimed_bytes, 70 << 10);
    put(root, "sys/fs/cgroup/pod/db/memory.stat", "inactive_file 100\nactive_file 1024\n");
    put(root, "sys/fs/cgroup/pod/memory.stat", "inactive_file 200\nactive_file 5000\n");
    CU_ASSERT_EQUAL(warm_host_memory(root).unclaimed_bytes, 31 << 10);
    CU_ASSERT_EQUAL(warm_host_memory(root).own_bytes, 1124);
    put(root, "sys/fs/cgroup/pod/memory.max", "9000\n");
    put(root, "sys/fs/cgroup/pod/memory.current", "8000\n");
    CU_ASSERT_EQUAL(warm_host_memory(root).unclaimed_bytes, 2224);
}

static bool sees_new_page(const char *root)
{
    static const char page[8192];
    const struct relations relations = { .data_directory = root, .block_bytes = sizeof page };
    const struct relation_file file = { 1663, 5, 16384, 0, 0 };
    const struct path path = relations_path(&relations, &file);

    if (file_make_parents(path.text, 0700, NULL) < 0 || file_write(path.text, page, sizeof page, 0600, NULL) < 0)
        return false;
    const struct residence *residence = relations_look(&relations, &file);
    return residence->any && residence->cached[0];
}

static void sees_through_an_overlay(void)
{
    char root[PATH_SIZE];
    int status = 0;

    CU_ASSERT_EQUAL(file_make_directory(unit_path(root, sizeof root, "overlay"), 0700, NULL), 0);
    CU_ASSERT(sees_new_page(root));
    (void)fflush(NULL);
    const pid_t pid = fork();
    if (pid == 0) {
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount("disk", root, "tmpfs", 0, NULL) < 0 || chdir(root) < 0 || mkdir("lower", 0700) < 0 ||
            mkdir("upper", 0700) < 0 || mkdir("work", 0700) < 0 ||
            mount("layers", root, "overlay", 0, "lowerdir=lower,upperdir=upper,workdir=work") < 0)
            _exit(2);
        _exit(!sees_new_page(root));
    }
    CU_ASSERT_FATAL(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
    if (WEXITSTATUS(status) == 2)
        unit_skip("nothing can be mounted here");
    CU_ASSERT_NOT_EQUAL(WEXITSTATUS(status), 1);
}

static const struct unit_test tests[] = {
    { "a file travels with the highest heat of each block, and a damaged one is refused", keeps_the_highest_heat },
    { "the list has a limit", has_a_limit },
    { "missing neighbors of any heat share a request, unless memory is short", reads_neighbors_together },
    { "only the files of permanent relations are found", finds_only_relations },
    { "a cached page is seen, also through an overlay file system", sees_through_an_overlay },
    { "the least memory of the host and its control groups counts", finds_limits_of_memory },
    { "pages that other control groups have in active use are told apart", finds_pages_of_others },
};

const struct unit_suite suite_hot_list = UNIT_SUITE("hot_list", tests);
