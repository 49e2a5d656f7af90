/*
 * test_places.c - a candidate lies where the host's layout allows it, SWITCH ends alike wherever it is killed, and
 * DISCARD and FINISH remove only what is theirs. PostgreSQL's programs are scripts here; each task runs in a process of
 * its own, which is not root. EACH_POINT=1 kills at each rename, and takes a minute.
 */
#include "unit.h"

#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "pg/files/clone_paths.h"
#include "pg/node_config.h"
#include "worker/places.h"

#define NOBODY 65534
#define KILLED 99
#define SOME_POINTS 19 /* odd: some kills come before a rename, and some after one */
#define SEGMENT "000000010000000000000001"
#define SCRIPT_SIZE 8192

static char top[PATH_SIZE];
static int kill_in; /* the process ends before or after a rename, when this has run down; 0: never */

int rename(const char *old, const char *new)
{
    if (kill_in > 0 && --kill_in == 0)
        _exit(KILLED);
    int result = renameat(AT_FDCWD, old, AT_FDCWD, new);
    if (kill_in > 0 && --kill_in == 0)
        _exit(KILLED);
    return result;
}

/* Container engines mount /dev/shm with noexec. */
static bool memory_runs_scripts(void)
{
    struct statvfs system;

    return access("/dev/shm", W_OK) == 0 && statvfs("/dev/shm", &system) == 0 && !(system.f_flag & ST_NOEXEC);
}

static int await(pid_t pid)
{
    int status = 0;

    return waitpid(pid, &status, 0) == pid && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static pid_t fork_as_user(void)
{
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0 && (chdir(top) < 0 || (geteuid() == 0 && (setgroups(0, NULL) || setgid(NOBODY) || setuid(NOBODY)))))
        _exit(1);
    return pid;
}

/* In the host's directory. */
static bool sh(const char *script)
{
    pid_t pid = fork_as_user();

    if (pid == 0) {
        (void)execl("/bin/sh", "sh", "-ec",
                    path_of("put() { mkdir -p \"${1%%/*}\"; echo \"$2\" >>\"$1\"; }; eval \"$0\"").text, script,
                    (char *)NULL);
        _exit(1);
    }
    bool good = await(pid) == 0;
    if (!good)
        (void)fprintf(stderr, "failed: %s\n", script);
    return good;
}

/* --- tasks --- */

struct change_case {
    enum change_kind kind;
    unsigned major;
    unsigned number; /* of the change, its parcel, and its generation */
};

/* As MAKE or BUILD would. */
static int build(struct work *work, struct err *err)
{
    char script[SCRIPT_SIZE];
    struct places places;
    struct path space = { "" };

    int failed = places_open(work, work->order.made.major, &places, err);
    if (!failed)
        failed = places_clear(work, &places, err);
    if (!failed && (file_exists("ts") || file_exists("nested")))
        failed = places_tablespace(work, &places, 16400, path_of("%s/ts/one.raftmgr-next", top).text, &space, err);
    if (failed)
        return failed;
    (void)text_print(
        script, sizeof script,
        "D=%s W=%s T=%s M=%u N=new%u; put $D/PG_VERSION $M; put $D/global/pg_control $N; put $D/base/1 $N\n"
        "put $D/postgresql.conf 'port = 1'; put $D/pg_hba.conf theirs; put $D/server.key theirs\n"
        "put $D/raftmgr.id 'node 9'; mkdir -p $D/pg_tblspc ${W:-$D/pg_wal}/archive_status; put ${W:-$D/pg_wal}/" SEGMENT
        " $N\n"
        "[ -z \"$W\" ] || ln -s $W $D/pg_wal\n"
        "[ -z \"$T\" ] || { put $T/PG_${M}_1/1 $N; ln -s $T $D/pg_tblspc/16400; }",
        places.data.text, places.wal.text, space.text, places.major, work->order.generation);
    failed = sh(script) ? places_configure(work, &places, err) : -ERR_COMMAND;
    return failed ? failed : places_complete(work, &places, &work->order.made, err);
}

