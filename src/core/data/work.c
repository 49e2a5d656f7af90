/* work.c - orders and results of the worker as words. See work.h. */
#include "core/data/work.h"

#include "base/text.h"
#include "core/data/fields.h"

#define WORD_SIZE (CHANGE_NOTES_SIZE + NAME_SIZE)

#define NUMBER(type, member) FIELD(type, #member, member, NUMBER)
#define TEXT(type, member) FIELD(type, #member, member, TEXT)
#define WISH(member, kind) FIELD(work_order, #member, wish.member, kind)
#define MADE(type)                                                                                                     \
    NUMBER(type, made.id), NUMBER(type, made.system_identifier), NUMBER(type, made.major),                             \
        NUMBER(type, made.base.timeline), NUMBER(type, made.base.lsn), NUMBER(type, made.timeline_seen)

static const struct field order_fields[] = {
    NUMBER(work_order, change),
    WISH(kind, NUMBER),
    WISH(bindir, TEXT),
    WISH(major, NUMBER),
    WISH(dry_run, NUMBER),
    WISH(hold, NUMBER),
    WISH(force, NUMBER),
    WISH(accepted, NUMBER),
    WISH(update_extensions, NUMBER),
    WISH(max_pause_ms, NUMBER),
    WISH(target_kind, NUMBER),
    WISH(target_us, NUMBER),
    WISH(target_lsn, NUMBER),
    WISH(target_name, TEXT),
    WISH(timeline, NUMBER),
    WISH(from_delayed, NUMBER),
    WISH(backup, TEXT),
    WISH(drill, NUMBER),
    WISH(amcheck, NUMBER),
    NUMBER(work_order, maker),
    NUMBER(work_order, all_compare),
    NUMBER(work_order, none_late),
    NUMBER(work_order, seal.timeline),
    NUMBER(work_order, seal.lsn),
    MADE(work_order),
    NUMBER(work_order, source),
    TEXT(work_order, source_path),
    NUMBER(work_order, generation),
    NUMBER(work_order, cluster_id),
    NUMBER(work_order, directory),
    TEXT(work_order, slots),
    NUMBER(work_order, accepted_loss),
    TEXT(work_order, primary),
    TEXT(work_order, archive_command),
    TEXT(work_order, restore_command),
};

static const struct field result_fields[] = {
    NUMBER(work_result, code),
    TEXT(work_result, text),
    MADE(work_result),
    NUMBER(work_result, pause_ms),
    NUMBER(work_result, last_commit_us),
    NUMBER(work_result, has_candidate),
    NUMBER(work_result, loss.state),
    NUMBER(work_result, loss.code),
    TEXT(work_result, loss.text),
};

static const char *const task_names[] = {
    [WORK_NONE] = "none",       [WORK_CHECK] = "check",     [WORK_FETCH] = "fetch",   [WORK_MAKE] = "make",
    [WORK_BUILD] = "build",     [WORK_DISCARD] = "discard", [WORK_SWITCH] = "switch", [WORK_SETTLE] = "settle",
    [WORK_CHORES] = "chores",   [WORK_FINISH] = "finish",   [WORK_SEND] = "send",     [WORK_LOOK] = "look",
    [WORK_BACKUPS] = "backups",
};

const char *work_name(enum work_task task)
{
    assert((size_t)task < ARRAY_LEN(task_names));
    return task_names[task];
}

enum work_task work_named(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(task_names); i++)
        if (strcmp(name, task_names[i]) == 0)
            return (enum work_task)i;
    return WORK_NONE;
}

void work_order_write(const struct work_order *order, work_put_fn put, void *ctx)
{
    char word[WORD_SIZE] = "branches=";

    fields_write(order_fields, ARRAY_LEN(order_fields), order, put, ctx);
    for (uint32_t i = 0; i < order->branch_count; i++) {
        const struct past_branch *branch = &order->branches[i];
        text_add(word, sizeof word, "", "%s%" PRIu64 ":%" PRIu32 ":%" PRIu64, i ? "," : "", branch->system_identifier,
                 branch->timeline.no, (uint64_t)branch->ended_us);
        if (branch->end.at != 0)
            text_add(word, sizeof word, "", ":%" PRIu64, branch->end.at);
    }
    if (order->branch_count > 0)
        put(ctx, word);
}

int work_order_read(struct work_order *order, const char *word, struct err *err)
{
    if (strncmp(word, "branches=", strlen("branches=")) != 0)
        return fields_read(order_fields, ARRAY_LEN(order_fields), order, word, err);
    order->branch_count = 0;
    for (const char *at = strchr(word, '='); *at; order->branch_count++) {
        uint64_t numbers[4] = { 0 };
        for (size_t i = 0; i < ARRAY_LEN(numbers) && at && (i < 3 || *at == ':'); i++)
            at = *at ? fields_read_number(at + 1, &numbers[i]) : NULL;
        if (!at || order->branch_count == ARRAY_LEN(order->branches))
            return err_set(err, ERR_USAGE, "'%s' is not a list of SYSTEM:TIMELINE:ENDED[:END]", word);
        order->branches[order->branch_count] =
            (struct past_branch){ numbers[0], { (uint32_t)numbers[1] }, (int64_t)numbers[2], { numbers[3] } };
    }
    return 0;
}

static void lines_write(const char *name, const char *lines, work_put_fn put, void *ctx)
{
    char word[WORD_SIZE];

    for (const char *line = lines; *line; line += strspn(line, "\n")) {
        int length = (int)strcspn(line, "\n");
        (void)text_print(word, sizeof word, "%s=%.*s", name, length, line);
        put(ctx, word);
        line += length;
    }
}

void work_result_write(const struct work_result *result, work_put_fn put, void *ctx)
{
    lines_write("note", result->notes, put, ctx);
    lines_write("refusal", result->refusals, put, ctx);
    fields_write(result_fields, ARRAY_LEN(result_fields), result, put, ctx);
}

int work_result_read(struct work_result *result, const char *word, struct err *err)
{
    bool is_note = strncmp(word, "note=", strlen("note=")) == 0;

    if (!is_note && strncmp(word, "refusal=", strlen("refusal=")) != 0)
        return fields_read(result_fields, ARRAY_LEN(result_fields), result, word, err);
    char *lines = is_note ? result->notes : result->refusals;
    (void)text_append(lines, CHANGE_NOTES_SIZE, strchr(word, '=') + 1);
    (void)text_append(lines, CHANGE_NOTES_SIZE, "\n");
    return 0;
}
