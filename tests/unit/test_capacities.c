/* test_capacities.c - a long list is complete, or its reader is told that it is not. */
#include "unit.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "base/tree.h"
#include "net/resolve.h"
#include "pg/connections/server_address.h"
#include "pg/connections/source_hosts.h"
#include "pg/files/hba.h"
#include "pg/files/named_paths.h"
#include "pg/files/own_files.h"
#include "pg/files/saved_wal.h"
#include "pg/files/temporary_files.h"
#include "pg/files/volume_stamps.h"
#include "pg/status/status_query.h"
#include "worker/restore/parts.h"

#define MANY_FILES 20001
#define MANY_ADDRESSES 65

static struct pg_config config;

static struct path in_data(const char *name)
{
    return path_of("%s/%s", config.data_directory, name);
}

static void put(const char *name, const char *text)
{
    CU_ASSERT_EQUAL_FATAL(file_make_parents(in_data(name).text, 0700, NULL), 0);
    CU_ASSERT_EQUAL_FATAL(file_write(in_data(name).text, text, strlen(text), 0600, NULL), 0);
}

/* Makes an empty data directory, in memory if possible. */
static void begin(void)
{
    (void)text_print(config.data_directory, PATH_SIZE, "%s/raftmgr-capacities-XXXXXX",
                     access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(config.data_directory));
}

static void end(void)
{
    CU_ASSERT_EQUAL(tree_remove(config.data_directory, 0, NULL), 0);
}

/* Gives a directory this number of names for one small file. */
static void put_many(const char *directory, unsigned count)
{
    const struct path first = path_of("%s/0", in_data(directory).text);
    unsigned made = 1;

    put(path_of("%s/0", directory).text, "x");
    while (made < count && link(first.text, path_of("%s/%u", in_data(directory).text, made).text) == 0)
        made++;
    CU_ASSERT_EQUAL(made, count);
}

static void count_setting(void *ctx, const char *file, const char *name, const char *value)
{
    (void)file;
    (void)value;
    *(unsigned *)ctx += strcmp(name, "port") == 0;
}

static void all_included_files_are_read(void)
{
    unsigned count = 0;

    begin();
    put("postgresql.conf", "include_dir 'conf.d'\n");
    put("postgresql.auto.conf", "port = 1\n");
    for (int i = 0; i < 1001; i++)
        put(label_of("conf.d/%d.conf", i).text, "port = 1\n");
    named_paths_each_setting(&config, count_setting, &count);
    CU_ASSERT_EQUAL(count, 1002);
    end();
}

static void a_circle_of_files_ends(void)
{
    AUTO(buf) narrowed = { .max = SETTINGS_BYTES_MAX };
    unsigned count = 0;

    begin();
    put("postgresql.conf", "include_dir 'conf.d'\n");
    for (int i = 0; i < 9; i++)
        put(label_of("conf.d/%d.conf", i).text, "port = 1\ninclude_dir '.'\n");
    named_paths_each_setting(&config, count_setting, &count);
    CU_ASSERT(count > 0 && count < 2000);
    put("users", "@users\n@users\n");
    CU_ASSERT_FALSE(
        hba_narrow(text_of("host all @%s all md5\n", in_data("users").text).text, "u", "", true, &narrowed));
    end();
}

static void all_files_of_a_list_are_read(void)
{
    AUTO(buf) list = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) narrowed = { .max = SETTINGS_BYTES_MAX };

    begin();
    for (int i = 0; i < 500; i++)
        buf_add(&list, "@other\n");
    buf_put(&list, "@own\n", sizeof "@own\n");
    put("users", (const char *)list.bytes);
    put("other", "app\n");
    put("own", "u\n");
    CU_ASSERT(hba_narrow(text_of("host all @%s all md5\n", in_data("users").text).text, "u", "", true, &narrowed));
    end();
}

