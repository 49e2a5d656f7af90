/* cases.c - see cases.h. PostgreSQL's programs are scripts here, and a few small files stand for the data. */
#include "cases.h"

#include <stdlib.h>

#include "base/tree.h"
#include "pg/files/volumes.h"
#include "pg/node_config.h"
#include "unit/fake_source.h"
#include "unit/host_files.h"
#include "worker/parcel.h"
#include "worker/places.h"
#include "worker/rejoin.h"

#define SYSTEM 7300000000000000001 /* of host_make_data() */
#define SEGMENT "000000010000000000000001"

/* The helpers of the unit tests assert by CUnit. */
#ifndef __clang_analyzer__
CU_BOOL CU_assertImplementation(CU_BOOL value, unsigned line, const char *text, const char *file, const char *function,
                                CU_BOOL fatal)
{
    (void)function;
    (void)fatal;
    if (!value) {
        (void)fprintf(stderr, "%s:%u: %s\n", file, line, text);
        abort();
    }
    return value;
}
#endif

static struct path here(const char *name)
{
    char directory[PATH_SIZE];

    return path_of("%s/%s", getcwd(directory, sizeof directory), name);
}

/* --- upgrades and restores --- */

/* As the worker's main() has it. The change is an upgrade if the host has a file of that name. */
static struct work *work_begin(void)
{
    static struct work work;
    static struct settings_reader reader;
    static struct path conf;
    bool upgrade = file_exists("upgrade");

    conf = here("raftmgr.conf");
    work.config_path = conf.text;
    work.order = (struct work_order){ .change = 1,
                                      .wish.kind = upgrade ? CHANGE_UPGRADE : CHANGE_RESTORE,
                                      .made = { 1, 0xabc, .major = upgrade ? 18 : 15 },
                                      .generation = 1,
                                      .cluster_id = 7,
                                      .branch_count = 1,
                                      .branches[0].system_identifier = SYSTEM,
                                      .directory.no = 0xd1 };
    CU_ASSERT_FATAL(node_config_read(conf.text, &work.settings, &reader, NULL) == 0);
    pg_config_take(&work.config, &work.settings);
    work.home = path_of("%s/change", work.settings.state_directory);
    return &work;
}

/* What MAKE and BUILD do with the places. The host's "new" stands for the parcel or the backup. */
static int build(struct err *err)
{
    struct work *work = work_begin();
    struct places places;
    struct path space;

    int failed = places_open(work, work->order.made.major, &places, err);
    if (!failed)
        failed = places_clear(work, &places, err);
    if (!failed)
        failed = places_tablespace(work, &places, 16400, NULL, &space, err);
    if (!failed)
        failed = tree_copy(here("new/data").text, places.data.text, TREE_INSIDE, NULL, err);
    if (!failed)
        failed = tree_copy(here("new/wal").text, places.wal.text, TREE_INSIDE, NULL, err);
    if (!failed)
        failed = tree_copy(here("new/ts").text, space.text, TREE_INSIDE, NULL, err);
    if (!failed)
        failed = file_symlink(places.wal.text, path_of("%s/pg_wal", places.data.text).text, 0, err);
    if (!failed)
        failed = file_symlink(space.text, path_of("%s/pg_tblspc/16400", places.data.text).text, 0, err);
    if (!failed)
        failed = places_configure(work, &places, err);
    return failed ? failed : places_complete(work, &places, &work->order.made, err);
}

/* Its file is one of the candidate's. */
static int offer(struct err *err)
{
    struct work *work = work_begin();
    struct places places;

    int failed = places_find(work, &places, err);
    if (!failed)
        failed = file_make_directory(places.parcel.text, 0700, err);
    if (!failed)
        failed =
            file_link(path_of("%s/base/1", places.data.text).text, path_of("%s/1", places.parcel.text).text, 0, err);
    return failed ? failed : parcel_offer(work, work->order.made.id, places.parcel.text, NULL, err);
}