/* The exit status. The file "said" gets the error, or whether there was a candidate. */
static int run_killed(int (*task)(struct work *work, struct err *err), struct change_case change, int point)
{
    static struct work work;
    static struct settings_reader reader;
    struct err err = { 0 };
    pid_t pid = fork_as_user();

    if (pid != 0)
        return await(pid);
    const struct path conf = path_of("%s/raftmgr.conf", top);
    work.config_path = conf.text;
    work.order = (struct work_order){ .change = change.number,
                                      .wish.kind = change.kind,
                                      .made = { change.number, 0xabc, .major = change.major },
                                      .generation = change.number,
                                      .cluster_id = 7,
                                      .branch_count = 1,
                                      .branches[0].system_identifier = UINT64_C(0x3131313131313131),
                                      .directory.no = 0xd1 };
    int failed = freopen("/dev/null", "w", stdout) ? node_config_read(conf.text, &work.settings, &reader, &err) : -1;
    pg_config_take(&work.config, &work.settings);
    work.home = path_of("%s/change", work.settings.state_directory);
    kill_in = point;
    if (!failed)
        failed = task(&work, &err);
    kill_in = 0;
    FILE *said = fopen("said", "we");
    if (said && fprintf(said, "%s\n", failed ? err.text : work.result.has_candidate ? "candidate" : "none") > 0)
        (void)fclose(said);
    _exit(failed != 0);
}

static bool run(int (*task)(struct work *work, struct err *err), struct change_case change)
{
    return run_killed(task, change, 0) == 0 || !sh("cat said >&2") ? sh("! grep -q ' ' said") : false;
}

/* The settings as raftmgrd would have them, and what status says of raftmgr.conf. */
static int tell_paths(struct work *work, struct err *err)
{
    char advice[TEXT_SIZE];

    node_config_find_outdated(work->config_path, advice, sizeof advice);
    const struct path text = path_of("%s\n%s\n%s\n%s\n", work->config.data_directory, work->config.config_directory,
                                     work->config.bindir, advice);
    return file_replace("./paths", text.text, strlen(text.text), 0600, err);
}

/* --- hosts --- */

static const struct change_case upgrade = { CHANGE_UPGRADE, 18, 1 };
static const struct change_case restore = { CHANGE_RESTORE, 13, 1 };

static void host_remove(void)
{
    if (top[0])
        CU_ASSERT(sh("chmod -R u+w .; rm -r \"$PWD\""));
    top[0] = '\0';
}

