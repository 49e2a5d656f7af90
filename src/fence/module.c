/*
 * module.c - the fence: a module in the server that keeps a primary without a lease from answering its clients.
 *
 * The guard can only kill, and comes too late after a thaw. Here each process looks at the lease itself (lease.c),
 * before it sends (output.c) and before it commits (commit.c). confirm.c keeps a commit hidden until the standbys have
 * it, and standby.c checks who they are. port.c and archiver.c make the server look stopped to other programs.
 * subscriber.c tells a publisher only of rows that the standbys have, and sequence.c does so for a sequence's values.
 * slots.c makes logical slots survive a failover, and copies.c keeps their copies from stopping a standby.
 * errors.c counts the errors that clients get through the server's fault, which blame.c tells from their own.
 * background.c and logins.c find what keeps failing, and crash.c says why the server ends.
 * buffers.c lists the pages in shared buffers.
 *
 * raftmgrd names the module on the command line of the server, and no file does. So a copy of the data directory, a
 * start by hand and single-user mode know nothing of it. Only "pg_ctl restart" repeats that command line.
 * Nothing here may keep raftmgrd from starting a server.
 */
#include "fence/parts.h"
#include "fence/remedies.h"

#include <common/controldata_utils.h>
#include <fmgr.h>
#include <miscadmin.h>
#include <utils/guc.h>

#include <sys/mman.h>

#include "fence/protocol.h"

#define LIBRARIES "shared_preload_libraries"
#define START_FILE "/raftmgr.start.conf"

PG_MODULE_MAGIC;

#if PG_VERSION_NUM < 160000
void _PG_init(void);
#endif

struct fence_shared *fence_shared;

static char *state_setting;
static char *output_setting;
static char *client_xid_setting;
static bool dismisses_setting = true;
static int revision_setting = FENCE_REVISION;
static char *written_setting;

/*
 * raftmgrd has added this library to the operator's list, in double quotes. If the list in effect differed from that of
 * the files, each reload would log an error and ask for a restart. Returns whether raftmgrd had added it.
 *
 * "pg_ctl restart" repeats raftmgrd's command line through a shell, which removes the quotes.
 */
static bool restore_libraries(void)
{
    char *list = pstrdup(shared_preload_libraries_string);
    size_t length = strlen(list);
    char *own = NULL;

    if (length >= 2 && list[length - 1] == '"') {
        list[length - 1] = '\0';
        own = strrchr(list, '"');
    } else if (strstr(ConfigFileName, START_FILE)) {
        char *comma = strrchr(list, ',');
        own = comma ? comma + 1 : list;
    }
    if (!own || !strstr(own, "/" FENCE_LIBRARY))
        return false;
    *(own > list ? own - 1 : own) = '\0';
    SetConfigOption(LIBRARIES, list, PGC_POSTMASTER, PGC_S_ARGV);
    return true;
}

static const char *show_state(void)
{
    static char text[sizeof FENCE_ON + 16];

    if (!fence_shared || !fence_shared->in_force)
        return "off";
    (void)snprintf(text, sizeof text, FENCE_ON "%d", MyProcPid);
    return text;
}

static const char *show_output(void)
{
    const char *closure = fence_output_closure();

    return closure ? closure : FENCE_OPEN;
}

static const char *show_client_xid(void)
{
    static char text[16];

    (void)snprintf(text, sizeof text, "%u", fence_shared->client_xid);
    return text;
}

/* `rmctl detach` empties raftmgr's settings file. The postmaster speaks for sessions that are too busy to reload. */
static void assign_written(const char *value, void *extra)
{
    (void)extra;
    if (fence_shared && !IsUnderPostmaster && !value[0])
        fence_shared->in_force = false;
    if (fence_shared)
        fence_archiver_await_lease();
}

static bool open_fence(const char *runtime_directory)
{
    void *shared = mmap(NULL, sizeof *fence_shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (shared == MAP_FAILED)
        return false;
    fence_shared = shared;
    fence_shared->in_force = written_setting[0] && fence_lease_begin(runtime_directory);
    return fence_shared->in_force;
}

/*
 * Refuses the second half of "pg_ctl restart" on a primary. standby.signal would make the server a standby, which
 * deletes the contents of its unlogged tables, and pg_ctl would report success.
 */
static void refuse_primary_by_hand(void)
{
    bool intact = false;
    const DBState state = get_controlfile(DataDir, &intact)->state;

    if (intact && state != DB_SHUTDOWNED_IN_RECOVERY && state != DB_IN_ARCHIVE_RECOVERY)
        ereport(FATAL, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                        errmsg("only raftmgrd can start the primary of its cluster"),
                        errdetail("A running raftmgrd starts this server by itself."),
                        errhint("Check \"rmctl status\", and use \"rmctl restart\" for the next restart.")));
}

void _PG_init(void)
{
    /* The operator may name another copy of this library. */
    void **loaded = find_rendezvous_variable(FENCE_STATE_SETTING);

    if (!process_shared_preload_libraries_in_progress || !IsPostmasterEnvironment || *loaded)
        return;
    *loaded = &fence_shared;
    DefineCustomStringVariable(FENCE_STATE_SETTING, "Whether raftmgr's fence is active.", NULL, &state_setting, "off",
                               PGC_INTERNAL, GUC_DISALLOW_IN_FILE, NULL, NULL, show_state);
    DefineCustomStringVariable("raftmgr.written", "Number of the present version of raftmgr's settings file.", NULL,
                               &written_setting, "", PGC_SIGHUP, 0, NULL, assign_written, NULL);
    const bool added = restore_libraries();
    const char *runtime_directory = getenv(FENCE_DIRECTORY_VARIABLE);
    if (runtime_directory)
        fence_admission_begin();
    else if (added && written_setting[0])
        refuse_primary_by_hand();
    if (!runtime_directory || !open_fence(runtime_directory)) {
        ereport(LOG, (errmsg("raftmgr's fence is not active"),
                      errdetail("raftmgrd has not started this server, or its guard was not found.")));
        return;
    }
    DefineCustomStringVariable(FENCE_OUTPUT_SETTING, "Whether raftmgr's fence lets answers pass.", NULL,
                               &output_setting, FENCE_OPEN, PGC_INTERNAL, GUC_DISALLOW_IN_FILE, NULL, NULL,
                               show_output);
    DefineCustomBoolVariable(FENCE_DISMISSES_SETTING, "Whether raftmgr's fence can disconnect waiting clients.", NULL,
                             &dismisses_setting, true, PGC_INTERNAL, GUC_DISALLOW_IN_FILE, NULL, NULL, NULL);
    DefineCustomStringVariable(FENCE_CLIENT_XID_SETTING, "The last transaction that a client has committed.", NULL,
                               &client_xid_setting, "0", PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL,
                               NULL, show_client_xid);
    DefineCustomIntVariable(FENCE_REVISION_SETTING, FENCE_REVISION_MARK, NULL, &revision_setting, FENCE_REVISION,
                            FENCE_REVISION, FENCE_REVISION, PGC_INTERNAL, GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL, NULL,
                            NULL, NULL);
    fence_output_begin();
    fence_confirm_begin();
    fence_commit_begin();
    fence_sequence_begin();
    fence_slots_begin();
    fence_copies_begin();
    fence_standby_begin();
    fence_crash_begin(runtime_directory);
    fence_errors_begin();
    fence_buffers_begin();
    fence_port_begin(runtime_directory);
    ereport(LOG, (errmsg("raftmgr's fence is active")));
}