static int change_over(struct err *err)
{
    return generation_switch(work_begin(), err);
}

static int discard(struct err *err)
{
    return generation_discard(work_begin(), err);
}

static int finish(struct err *err)
{
    return generation_finish(work_begin(), err);
}

/* pg_upgrade has renamed the old control file, and has run with a changed slot. */
static int lend(struct err *err)
{
    const struct work *work = work_begin();
    const struct path control = path_of("%s/global/pg_control", work->config.data_directory);
    const struct path note = text_of("system %" PRIx64 "\n", (uint64_t)SYSTEM);

    int failed = file_rename(control.text, path_of("%s.old", control.text).text, 0, err);
    if (!failed)
        failed = tree_copy(here("new/slots").text, here("state/change/upgrade-slots").text, 0, NULL, err);
    return failed ? failed
                  : file_replace(here("state/change/upgrade-lent").text, note.text, strlen(note.text), 0600, err);
}

/* D, C, W and T name the data, the configuration, the WAL and a tablespace; M is the next version. */
#define NODE                                                                                                           \
    "for m in 15 18; do for p in pg_ctl postgres; do\n"                                                                \
    "put pg/$m/bin/$p \"#!/bin/sh\necho '(PostgreSQL) '$m\"; done; done; chmod +x pg/*/bin/*\n"                        \
    "mkdir -p run state/change $D/pg_tblspc $D/global $W/archive_status new/data/pg_tblspc new/wal/archive_status\n"   \
    "put ./raftmgr.conf \"node_id=1\nnode_name=one\nconninfo='port=5555'\npeer_listen='127.0.0.1:1'\n"                 \
    "secret_file='$P/secret'\ndata_directory='$P/$D'\npg_bindir='$P/pg/15/bin'\nstate_directory='$P/state'\n"          \
    "runtime_directory='$P/run'\n${C:+config_directory='$P/$C'}\"\n"                                                   \
    "put $D/PG_VERSION 15; cp ../data/global/pg_control $D/global; put $D/base/1 old; put $W/" SEGMENT " old\n"        \
    "put $D/server.key own; put $D/log/1 line; put $D/notes/1 own; put $D/pg_replslot/one/state hidden\n"              \
    "put $D/postgresql.auto.conf \"work_mem = '1MB'\"; put $D/raftmgr.id 'node 1'; put ${C:-$D}/pg_hba.conf own\n"     \
    "put ${C:-$D}/postgresql.conf \"port = 5555\ndata_directory = '$P/$D'\ninclude_dir 'conf.d'\"\n"                   \
    "put ${C:-$D}/conf.d/own.conf \"ssl_ca_file = '$P/$D/ca'\"; put $D/ca own; put $D.old-7/PG_VERSION 15\n"           \
    "put state/member 'system 1\nraft_id 5'; put state/archive old; put state/doubted/refused own\n"                   \
    "ln -s $P/$W $D/pg_wal; put $T/PG_15_1/1 old; put $T/PG_11_1/1 foreign; ln -s $P/$T $D/pg_tblspc/16400\n"          \
    "cd new; put data/PG_VERSION $M; put data/global/pg_control new; put data/base/1 new; put wal/" SEGMENT " new\n"   \
    "put data/postgresql.conf 'port = 1'; put data/server.key theirs; put ts/PG_${M}_1/1 new; put slots/one shown\n"   \
    "cd ..\n"
#define DEBIAN "D=lib/15/main C=etc/15/main W=wal/15 T=ts/one M=18; " NODE "put $C/start.conf auto; : >upgrade"
#define PLAIN "D=srv/data W=srv/wal T=ts/one M=15; " NODE
#define FIXED "srv ts"
/* A second try sets the first one's copy of the configuration aside. It is listed for FINISH. */
#define OWN_COPY "/etc/18/main/raftmgr.old"

/* --- rewinds and clones --- */

static pid_t source;

static struct rejoin_task *task_begin(enum act_kind kind)
{
    static struct rejoin_task task;
    struct pg_config *config = &task.order.config;

