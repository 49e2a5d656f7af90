/*
 * standby.c - only a member's present server can confirm commits.
 *
 * PostgreSQL counts each connection that has the application_name of a synchronous standby. A member's proof is its
 * replication slot: only one connection can hold it, and a readmitted node gets another one (R7). A connection without
 * it is ended before it counts: when its stream begins, and at the reload that makes its name synchronous.
 */
#include "fence/parts.h"

#include <access/xlog.h>
#include <libpq/libpq-be.h>
#include <miscadmin.h>
#include <replication/slot.h>
#include <utils/guc.h>
#include <utils/varlena.h>

#include "fence/protocol.h"

#define STREAM_BEGINS 'W'
#define READY_FOR_QUERY 'Z'
#define SHOWN_FOR_US 5000000

static char *slots_setting;
static char *refused_setting;
static bool streams;

static void refuse(const char *slot)
{
    fence_shared->refused_pid = MyProcPid;
    (void)snprintf(fence_shared->refused_address, FENCE_ADDRESS_SIZE, "%s", MyProcPort->remote_host);
    (void)snprintf(fence_shared->refused_name, NAMEDATALEN, "%s", application_name);
    fence_shared->refused_at_us = fence_now_us();
    streams = false;
    ereport(FATAL,
            (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
             errmsg("application_name \"%s\" belongs to a synchronous standby of this cluster", application_name),
             errdetail("This connection would confirm commits in its place. The standby uses slot \"%s\".", slot),
             errhint("Use another application_name.")));
}

/* slots: a name, its slot, the next name, and so on. */
static void check_slot(const char *slots)
{
    List *words = NIL;

    if (!fence_shared->in_force || RecoveryInProgress())
        return;
    char *text = pstrdup(slots);
    int count = SplitGUCList(text, ',', &words) ? list_length(words) : 0;
    for (int i = 0; i + 1 < count; i += 2) {
        const char *slot = list_nth(words, i + 1);
        if (pg_strcasecmp(list_nth(words, i), application_name) == 0 &&
            (!MyReplicationSlot || strcmp(NameStr(MyReplicationSlot->data.name), slot) != 0))
            refuse(slot);
    }
    list_free(words);
    pfree(text);
}

void fence_standby_note_message(char type)
{
    if (type == STREAM_BEGINS) {
        check_slot(slots_setting);
        streams = true;
    } else if (type == READY_FOR_QUERY) {
        streams = false;
    }
}

/* The walsender takes its new priority after this. */
static void assign_slots(const char *value, void *extra)
{
    (void)extra;
    if (streams)
        check_slot(value);
}

static const char *show_refused(void)
{
    static char text[16 + FENCE_ADDRESS_SIZE + NAMEDATALEN];
    int64 at_us = fence_shared->refused_at_us;

    if (at_us == 0 || fence_now_us() - at_us > SHOWN_FOR_US)
        return "";
    (void)snprintf(text, sizeof text, "%d %.*s %.*s", fence_shared->refused_pid, FENCE_ADDRESS_SIZE - 1,
                   fence_shared->refused_address, NAMEDATALEN - 1, fence_shared->refused_name);
    return text;
}

void fence_standby_begin(void)
{
    DefineCustomStringVariable(FENCE_SLOTS_SETTING, "Name and replication slot of each synchronous standby.", NULL,
                               &slots_setting, "", PGC_SIGHUP, 0, NULL, assign_slots, NULL);
    DefineCustomStringVariable(FENCE_REFUSED_SETTING, "A connection with a standby's name that was just refused.", NULL,
                               &refused_setting, "", PGC_INTERNAL, GUC_DISALLOW_IN_FILE, NULL, NULL, show_refused);
}