/* The variables D, C, W and T name the data, the configuration, the WAL and a tablespace. */
static void host(const char *variables, const char *more)
{
    char script[SCRIPT_SIZE];

    host_remove();
    /* Memory is preferred, because a disk syncs for a minute. */
    (void)text_print(top, sizeof top, "%s/raftmgr-places-XXXXXX", memory_runs_scripts() ? "/dev/shm" : "/tmp");
    CU_ASSERT_FATAL(mkdtemp(top) && (geteuid() != 0 || chown(top, NOBODY, NOBODY) == 0));
    (void)text_print(
        script, sizeof script,
        "%s; P=$PWD; for m in 13 18; do for p in pg_ctl postgres; do put pg/$m/bin/$p \"#!/bin/sh\necho '(PostgreSQL) "
        "'$m\"\n"
        "done; done; chmod +x pg/*/bin/*; mkdir -p run state/change $D/pg_tblspc ${W:-$D/pg_wal}/archive_status\n"
        "put ./raftmgr.conf \"node_id=1\nnode_name=one\nconninfo='port=5555'\npeer_listen='127.0.0.1:1'\n"
        "secret_file='$P/secret'\ndata_directory='$P/$D'\npg_bindir='$P/pg/13/bin'\nstate_directory='$P/state'\n"
        "runtime_directory='$P/run'\n${C:+config_directory='$P/$C'}\"\n"
        "put $D/PG_VERSION 13; put $D/global/pg_control old; put $D/base/1 old; put $D/server.key own; put $D/log/1 "
        "line\n"
        "put $D/postgresql.auto.conf \"work_mem = '1MB'\"; put ${W:-$D/pg_wal}/" SEGMENT
        " old; put $D/raftmgr.id 'node "
        "1'\n"
        "put ${C:-$D}/postgresql.conf \"port = 5555\ndata_directory = '$P/$D'\ninclude_dir 'conf.d'\n"
        "stats_temp_directory = '/run/13'\ncluster_name = '13/main'\"\n"
        "put ${C:-$D}/pg_hba.conf own; put ${C:-$D}/conf.d/own.conf \"ssl_ca_file = '$P/$D/ca'\"; put $D/ca own\n"
        "put state/member 'system 1\nraft_id 5'; put state/archive old; put state/doubted/refused own\n"
        "[ -z \"$W\" ] || ln -s $P/$W $D/pg_wal\n"
        "[ -z \"$T\" ] || { put $T/PG_13_1/1 old; put $T/PG_11_1/1 foreign; ln -s $P/$T $D/pg_tblspc/16400; }; %s",
        variables, more);
    CU_ASSERT_FATAL(sh(script));
}

#define DEBIAN "D=lib/13/main C=etc/13/main W=wal/13 T=ts/one"
#define DEBIAN_MORE "put $C/start.conf auto"
#define PLAIN "D=srv/data W=srv/wal T=ts/one"
#define FIXED "chmod 555 srv ts"
#define LIST "find . ! -name said ! -name 'lock' ! -name log ! -path './run/*' | sort"

#define IS_NEW                                                                                                         \
    "D=$(sed -n 1p paths); C=$(sed -n 2p paths); C=${C:-$D}; cd $D\n"                                                  \
    "[ \"$(cat base/1 global/pg_control pg_wal/" SEGMENT                                                               \
    " pg_tblspc/16400/PG_$(cat PG_VERSION)_1/1 | sort -u)\" = $N ]\n"                                                  \
    "[ \"$(cat server.key ca $C/pg_hba.conf | sort -u)\" = own ]; [ -e standby.signal ]; grep -qx 'directory d1' "     \
    "raftmgr.id\n"                                                                                                     \
    "grep -q \"^data_directory = '$D'\" $C/postgresql.conf; grep -q \"'$D/ca'\" $C/conf.d/own.conf; cd $OLDPWD\n"      \
    "[ $(readlink $D/pg_tblspc/16400) = $PWD/ts/one ]; [ -e ts/one/PG_11_1/1 ]; grep -qx 'system abc' state/member\n"  \
    "grep -qx 'raft_id 5' state/member; [ ! -e state/archive ]; [ ! -e state/change/places ]\n"                        \
    "[ -z \"$(find . -name '*next' -o -name '*scratch')\" ]\n"
#define HAS_OLD "[ $(grep -rlx old . --include=1 --include=" SEGMENT " | wc -l) = 3 ]\n"
#define HAS_NO_OLD "[ -z \"$(grep -rlx old . ; find . -name '*before*' -o -name raftmgr.old)\" ]\n"

static bool is(struct change_case change, const char *script)
{
    return run(tell_paths, change) && sh(script);
}

/* --- tests --- */