    *config = (struct pg_config){ .node_id = 1, .conninfo = "host=/nowhere user=nobody" };
    (void)text_copy(config->data_directory, PATH_SIZE, here("srv/data").text);
    (void)text_copy(config->state_directory, PATH_SIZE, here("state").text);
    (void)text_copy(config->runtime_directory, PATH_SIZE, here("run").text);
    (void)text_copy(config->bindir, PATH_SIZE, here("bin").text);
    task.order.what = (struct pg_action){ .kind = kind, .token = { 7 }, .with_diverged = true };
    task.order.what.discard = file_exists("discard");
    (void)text_copy(task.order.what.source_conninfo, CONNINFO_SIZE,
                    text_of("host=%s port=5432 user=u dbname=d", host_top).text);
    return &task;
}

/* As raftmgrd does while the server runs. */
static int note_volumes(struct err *err)
{
    const struct pg_config *config = &task_begin(ACT_CLONE)->order.config;

    int failed = volumes_note(config, err);
    return failed ? failed : volumes_note_links(config, err);
}

static int run_rewind(struct err *err)
{
    return rejoin_run(task_begin(ACT_REWIND), err);
}

static int run_clone(struct err *err)
{
    return rejoin_run(task_begin(ACT_CLONE), err);
}

/* The copy is complete when pg_basebackup fails on a checksum. */
static int fail_clone(struct err *err)
{
    int failed = note_volumes(err);

    return failed || run_clone(err) == -ERR_BACKUP ? failed : err_set(err, ERR_USAGE, "the copy has not failed");
}

static int take_back(struct err *err)
{
    return rejoin_run(task_begin(ACT_TAKE_BACK), err);
}

static bool has_taken_back(void)
{
    return !file_exists("state/unfinished") && file_exists("srv/data/pg_wal/000000040000000000000002");
}

static int remove_old(struct err *err)
{
    return rejoin_run(task_begin(ACT_REMOVE_OLD), err);
}

static bool has_rejoined(void)
{
    return file_exists("srv/data/backup_label") && !file_exists("state/unfinished");
}

/* Old data is known by its name. So what a power cut brings back is seen again. */
static bool has_nothing_old(void)
{
    return !file_exists("srv/data.old-3") && !file_exists("state/diverged/3") && !file_exists("state/kept-3");
}

/* Both programs bring the source's files in place of this node's. pg_basebackup refuses a directory with files. */
#define STANDBY                                                                                                        \
    "D=srv/data; mkdir -p srv run state; cp -r ../data $D; mkdir $D/pg_tblspc; put $D/base/1/16384 old\n"              \
    "put $D/server.key own; put $D/log/1 line; put $D/postgresql.conf \"ssl_key_file = 'server.key'\"\n"               \
    "put bin/postgres '#!/bin/sh'; put bin/pg_controldata '#!/bin/sh'; put bin/pg_ctl '#!/bin/sh'\n"                   \
    "B='echo source >$D/base/1/16384; echo theirs >$D/server.key; echo port = 2 >$D/postgresql.conf'\n"                \
    "put bin/pg_rewind '#!/bin/sh -e\ncase $* in *--dry-run*)\n"                                                       \
    "exec echo servers diverged at WAL location 0/300028 on timeline 4; esac; D=$2'\n"                                 \
    "put bin/pg_rewind \"$B\"'; rm -rf $D/log $D/pg_wal/*2; echo rewound >$D/backup_label'\n"                          \
    "put bin/pg_basebackup '#!/bin/sh -e\nD=$4 W=$4/pg_wal; for a; do [ \"$o\" != --waldir ] || W=$a; o=$a; done\n"    \
    "for f in $D/* $W/*; do [ ! -e $f ]; done; mkdir -p $W $D/base/1; [ -e $D/pg_wal ] || ln -s $W $D/pg_wal'\n"       \
    "put bin/pg_basebackup \"$B\"'; echo \"LABEL: $2\" >$D/backup_label; echo 15 >$D/PG_VERSION; echo new >$W/1'\n"    \
    "chmod +x bin/*\n"
