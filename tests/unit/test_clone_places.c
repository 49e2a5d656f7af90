/*
 * test_clone_places.c - a clone empties its directories, and loses nothing that was in them. Only what an unfinished
 * copy of raftmgr has left may be removed.
 */
#include "host_files.h"

#include "pg/clone/clone_places.h"
#include "pg/files/clone_paths.h"
#include "pg/files/unfinished.h"

static struct clone_places places; /* too large for comfort on a stack */
static struct pg_config config;

static void begin(const char *name)
{
    char path[PATH_SIZE];
    char row[PATH_SIZE + 8];

    (void)unit_path(host_top, sizeof host_top, name);
    CU_ASSERT_EQUAL_FATAL(mkdir(host_top, 0700), 0);
    host_make_directory("data");
    host_make_directory("state");
    host_make_directory("wal");
    host_make_directory("space");
    host_path("data", config.data_directory);
    host_path("state", config.state_directory);
    host_path("wal", path);
    clone_places_init(&places, config.data_directory, path);
    host_path("space", path);
    (void)snprintf(row, sizeof row, "7 %s", path);
    CU_ASSERT_EQUAL(clone_places_add(&places, row, "", NULL), 0);
}

static void link_to(const char *target, const char *name)
{
    char to[PATH_SIZE];
    char path[PATH_SIZE];

    host_path(target, to);
    host_path(name, path);
    CU_ASSERT_EQUAL(symlink(to, path), 0);
}

static void old_data_stays_whole(void)
{
    struct path aside;
    char expected[PATH_SIZE];

    begin("places-old");
    host_put("data/PG_VERSION", "15\n");
    host_make_directory("data/pg_tblspc");
    link_to("wal", "data/pg_wal");
    link_to("space", "data/pg_tblspc/16400");
    host_put("wal/000000010000000000000001", "WAL");
    host_put("space/table", "rows");
    CU_ASSERT_EQUAL(clone_places_check(&places, &config, NULL), 0);
    CU_ASSERT_EQUAL(clone_places_set_aside(&places, "7", &aside, NULL), 0);
    host_path("data.old-7", expected);
    CU_ASSERT_STRING_EQUAL(aside.text, expected);
    CU_ASSERT_TRUE(host_has("data.old-7/pg_wal/000000010000000000000001"));
    CU_ASSERT_TRUE(host_has("data.old-7/pg_tblspc/16400/table"));
    CU_ASSERT_FALSE(host_has("data"));
    CU_ASSERT_FALSE(host_has("wal"));
    CU_ASSERT_FALSE(host_has("space"));
}

/* On the source's own host, the path of a tablespace is in use by the source. */
static void files_of_another_server_are_not_touched(void)
{
    struct err err = { .text = "" };
    struct path aside;

    begin("places-other");
    host_put("data/PG_VERSION", "15\n");
    host_put("space/table", "rows");
    CU_ASSERT_EQUAL(clone_places_check(&places, &config, &err), -ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "not this node's"));
    CU_ASSERT_EQUAL(clone_places_set_aside(&places, "7", &aside, NULL), 0);
    CU_ASSERT_TRUE(host_has("space/table"));
}

/* Files that appear after the check are not the copy's. */
static void only_empty_directories_are_noted(void)
{
    begin("places-noted");
    host_put("space/table", "rows");
    CU_ASSERT_EQUAL(clone_places_begin(&places, &config, (struct token){ 7 }, NULL), 0);
    CU_ASSERT_EQUAL(clone_places_discard(&places, &config, NULL), 0);
    CU_ASSERT_TRUE(host_has("space/table"));
    CU_ASSERT_FALSE(host_has("data"));
}

static void only_an_unfinished_copy_is_discarded(void)
{
    begin("places-unfinished");
    CU_ASSERT_EQUAL(clone_places_begin(&places, &config, (struct token){ 7 }, NULL), 0);
    CU_ASSERT_TRUE(unfinished_is_our_clone(&config));
    host_put("wal/000000010000000000000001", "WAL");
    host_put("space/table", "half of it");
    /* Another setting since then: this directory was not empty when the copy began. */
    host_make_directory("other");
    host_put("other/file", "of somebody else");
    host_path("other", places.outside[1].path);
    CU_ASSERT_EQUAL(clone_places_discard(&places, &config, NULL), 0);
    CU_ASSERT_TRUE(host_has("other/file"));
    CU_ASSERT_TRUE(host_has("space/table"));
    CU_ASSERT_FALSE(host_has("wal"));
    CU_ASSERT_FALSE(host_has("data"));
    CU_ASSERT_TRUE(host_has("wal.raftmgr-unfinished") && host_has("data.raftmgr-unfinished"));
    CU_ASSERT_EQUAL(clone_places_remove_remains(&places, NULL, NULL), 0);
    CU_ASSERT_FALSE(host_has("wal.raftmgr-unfinished") || host_has("data.raftmgr-unfinished"));
}

