/* notes.c - what the operator should know about the candidate before committing it. */
#include "base/clock.h"
#include "base/fixed_words.h"
#include "base/moment.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/actions/own_slots.h"
#include "pg/connections/programs.h"
#include "pg/files/control.h"
#include "worker/restore/recovery.h"

#define DATABASES_MAX 5
#define ARCHIVER_US (3 * SECOND_US)
/* The locks of a transaction that was open at the target belong to the startup process. */
#define LOCKS "FROM pg_locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'"
#define LOCKED_DATABASES_SQL "SELECT datname FROM pg_database WHERE oid IN (SELECT database " LOCKS ")"
#define LOCKED_TABLES_SQL                                                                                              \
    "SELECT oid::regclass::text FROM pg_class WHERE relkind IN ('r', 'p', 'm') AND oid IN (SELECT relation " LOCKS     \
    " AND database = (SELECT oid FROM pg_database WHERE datname = current_database())) ORDER BY 1"
#define SLOTS_SQL(kind)                                                                                                \
    "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary AND slot_type = '" kind "'"                        \
    " AND slot_name !~ '^raftmgr_' AND NOT " OWN_SLOTS_OF_A_NODE " ORDER BY 1"

static void notes_name_locks(struct restore *restore, PGconn *session)
{
    AUTO_ROWS databases = PQexec(session, LOCKED_DATABASES_SQL);
    char tables[TEXT_SIZE];
    char further[TEXT_SIZE / 2] = "";

    for (int i = 0; i < PQntuples(databases) && i < DATABASES_MAX; i++) {
        AUTO_CONNECTION other = session_of_candidate(restore, PQgetvalue(databases, i, 0), NULL);
        if (session_list(other, LOCKED_TABLES_SQL, tables)[0])
            work_note(
                restore->work,
                "Locked at the target in database %s: %s. --look cannot read them. After --commit they are intact.",
                PQgetvalue(databases, i, 0), tables);
    }
    for (int i = DATABASES_MAX; i < PQntuples(databases); i++)
        text_list_add(further, sizeof further, "%s", PQgetvalue(databases, i, 0));
    if (further[0])
        work_note(restore->work, "These databases have locked tables too: %s.", further);
}

static void notes_name_readers(struct work *work)
{
    AUTO_CONNECTION primary = work->order.primary[0] ? session_of_role(work, work->order.primary, NULL) : NULL;
    char names[TEXT_SIZE];

    if (session_list(primary, SLOTS_SQL("logical"), names)[0])
        work_note(
            work,
            "These logical slots will be gone, and their subscribers are ahead: %s. Create the subscriptions again.",
            names);
    if (session_list(primary, SLOTS_SQL("physical"), names)[0])
        work_note(work, "The clients of these physical slots will be ahead: %s. Status then reports the remedy.",
                  names);
}

/* The new primary will have the rules of this node, and the roles of the copy. */
static void notes_check_superuser(struct work *work, PGconn *candidate)
{
    AUTO_CONNECTION own = session_of_role(work, work->config.conninfo, NULL);
    AUTO_CONNECTION superuser = session_of_superuser(work, NULL, NULL);
    const char *name = superuser ? PQuser(superuser) : "";
    AUTO_ROWS rows = client_query(candidate, "SELECT FROM pg_roles WHERE rolname = $1 AND rolsuper AND rolcanlogin", 1,
                                  &name, "", NULL);

    if ((own || superuser) && PQntuples(rows) == 0)
        work_note(work,
                  "No superuser of the copy can log in at this node's socket. If raftmgr's role had another password "
                  "at the target, the standbys cannot connect until you run \"rmctl role password\".");
}

