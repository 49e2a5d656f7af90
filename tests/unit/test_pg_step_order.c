/*
 * test_pg_step_order.c - the order of the steps of each action.
 *
 * The order makes an interruption harmless, so a change of it must be visible. Each table is written down here a second
 * time. A step that moves needs a reason in docs/internals/proof.md. test_rejoin.c has the steps of the worker.
 */
#include "unit.h"

#include "pg/actions/procedures.h"

static const struct {
    enum act_kind kind;
    const char *names;
} orders[] = {
    { ACT_ADOPT, "finding the server\n"
                 "removing what a restore has left\n"
                 "writing the settings file\n"
                 "removing settings from postgresql.auto.conf\n"
                 "making standby.signal\n"
                 "loading the settings\n"
                 "confirming the settings\n" },
    { ACT_START_STANDBY, "waiting for dpkg\n"
                         "checking the data directory\n"
                         "removing WAL that the primary may not have\n"
                         "removing a torn record\n"
                         "extending truncated WAL segments\n"
                         "preparing WAL that was overwritten or reset\n"
                         "making standby.signal\n"
                         "removing the slot for conflict detection\n"
                         "marking the copies of logical slots\n"
                         "writing the settings file\n"
                         "reading the primary's parameters\n"
                         "looking for the fence module\n"
                         "starting the server\n"
                         "waiting for the server to sync its files\n"
                         "waiting for the server to accept connections\n"
                         "removing what a rewind has saved\n"
                         "confirming the settings\n" },
    { ACT_START_PRIMARY, "waiting for dpkg\n"
                         "checking the data directory\n"
                         "writing the settings file\n"
                         "removing standby.signal\n"
                         "looking for the fence module\n"
                         "starting the server\n"
                         "waiting for the server to accept connections\n"
                         "confirming the settings\n" },
    { ACT_STOP, "letting short sessions end\n"
                "ending idle sessions\n"
                "writing the last checkpoint\n"
                "shutting the server down\n"
                "ending the server at once\n"
                "killing what is left of the server\n"
                "reading the control file\n"
                "finding the end of the WAL on disk\n" },
    { ACT_KILL, "ending the server at once\n"
                "killing what is left of the server\n"
                "reading the control file\n"
                "finding the end of the WAL on disk\n" },
    { ACT_CONFIGURE, "removing settings from postgresql.auto.conf\n"
                     "writing the settings file\n"
                     "writing pg_hba.conf\n"
                     "loading the settings\n"
                     "confirming the settings\n"
                     "ending the sessions that hold up the replay\n" },
    { ACT_DETACH, "removing settings from postgresql.auto.conf\n"
                  "writing the settings file\n"
                  "writing pg_hba.conf\n"
                  "loading the settings\n"
                  "ending the WAL receiver\n"
                  "confirming the settings\n" },
    { ACT_PROMOTE, "checking the data directory\n"
                   "preparing WAL that was overwritten or reset\n"
                   "making standby.signal\n"
                   "writing the settings file\n"
                   "reading the primary's parameters\n"
                   "looking for the fence module\n"
                   "starting the server\n"
                   "waiting for the server to accept connections\n"
                   "checking synchronous_standby_names\n"
                   "finding the standby\n"
                   "asking the old primary for its last WAL\n"
                   "asking the archive for the timeline\n"
                   "adding the old primary's last WAL\n"
                   "waiting for replay to reach the elected position\n"
                   "examining the copies of logical slots\n"
                   "bridging skipped timelines\n"
                   "reserving the timeline\n"
                   "limiting recovery_end_command\n"
                   "removing spare WAL segments\n"
                   "passing over the WAL summarizer\n"
                   "waking the startup process\n"
                   "ordering the promotion\n"
                   "waiting for the end of recovery\n"
                   "checking the new timeline\n"
                   "noting the usable copies of logical slots\n" },
    { ACT_REWIND, "checking the data directory\n"
                  "noting the end of the crashed server's WAL\n"
                  "recovering the crashed server\n"
                  "shutting the recovered server down\n"
                  "asking for restore_command\n" },
    { ACT_SLOTS, "noting shared slots and archived WAL\n"
                 "raising wal_keep_size\n"
                 "connecting\n"
                 "releasing WAL\n"
                 "making the slots\n"
                 "keeping WAL for a rewind of this node\n"
                 "replacing the former slots of nodes that were admitted again\n"
                 "dropping the slots of removed nodes\n"
                 "waking the process that copies logical slots\n"
                 "ending a foreign walsender\n"
                 "setting max_slot_wal_keep_size\n"
                 "connecting for replication\n"
                 "placing slots\n"
                 "resetting wal_keep_size\n"
                 "beginning a checkpoint\n"
                 "connecting to advance logical slots\n"
                 "advancing logical slots to their copies\n"
                 "fetching WAL that is not archived\n"
                 "reporting a failure\n" },
    { ACT_CHECKPOINT, "letting a WAL summarizer that fails end\n"
                      "connecting\n"
                      "marking the election in the WAL\n"
                      "leaving a damaged WAL segment\n"
                      "running CHECKPOINT\n"
                      "waiting for the target to replay\n"
                      "letting the archiver end its file\n"
                      "repeating CHECKPOINT until it is short\n"
                      "waiting for the target to replay the rest\n" },
    { ACT_RECEIVE, "finding the end of the WAL on disk\n"
                   "choosing where to begin\n"
                   "releasing the rows that its slot holds\n"
                   "receiving WAL\n" },
};

static void the_steps_come_in_this_order(void)
{
    for (size_t i = 0; i < ARRAY_LEN(orders); i++) {
        const struct procedure *procedure = procedure_of(orders[i].kind);
        char names[4096] = "";
        size_t used = 0;
        for (size_t step = 0; step < procedure->step_count; step++)
            used += (size_t)snprintf(names + used, sizeof names - used, "%s\n", procedure->steps[step].name);
        CU_ASSERT_STRING_EQUAL(names, orders[i].names);
    }
}

static const struct unit_test tests[] = {
    { "the steps of each action come in this order", the_steps_come_in_this_order },
};

const struct unit_suite suite_pg_step_order = UNIT_SUITE("pg_step_order", tests);