static void upgrade_takes_the_major(void)
{
    host(DEBIAN, DEBIAN_MORE "; put $D.old-7/PG_VERSION 13");
    CU_ASSERT(run(build, upgrade));
    CU_ASSERT(sh("[ ! -e etc/18 ]; echo '# later' >>etc/13/main/pg_ident.conf"));
    CU_ASSERT(run(generation_switch, upgrade) && sh("grep -qx candidate said"));
    CU_ASSERT(is(upgrade,
                 "N=new1;" IS_NEW HAS_OLD "[ $D = $PWD/lib/18/main ]; [ $C = $PWD/etc/18/main ]\n"
                 "[ $(readlink $D/pg_wal) = $PWD/wal/18 ]; [ $(sed -n 3p paths) = $PWD/pg/18/bin ]\n"
                 "grep -q '^#stats_temp' $C/postgresql.conf; grep -q \"^cluster_name = '18/main'\" $C/postgresql.conf\n"
                 "grep -qx manual $C/start.conf; grep -q later $C/pg_ident.conf; [ ! -e $D/postgresql.conf ]\n"
                 "[ ! -e lib/13/main/global/pg_control ]; [ -e $D/log/1 ]; [ ! -e ts/one/PG_13_1 ]"));
    CU_ASSERT(run(generation_switch, upgrade) && sh("grep -qx candidate said"));
    CU_ASSERT(run(generation_finish, upgrade));
    CU_ASSERT(is(upgrade, "N=new1;" IS_NEW HAS_NO_OLD "[ ! -e lib/13 ]; [ ! -e etc/13 ]; [ ! -e wal/13 ]"));
    CU_ASSERT(sh("[ -e lib/18/main.old-7/PG_VERSION ]"));
}

static void switch_goes_on(const char *variables, const char *more, struct change_case change)
{
    int point = getenv("EACH_POINT") ? 1 : SOME_POINTS;

    for (bool killed = true; killed; point += getenv("EACH_POINT") ? 1 : SOME_POINTS) {
        host(variables, more);
        CU_ASSERT_FATAL(run(build, change));
        killed = run_killed(generation_switch, change, point) == KILLED;
        CU_ASSERT(run(generation_switch, change) && sh("grep -qx candidate said"));
        CU_ASSERT(is(change, "N=new1;" IS_NEW HAS_OLD));
        CU_ASSERT(run(generation_finish, change) && sh("N=new1;" IS_NEW HAS_NO_OLD));
    }
    CU_ASSERT(point > 20);
}

static void killed_upgrade(void)
{
    switch_goes_on(DEBIAN, DEBIAN_MORE, upgrade);
}

static void killed_restore(void)
{
    switch_goes_on(PLAIN, "", restore);
}

/* Other data takes the candidate's place before the log has learned of the switch, as by a late mount. */
static void repeated_switch_adopts_no_other_data(void)
{
    host(PLAIN, "echo 'directory c0' >>$D/raftmgr.id; cp -a $D mounted");
    CU_ASSERT(run(build, restore) && run(generation_switch, restore));
    CU_ASSERT(sh("mv srv/data covered; mv mounted srv/data"));
    CU_ASSERT(run(generation_switch, restore) && sh("grep -qx none said; grep -qx 'directory c0' srv/data/raftmgr.id"));
    CU_ASSERT(sh("rm srv/data/raftmgr.id") && run(generation_switch, restore) && sh("grep -qx none said"));
    CU_ASSERT(sh("mv srv/data mounted; mv covered srv/data"));
    CU_ASSERT(run(generation_switch, restore) && sh("grep -qx candidate said"));
}

static void killed_in_fixed_directories(void)
{
    switch_goes_on(PLAIN, FIXED, restore);
}

/* pg_rewind would delete it there. */
static void old_data_stays_out_of_tablespaces(void)
{
    host("D=srv/data W=ts/wal T=ts/one", "chmod 555 ts");
    CU_ASSERT(run(build, restore) && run_killed(generation_switch, restore, SOME_POINTS) == KILLED);
    CU_ASSERT(run(generation_switch, restore) &&
              is(restore, "N=new1;" IS_NEW HAS_OLD "[ -z \"$(find ts -name '*.old')\" ]"));
    CU_ASSERT(run(generation_finish, restore) && sh("N=new1;" IS_NEW HAS_NO_OLD "[ $(ls srv) = data ]"));
    for (int i = 0; i < 2; i++) {
        host(PLAIN, FIXED);
        CU_ASSERT(run(build, i ? upgrade : restore) && run(generation_switch, i ? upgrade : restore));
        CU_ASSERT_EQUAL(clone_paths_has_old(path_of("%s/srv/data", top).text), !i);
        CU_ASSERT_EQUAL(clone_paths_has_old_outside(path_of("%s/srv/data", top).text), !i);
    }
}