/*
 * If the daemon dies in between, the mark must not be left alone: the next clone would discard the data directory, and
 * take the files outside for another server's.
 */
static void the_mark_of_a_copy_ends_before_its_note(void)
{
    char path[PATH_SIZE];

    begin("places-end");
    CU_ASSERT_EQUAL(clone_places_begin(&places, &config, (struct token){ 7 }, NULL), 0);
    host_path("state/clone-places", path);
    CU_ASSERT_EQUAL(unlink(path), 0);
    host_make_directory("state/clone-places"); /* it cannot be removed as a file, which ends the function there */
    CU_ASSERT_NOT_EQUAL(clone_places_end(&config, NULL), 0);
    CU_ASSERT_FALSE(unfinished_is_our_clone(&config));
}

/* What a restore has left is its own, at each further try. */
static void a_restore_goes_on_in_its_tablespaces(void)
{
    begin("places-restore");
    CU_ASSERT_EQUAL(clone_places_begin(&places, &config, (struct token){ 7 }, NULL), 0);
    host_put("data/backup_label", "of a backup program\n");
    host_put("space/table", "half of it");
    CU_ASSERT_EQUAL(clone_places_check(&places, &config, NULL), -ERR_REFUSED);
    (void)text_copy(config.clone.command, sizeof config.clone.command, "restore %D");
    for (unsigned i = 0; i < 2; i++) {
        CU_ASSERT_EQUAL(clone_places_check(&places, &config, NULL), 0);
        CU_ASSERT_EQUAL(clone_places_begin(&places, &config, (struct token){ 7 }, NULL), 0);
    }
    config.clone.command[0] = '\0';
}

static void tablespaces_go_where_the_mapping_says(void)
{
    begin("places-mapping");
    CU_ASSERT_EQUAL(clone_places_add(&places, "12 /a/b", "/a=/x\n/a/b=/y\n/a/b/c=/z", NULL), 0);
    CU_ASSERT_STRING_EQUAL(places.outside[2].path, "/y");
    CU_ASSERT_EQUAL(clone_places_add(&places, "12 /a/c", "/a=/x", NULL), 0);
    CU_ASSERT_STRING_EQUAL(places.outside[3].path, "/a/c");
    CU_ASSERT_EQUAL(clone_places_add(&places, "40 ", "", NULL), 0);
    CU_ASSERT_EQUAL(clone_places_add(&places, "12 /a=c", "/a\\=c//=/z/", NULL), 0);
    CU_ASSERT_STRING_EQUAL(places.outside[4].path, "/z");
    CU_ASSERT_EQUAL(places.outside_count, 5);
    CU_ASSERT_EQUAL(places.data_bytes, 40);
}

static void a_copy_needs_room_for_all_its_parts(void)
{
    struct err err = { .text = "" };

    begin("places-room");
    places.data_bytes = UINT64_C(1) << 61;
    CU_ASSERT_EQUAL(clone_places_check(&places, &config, &err), -ERR_NO_SPACE);
    places.data_bytes = 0;
    places.outside[1].bytes = UINT64_C(1) << 61;
    CU_ASSERT_EQUAL(clone_places_check(&places, &config, &err), -ERR_NO_SPACE);
}

static void knows_a_mount_point(void)
{
    begin("places-mount");
    CU_ASSERT_FALSE(clone_paths_is_fixed(config.data_directory));
    CU_ASSERT_TRUE(clone_paths_is_fixed("/proc"));
    CU_ASSERT_STRING_EQUAL(clone_paths_copy("/proc").text, "/proc/raftmgr.copy");
    CU_ASSERT_STRING_EQUAL(clone_paths_aside("/proc", "7").text, "/proc/raftmgr.old/pgsql_tmp.7");
}

static const struct unit_test tests[] = {
    { "old data stays whole, with its WAL and tablespaces", old_data_stays_whole },
    { "files of another server are not touched", files_of_another_server_are_not_touched },
    { "only empty directories are noted", only_empty_directories_are_noted },
    { "only what an unfinished copy has left is discarded", only_an_unfinished_copy_is_discarded },
    { "the mark of a copy ends before its note", the_mark_of_a_copy_ends_before_its_note },
    { "a restore goes on in its tablespaces", a_restore_goes_on_in_its_tablespaces },
    { "tablespaces go where the mapping says", tablespaces_go_where_the_mapping_says },
    { "a copy needs room for all its parts", a_copy_needs_room_for_all_its_parts },
    { "a mount point is recognised", knows_a_mount_point },
};

const struct unit_suite suite_clone_places = UNIT_SUITE("clone_places", tests);