static bool has_hindrance(const struct own_files *files, const char *name)
{
    for (unsigned i = 0; i < files->count; i++)
        if (files->list[i].kind == OWN_HINDRANCE && strcmp(files->list[i].name, name) == 0)
            return true;
    return false;
}

/* One link is the oldest entry and one the newest, since a directory may be listed in either order. */
static void many_files_are_all_looked_at(void)
{
    static struct own_files files;
    struct stat file;

    begin();
    put("pg_wal/0", "");
    CU_ASSERT_EQUAL(symlink("/dev/null", in_data("first").text), 0);
    put_many("many", MANY_FILES);
    CU_ASSERT_EQUAL(symlink("/dev/null", in_data("last").text), 0);
    own_files_find(&config, &files);
    CU_ASSERT(has_hindrance(&files, "first") && has_hindrance(&files, "last"));

    put("base/0", "");
    CU_ASSERT_EQUAL_FATAL(stat(in_data("many/0").text, &file), 0);
    CU_ASSERT_EQUAL(rename(in_data("many").text, in_data("base/pgsql_tmp").text), 0);
    CU_ASSERT_EQUAL(temporary_files_size(config.data_directory), (uint64_t)file.st_blocks * 512 * MANY_FILES);
    end();
}

static void the_daemons_search_says_that_it_is_incomplete(void)
{
    static struct own_files files;

    begin();
    put_many("many", 9);
    own_files_find_hindrances(&config, 10, &files);
    CU_ASSERT_FALSE(files.incomplete);
    put("many/more", "");
    own_files_find_hindrances(&config, 10, &files);
    CU_ASSERT(files.incomplete && !files.obstacle[0]);
    end();
}

static void tablespaces_are_counted_beyond_their_limit(void)
{
    begin();
    put("pg_wal/0", "");
    put("pg_tblspc/.hidden", "");
    for (int i = 1; i <= VOLUMES_MAX + 1; i++)
        CU_ASSERT_EQUAL(symlink("/nowhere", in_data(label_of("pg_tblspc/%d", i).text).text), 0);
    CU_ASSERT_EQUAL(volume_stamps_count(config.data_directory), VOLUMES_MAX + 1);
    end();
}

static void too_much_wal_for_a_copy_is_named(void)
{
    const struct segments segments = { config.data_directory, { 1 }, UINT64_C(128) << 20 };
    const struct directory_id own = { 7 };
    struct err err = { 0 };

    begin();
    CU_ASSERT_NOT_EQUAL(saved_wal_write(&segments, own, (struct lsn){ UINT64_C(64) << 20 }, NULL), -ERR_TOO_BIG);
    CU_ASSERT_EQUAL(saved_wal_write(&segments, own, (struct lsn){ (UINT64_C(64) << 20) + 1 }, &err), -ERR_TOO_BIG);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "more than 64 MB"));
    end();
}

static void addresses_of_a_name_are_kept(void)
{
    static struct sockaddr_in sockets[MANY_ADDRESSES];
    static struct addrinfo found[MANY_ADDRESSES];
    static struct resolved resolved;
    static struct server_address server;

    for (uint32_t i = 0; i < MANY_ADDRESSES; i++) {
        sockets[i] = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK + i) };
        found[i] = (struct addrinfo){ .ai_addr = (struct sockaddr *)&sockets[i],
                                      .ai_addrlen = sizeof sockets[i],
                                      .ai_next = i + 1 < MANY_ADDRESSES ? &found[i + 1] : NULL };
    }
    resolved_take(&resolved, found + 1);
    CU_ASSERT(resolved.count == RESOLVED_MAX && !resolved.more);
    resolved_take(&resolved, found);
    CU_ASSERT(resolved.count == RESOLVED_MAX && resolved.more);
    server_address_take(&server, found);
    server_address_take(&server, NULL);
    CU_ASSERT_FATAL(server.known_count == MANY_ADDRESSES && server.doubtful);
    CU_ASSERT_STRING_EQUAL(server.known[MANY_ADDRESSES - 1], "127.0.0.65");
    server_address_end(&server);
}