static void belongings_move_along(void)
{
    host(PLAIN, "put $D/notes/1.txt mine; put $D/kept/new mine; put $D/both/1.txt mine; put $D/pg_other/2 mine\n"
                "put $D/postgresql.auto.conf \"archive_command = 'cp %p kept/%f'\"");
    CU_ASSERT(run(build, restore) && sh("cd srv/*data*next; put kept/older backup; put both/1.txt backup"));
    CU_ASSERT(run(generation_switch, restore) && run(generation_finish, restore));
    CU_ASSERT(sh(
        "cd srv/data; [ \"$(cat notes/* kept/* pg_other/* both/* log/1 | xargs)\" = 'mine mine mine backup line' ]"));
    CU_ASSERT(
        sh("[ $(find srv/*before* -type f) = srv/data.before-1/both/1.txt ]; [ -e state/change/doubted-1/refused ]"));
}

static void links_stay(void)
{
    host("D=lib/13/main C=etc/13/main T=ts/one", "mv $D disk; ln -s $P/disk $D");
    CU_ASSERT(run(build, upgrade) && run(generation_switch, upgrade));
    CU_ASSERT(is(upgrade, "N=new1;" IS_NEW HAS_OLD "[ $D = $PWD/lib/13/main ]; [ -L $D ]; [ $C = $PWD/etc/18/main ]\n"
                          "tail -n 1 etc/13/main/postgresql.conf | grep -q \"data_directory = '$PWD/disk.before-1'\""));
}

static void tablespace_in_the_data(void)
{
    for (int i = 0; i < 2; i++) {
        const struct change_case change = i == 0 ? upgrade : restore;
        host("D=srv/13 T=srv/13/in/ts", ": >nested");
        CU_ASSERT(run(build, change) && run_killed(generation_switch, change, SOME_POINTS) == KILLED);
        CU_ASSERT(run(generation_switch, change) &&
                  is(change, HAS_OLD "grep -qx old srv/13*/pg_tblspc/16400/PG_13_1/1"));
        CU_ASSERT(run(generation_finish, change));
        CU_ASSERT(is(change, HAS_NO_OLD "D=$(sed -n 1p paths); [ $(readlink $D/pg_tblspc/16400) = $D/in/ts ]\n"
                                        "grep -qx new1 $D/in/ts/*/1; [ $(ls srv | wc -l) = 1 ]"));
    }
}

static void wal_on_a_mount_point(void)
{
    host("D=srv/13 T=ts/one", "mv $D/pg_wal disk; mkdir $D/pg_wal");
    const struct path wal = path_of("%s/srv/13/pg_wal", top);
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount(path_of("%s/disk", top).text, wal.text, NULL, MS_BIND, NULL) < 0)
            _exit(KILLED);
        _exit(!(run(build, upgrade) && run(generation_switch, upgrade) &&
                is(upgrade, "N=new1;" IS_NEW
                            "[ $D = $PWD/srv/13 ]; grep -qx old $D/raftmgr.old/*upgraded-1/pg_wal/" SEGMENT "") &&
                run(generation_finish, upgrade) && sh("N=new1;" IS_NEW HAS_NO_OLD "grep -qx new1 disk/" SEGMENT "")));
    }
    int status = await(pid);
    if (status == KILLED)
        unit_skip("mounting needs root with CAP_SYS_ADMIN");
    else
        CU_ASSERT_EQUAL(status, 0);
}