/* An archiver goes in order. The old primary archives its backlog when it stops, if it runs and its archive works. */
static void notes_check_archive(const struct restore *restore)
{
    const struct copy *copy = &restore->copy;
    struct lsn end = { copy->base.lsn.at - copy->base.lsn.at % copy->segment_bytes };

    if (end.at <= copy->backup.begin.lsn.at)
        return;
    const struct wal_name name = branches_name_segment(restore, (struct lsn){ end.at - 1 });
    if (!supply_is_archived(restore, name.text, ARCHIVER_US))
        work_note(restore->work,
                  "No archive that this node can read has segment %s, which the copy has used. Take a "
                  "new base backup after --commit.",
                  name.text);
}

/* A copy has the control file of its backup, which may be older than the run of pg_checksums. */
static void notes_check_checksums(struct restore *restore)
{
    struct work *work = restore->work;
    struct control control;
    char setting[TEXT_SIZE];

    if (control_read(restore->places.data.text, &control, NULL) < 0 || !control_lacks_checksums(&control))
        return;
    AUTO_CONNECTION primary = work->order.primary[0] ? session_of_role(work, work->order.primary, NULL) : NULL;
    if (strcmp(session_ask(primary, "SHOW data_checksums", setting), "on") != 0 &&
        (control_read(work->config.data_directory, &control, NULL) < 0 || !control.has_checksums))
        return;
    work_note(work,
              CHANGE_WARNING "The cluster has data checksums, but this backup is from before they were enabled. %s",
              work->order.wish.drill ? "A restore from it would turn them off, so take a new full backup."
                                     : "--commit turns them off on all nodes. Enable them again afterwards.");
}

/* It goes before all others, where the cluster looks for it. */
static void notes_put_shortfall(struct restore *restore)
{
    struct work_result *result = &restore->work->result;
    char others[sizeof result->notes];

    (void)text_copy(others, sizeof others, result->notes);
    (void)text_print(result->notes, sizeof result->notes, CHANGE_INCOMPLETE "%s\n%s", restore->shortfall, others);
}

void notes_write(struct restore *restore)
{
    struct work *work = restore->work;
    const struct copy *copy = &restore->copy;
    AUTO_CONNECTION session = work->order.wish.drill ? NULL : session_of_candidate(restore, NULL, NULL);
    struct err err = { 0 };
    char text[TEXT_SIZE];

    if (restore->shortfall[0])
        notes_put_shortfall(restore);
    work_note(work, "The copy comes from %s%s, and was recovered to " LSN_FORMAT " on timeline %" PRIu32 ".",
              copy->source, copy->backup.name, LSN_PARTS(copy->base.lsn), copy->base.timeline.no);
    if (work->result.last_commit_us)
        work_note(work, "Its last commit was at %s.", clock_wall_text(work->result.last_commit_us).text);
    if (work->order.wish.drill && copy->backup.ended_us != 0)
        work_note(work, CHANGE_BACKUP_ENDED "%s.", moment_text(copy->backup.ended_us).text);
    if (!copy->verified)
        work_note(work, "The backup has no manifest, so its files are not verified.");
    notes_check_checksums(restore);
    if (!session)
        return;
    if (inspect_databases(restore, &err) < 0)
        work_note(work, CHANGE_WARNING "%s", err.text);
    inspect_prepared(restore, session);
    notes_name_locks(restore, session);
    notes_name_readers(work);
    if (session_list(session, "SELECT subname FROM pg_subscription ORDER BY 1", text)[0])
        work_note(work, "These subscriptions will not get again what they have received since the target: %s.", text);
    if (screen_settle(restore, false))
        work_note(work, "A tablespace was created just before the target. Take a new base backup after --commit: "
                        "other tools cannot restore an earlier one to a later time.");
    notes_check_superuser(work, session);
    notes_check_archive(restore);
    unsigned major = programs_major(work->config.data_directory);
    if (major != 0 && major != restore->places.major)
        work_note(work,
                  "The copy is of PostgreSQL %u, and all nodes will run that. pgBackRest then needs \"stanza-upgrade\" "
                  "and a new backup.",
                  restore->places.major);
}