#define WAL_APART "mkdir disk; mv $D/pg_wal disk/wal; ln -s $P/disk/wal $D/pg_wal\n"
#define COPY_FAILS "put bin/pg_basebackup 'exit 1'\n"
#define OLD_DATA                                                                                                       \
    "put $D.old-3/base/1 old; put $D.old-3/PG_VERSION 15; put state/diverged/3/1 old; put state/kept-3/list own"
/* They have inodes or times, or a meaning only beside the mark. */
#define NOTES "/state/volumes /state/clone-places /state/former-data /state/rewind-again /state/rewind-wal"

/* --- the cases --- */

const struct stop_case stop_cases[] = {
    { "build-upgrade", DEBIAN, .task = build, .after = change_over },
    { "build-restore", PLAIN, .task = build, .after = change_over },
    { "build-fixed", PLAIN, FIXED, .task = build, .after = change_over },
    { "switch-upgrade", DEBIAN, .before = { build, offer }, .task = change_over, .loose = OWN_COPY },
    { "switch-restore", PLAIN, .before = { build }, .task = change_over },
    { "switch-fixed", PLAIN, FIXED, { build }, .task = change_over },
    { "switch-without-data", DEBIAN, .task = change_over, .loose = OWN_COPY },
    { "discard-upgrade", DEBIAN, .before = { build, offer, lend }, .task = discard },
    { "discard-fixed", PLAIN, FIXED, { build }, .task = discard },
    { "finish-upgrade", DEBIAN, .before = { build, offer, change_over }, .task = finish },
    { "finish-fixed", PLAIN, FIXED, { build, change_over }, .task = finish },
    { "rewind", STANDBY WAL_APART, .task = run_rewind, .is_done = has_rejoined, .loose = NOTES },
    { "clone", STANDBY WAL_APART, .first = note_volumes, .task = run_clone, .is_done = has_rejoined, .loose = NOTES },
    { "clone-discard", STANDBY WAL_APART ": >discard", .first = note_volumes, .task = run_clone,
      .is_done = has_rejoined, .loose = NOTES },
    { "clone-fixed", STANDBY, "srv", .task = run_clone, .is_done = has_rejoined, .loose = NOTES },
    { "take-back", STANDBY WAL_APART COPY_FAILS, .first = fail_clone, .task = take_back, .is_done = has_taken_back,
      .loose = NOTES },
    { "take-back-fixed", STANDBY COPY_FAILS, "srv", .first = fail_clone, .task = take_back, .is_done = has_taken_back,
      .loose = NOTES },
    { "remove-old", STANDBY OLD_DATA, .task = remove_old, .is_done = has_nothing_old },
    { NULL },
};

const struct stop_plant stop_plants[] = {
    { "the candidate is not synced", "build-restore", { .unsynced = "*next" } },
    { "the parcel for a late standby is not synced", "switch-upgrade", { .unsynced = "*/parcel" FILE_DRAFT } },
    { "a file is renamed before it is synced", "switch-restore", { .unsynced = "*/generation" FILE_DRAFT } },
    { "a directory is not synced after a rename", "switch-restore", { .unsynced = "*/srv" } },
    { "the mark follows the move of the old data", "clone", { .late = "*/unfinished", .until = "*/data.old-7" } },
    { NULL },
};

void cases_begin(const char *top)
{
    (void)text_copy(host_top, sizeof host_top, top);
    host_make_directory("data");
    host_make_data();
    host_put_wal("data/pg_wal/000000040000000000000002", 2 * HOST_SEGMENT_BYTES);
    host_put("source", "#!/bin/sh\ncase $* in *listen_addresses*) echo '5432|*' ;; *) echo 1000000 ;; esac\n");
    source = fake_source_start(top);
}

void cases_end(void)
{
    fake_source_end(source);
}