static void later_generation(void)
{
    const struct change_case back = { CHANGE_RESTORE, 13, 2 };
    const struct change_case again = { CHANGE_UPGRADE, 18, 3 };

    host(DEBIAN, DEBIAN_MORE);
    CU_ASSERT(run(build, upgrade) && run_killed(generation_switch, upgrade, 14) == KILLED);
    CU_ASSERT(run(build, back) && run(generation_switch, back));
    CU_ASSERT(is(back, "N=new2;" IS_NEW HAS_OLD "[ $D = $PWD/lib/13/main ]; [ $C = $PWD/etc/13/main ]"));
    CU_ASSERT(run(build, again) && run(generation_switch, again));
    CU_ASSERT(is(again, "N=new3;" IS_NEW HAS_OLD "[ $(grep -rlx 'new[12]' . --include=" SEGMENT " | wc -l) = 2 ]"));
    CU_ASSERT(run(generation_finish, again));
    CU_ASSERT(is(again, "N=new3;" IS_NEW HAS_NO_OLD "[ -z \"$(grep -rlx 'new[12]' .)\" ]"));
}

static void discard_leaves_nothing(void)
{
    static const char *const hosts[][2] = { { DEBIAN, DEBIAN_MORE }, { PLAIN, "" }, { PLAIN, FIXED } };

    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        host(hosts[i][0], hosts[i][1]);
        CU_ASSERT(sh(": >before; " LIST " >before"));
        CU_ASSERT(run(build, i == 0 ? upgrade : restore) && run(generation_discard, upgrade));
        CU_ASSERT(sh(LIST " | diff before - >&2"));
    }
}

static void without_candidate(void)
{
    for (int point = getenv("EACH_POINT") ? 0 : SOME_POINTS; point < (getenv("EACH_POINT") ? 70 : SOME_POINTS + 1);
         point++) {
        host("D=srv/13 W=srv/wal T=ts/one", "");
        (void)run_killed(generation_switch, upgrade, point);
        CU_ASSERT(run(generation_switch, upgrade) && sh("grep -qx none said"));
        CU_ASSERT(is(upgrade, HAS_OLD "[ $(sed -n 1p paths) = $PWD/srv/18 ]; [ ! -e srv/18 ]; [ ! -e srv/wal ]\n"
                                      "grep -q '^clone 1' state/unfinished; grep -qx own state/kept-1/own/server.key\n"
                                      "grep -q \"'$PWD/srv/18'\" state/kept-1/postgresql.conf\n"
                                      "grep -qx \"0 $PWD/srv/wal\" state/links; [ -e srv/13/global/pg_control ]"));
    }
}

static void foreign_data_stays(void)
{
    host(PLAIN, "echo 11111111 >$D/global/pg_control");
    CU_ASSERT(run(generation_switch, restore) && run(generation_finish, restore));
    CU_ASSERT(sh("[ -z \"$(grep -rlx old .)\" ]; grep -qx line srv/data.*before*/log/1"));
    host(PLAIN, "echo 22222222 >$D/global/pg_control");
    CU_ASSERT(run(generation_switch, restore) && run(generation_finish, restore));
    CU_ASSERT(sh("grep -qx old srv/data.*before*/base/1; grep -qx old srv/data.*before*/pg_wal/" SEGMENT ""));
}

static void data_is_gone(void)
{
    host(PLAIN, "rm -r $D $W ts/one/PG_13_1; put state/links \"0 $P/$W\"");
    CU_ASSERT(run(build, restore) && run(generation_switch, restore));
    CU_ASSERT(sh("grep -qx new1 srv/data/pg_tblspc/16400/PG_13_1/1; grep -qx new1 srv/wal/" SEGMENT "\n"
                 "grep -qx theirs srv/data/pg_hba.conf; grep -q \"^port = '5555'\" srv/data/postgresql.conf"));
}