static void a_source_with_too_many_hosts_is_refused(void)
{
    AUTO(source_hosts) hosts = { 0 };
    char conninfo[CONNINFO_SIZE] = "host=db0";
    struct err err = { 0 };

    for (int i = 1; i < 16; i++)
        text_add(conninfo, sizeof conninfo, ",", "db%d.of.a.rather.long.domain.invalid", i);
    CU_ASSERT(source_hosts_split(&hosts, conninfo, "", NULL) == 0 && hosts.count == 16);
    text_add(conninfo, sizeof conninfo, ",", "db16");
    CU_ASSERT(source_hosts_split(&hosts, conninfo, "", &err) < 0 && strstr(err.text, "16 hosts"));
}

static void further_base_backups_are_counted(void)
{
    char text[TEXT_SIZE] = "";

    for (uint32_t count = 1; count <= BACKUPS_MAX + 2; count++) {
        struct copy_status copy = { 0 };
        text_add(text, sizeof text, "\n", "%" PRIu32 "\t3\t9\t1\t5\t::1\tbackup", count);
        const uint32_t unlisted = status_query_parse_backups(text, &copy);
        CU_ASSERT_EQUAL(unlisted, count > BACKUPS_MAX ? count - BACKUPS_MAX : 0);
        CU_ASSERT_EQUAL(copy.backup_count + unlisted, count);
    }
}

static void a_restore_knows_all_backups(void)
{
    static struct restore restore;

    for (int64_t ended_us = 1025; ended_us > 0; ended_us--)
        source_add(&restore, &(struct backup){ .ended_us = ended_us });
    source_add(&restore, &(struct backup){ .ended_us = 2000 });
    CU_ASSERT_EQUAL_FATAL(restore.backup_count, 1026);
    CU_ASSERT(restore.backups[0].ended_us == 2000 && restore.backups[1025].ended_us == 1);
}

static void a_target_before_the_known_generations_is_doubted(void)
{
    static struct work_order order = { .wish = { .target_kind = TARGET_TIME, .target_us = 99 },
                                       .generation = PAST_BRANCHES_MAX,
                                       .branches[0].ended_us = 100 };

    CU_ASSERT_FALSE(fetch_may_miss_generation(&order));
    order.generation++;
    CU_ASSERT(fetch_may_miss_generation(&order));
    order.wish.timeline.no = 3;
    CU_ASSERT_FALSE(fetch_may_miss_generation(&order));
    order.wish.timeline.no = 0;
    order.wish.target_us = 100;
    CU_ASSERT_FALSE(fetch_may_miss_generation(&order));
    order.wish.target_kind = TARGET_LATEST;
    CU_ASSERT_FALSE(fetch_may_miss_generation(&order));
}

static const struct unit_test tests[] = {
    { "all included files are read", all_included_files_are_read },
    { "a circle of files ends", a_circle_of_files_ends },
    { "all files of a list are read", all_files_of_a_list_are_read },
    { "many files are all looked at", many_files_are_all_looked_at },
    { "the daemon's search says that it is incomplete", the_daemons_search_says_that_it_is_incomplete },
    { "tablespaces are counted beyond their limit", tablespaces_are_counted_beyond_their_limit },
    { "too much WAL for a copy is named", too_much_wal_for_a_copy_is_named },
    { "the addresses of a name are kept", addresses_of_a_name_are_kept },
    { "a source with too many hosts is refused", a_source_with_too_many_hosts_is_refused },
    { "further base backups are counted", further_base_backups_are_counted },
    { "a restore knows all backups", a_restore_knows_all_backups },
    { "a target before the known generations is doubted", a_target_before_the_known_generations_is_doubted },
};
const struct unit_suite suite_capacities = UNIT_SUITE("capacities", tests);
