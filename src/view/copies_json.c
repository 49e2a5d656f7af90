/* copies_json.c - see copies_json.h. */
#include "view/copies_json.h"

#include "base/text.h"
#include "core/words/units.h"
#include "view/json_put.h"

struct copy_row {
    const char *kind;
    const char *to;     /* a node's name, or the address of a program */
    const char *source; /* NULL: not chosen yet */
    const struct copy_progress *progress;
    const char *waiting; /* what it waits for while it has not begun */
};

static void copies_describe(const struct copy_row *row, char *text, size_t size)
{
    const struct copy_progress *progress = row->progress;
    const char *source = row->source ? row->source : "its source";

    if (!progress->step[0])
        (void)text_print(text, size, "%s", row->waiting);
    else if (progress->wait == COPY_WAITS_CHECKPOINT)
        (void)text_print(text, size, "waiting for a checkpoint on %s", source);
    else if (progress->wait == COPY_WAITS_RECOVERY)
        (void)text_print(text, size, "waiting for the crash recovery of its own server");
    else if (progress->wait == COPY_WAITS_SOURCE)
        (void)text_print(text, size, "waiting for its source, %s", source);
    else
        (void)text_print(text, size, "%s", progress->step);
    if (progress->total_bytes > 0)
        text_add(text, size, "", ", %.0f%% (%s of %s)",
                 100.0 * (double)progress->done_bytes / (double)progress->total_bytes,
                 bytes_text((int64_t)progress->done_bytes).text, bytes_text((int64_t)progress->total_bytes).text);
}

static void copies_add(json_t *list, const struct copy_row *row)
{
    static const char *const waits[] = { [COPY_WAITS_CHECKPOINT] = "checkpoint",
                                         [COPY_WAITS_RECOVERY] = "recovery",
                                         [COPY_WAITS_SOURCE] = "source" };
    const struct copy_progress *progress = row->progress;
    json_t *part = json_object();
    char text[NOTE_SIZE];

    copies_describe(row, text, sizeof text);
    json_put_text(part, "kind", row->kind);
    json_put_text(part, "to", row->to);
    json_put_text(part, "source", row->source);
    json_put_text(part, "waiting_for", waits[progress->wait]);
    json_put_number(part, "copied_bytes", progress->total_bytes ? (int64_t)progress->done_bytes : NOT_KNOWN);
    json_put_number(part, "total_bytes", progress->total_bytes ? (int64_t)progress->total_bytes : NOT_KNOWN);
    json_put_number(part, "since_ms", progress->step[0] ? progress->since_us / 1000 : NOT_KNOWN);
    json_put_text(part, "text", text);
    (void)json_array_append_new(list, part);
}

/* A daemon knows more of its own clone than the source does. */
static void copies_add_backups(json_t *list, const struct overview *overview, const struct overview_member *sender)
{
    for (uint32_t i = 0; sender->report && i < sender->report->copy.backup_count; i++) {
        const struct sent_backup *backup = &sender->report->copy.backups[i];
        bool clone = strncmp(backup->name, CLONE_NAME_PREFIX, strlen(CLONE_NAME_PREFIX)) == 0;
        const char *to = clone                ? backup->name + strlen(CLONE_NAME_PREFIX)
                         : backup->address[0] ? backup->address
                                              : sender->member->name;
        const struct member *member = clone ? cluster_member_by_name(overview->cluster, to) : NULL;
        const struct report *report = member ? status_fresh(overview->facts, member) : NULL;
        if (!report || !report->copy.clones)
            copies_add(list, &(struct copy_row){ clone ? "clone" : "base backup", to, sender->member->name,
                                                 &backup->progress, "" });
    }
}

/* What a rewind or clone waits for before it begins. */
static const char *copies_waiting(const struct overview *overview, const struct overview_member *row, char *text)
{
    if (!row->report)
        return "waits for its raftmgrd";
    if (!cluster_is_at_rest(overview->cluster))
        return "waits for the next primary";
    if (row->member->reinit.step == REINIT_ORDERED && reinit_clones(&row->member->reinit))
        return "checking the source and the free disk space";
    return notes_name_node(row->report->waiting, row->member->name, text);
}

json_t *copies_json(const struct overview *overview)
{
    static const struct copy_status unknown;
    json_t *list = json_array();
    char named[NOTE_SIZE];

    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct overview_member *row = &overview->members[i];
        const struct copy_status *copy = row->report ? &row->report->copy : &unknown;
        const struct member *source = cluster_member(overview->cluster, copy->source);
        if (reinit_clones(&row->member->reinit) || copy->clones || copy->rewinds)
            copies_add(list, &(struct copy_row){ copy->rewinds ? "rewind" : "clone", row->member->name,
                                                 source ? source->name : NULL, &copy->progress,
                                                 copies_waiting(overview, row, named) });
        copies_add_backups(list, overview, row);
    }
    return list;
}

json_t *copies_json_order(const struct member *member)
{
    static const char *const tasks[] = { [REINIT_CLONE] = "reinit",
                                         [REINIT_DRY_RUN] = "dry run",
                                         [REINIT_CLEANUP] = "cleanup" };
    const struct reinit *order = &member->reinit;
    char named[NOTE_SIZE];

    if (order->step == REINIT_NONE)
        return NULL;
    json_t *part = json_object();
    json_put_number(part, "number", (int64_t)order->at);
    json_put_text(part, "task", tasks[order->task]);
    json_put_text(part, "state", reinit_is_open(order) ? "open" : order->step == REINIT_DONE ? "done" : "failed");
    json_put_text(part, "error",
                  order->step == REINIT_FAILED ? notes_name_node(order->failure, member->name, named) : NULL);
    return part;
}