static void refuses(void)
{
    static const char *const cases[][2] = {
        { "put lib/18/main/PG_VERSION 18", "lib/18/main' is needed" },
        { "put etc/18/main/postgresql.conf theirs", "etc/18/main' is needed" },
        { "put ts/one/PG_18_1/1 foreign", "PG_18_1' is needed for a tablespace" },
        { "for n in $(seq 125); do ln -s $P/many/$n $D/pg_tblspc/$n; done; mkdir -p $(seq -f many/%g 125)",
          "more than 125 tablespaces" },
        { "rm -r pg/18", "name their directory by --bindir" },

        { "put ./far.conf \"hba_file = '$P/$C/hba'\"; put $C/postgresql.conf \"include '$P/far.conf'\"",
          "hba_file in .*far.conf' has to change" },
        { "put pg/18/bin/postgres 'echo unrecognized configuration parameter \\\"work_mem\\\"; exit 1'",
          "18 refuses work_mem: .*postgresql.auto.conf" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        host(DEBIAN, cases[i][0]);
        CU_ASSERT(sh(": >before; " LIST " >before"));
        CU_ASSERT(run_killed(build, upgrade, 0) == 1 && sh(path_of("grep -q \"%s\" said", cases[i][1]).text));
        CU_ASSERT(run(generation_discard, upgrade) && sh(LIST " | diff before - >&2"));
    }
}

static void asks_for_the_edit(void)
{
    host(DEBIAN, "chmod 444 raftmgr.conf");
    CU_ASSERT(run(build, upgrade) && run(generation_switch, upgrade));
    CU_ASSERT(is(upgrade, "grep -q \"former paths: set data_directory = '$PWD/lib/18/main'\" paths\n"
                          "sed -i 's,/13/main,/18/main,; s,/13/bin,/other/bin,' raftmgr.conf"));
    CU_ASSERT(is(upgrade, "[ $(sed -n 3p paths) = $PWD/pg/other/bin ]; ! grep -q former paths"));
    host(DEBIAN, "printf '\\n# kept' >>raftmgr.conf; cp raftmgr.conf before");
    CU_ASSERT(run(build, upgrade) && run(generation_switch, upgrade));
    CU_ASSERT(is(upgrade, "echo >>before; sed 's,=\\(.*\\)/13/, = \\1/18/,' before | diff - raftmgr.conf >&2\n"
                          "cp before raftmgr.conf; ! grep -q former paths"));
    CU_ASSERT(is(upgrade, "[ $(sed -n 1p paths) = $PWD/lib/18/main ]"));
    host_remove();
}

static const struct unit_test tests[] = {
    { "an upgrade moves each place to the next version's name", upgrade_takes_the_major },
    { "a switch of an upgrade goes on after a kill", killed_upgrade },
    { "a switch of a restore goes on after a kill, and keeps the paths", killed_restore },
    { "a repeated switch adopts no other data", repeated_switch_adopts_no_other_data },
    { "so does one in directories that cannot be renamed", killed_in_fixed_directories },
    { "old data lies in a tablespace as the last resort, and a restore's then keeps rewinds off",
      old_data_stays_out_of_tablespaces },
    { "logs, an archive and other files in the data directory outlive FINISH", belongings_move_along },
    { "a data directory that is a link stays where it is", links_stay },
    { "a tablespace in the data directory goes along with it", tablespace_in_the_data },
    { "a pg_wal that is a mount point stays one", wal_on_a_mount_point },
    { "a later change completes a switch, and old data stays over several", later_generation },
    { "DISCARD leaves the host as it was", discard_leaves_nothing },
    { "a node without a candidate keeps its own files for the clone", without_candidate },
    { "FINISH does not remove data that was never the cluster's", foreign_data_stays },
    { "a node without data gets the backup's configuration, with its own port", data_is_gone },
    { "what a switch could not do is refused before", refuses },
    { "raftmgr.conf gets the new paths, or they count until it names others", asks_for_the_edit },
};

const struct unit_suite suite_places = UNIT_SUITE("places", tests);
