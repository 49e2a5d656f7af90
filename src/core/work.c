/* work.c - orders and results of the worker as words. See work.h. */
#include "core/work.h"

#include "base/text.h"

#define WORD_SIZE (CHANGE_NOTES_SIZE + NAME_SIZE)

struct field {
    const char *name;
    size_t offset;
    size_t size;
    bool text; /* otherwise a number, a bool or an enum */
};

#define FIELD(type, name, member, text)                                                                                \
    {                                                                                                                  \
        (name), offsetof(struct type, member), sizeof((struct type){ 0 }.member), (text)                               \
    }
#define NUMBER(type, member) FIELD(type, #member, member, false)
#define TEXT(type, member) FIELD(type, #member, member, true)
#define WISH(member, text) FIELD(work_order, #member, wish.member, text)
#define MADE(type)                                                                                                     \
    NUMBER(type, made.id), NUMBER(type, made.system_identifier), NUMBER(type, made.major),                             \
        NUMBER(type, made.base.timeline), NUMBER(type, made.base.lsn), NUMBER(type, made.timeline_seen)

static const struct field order_fields[] = {
    NUMBER(work_order, change),
    WISH(kind, false),
    WISH(bindir, true),
    WISH(major, false),
    WISH(dry_run, false),
    WISH(hold, false),
    WISH(force, false),
    WISH(accepted, false),
    WISH(update_extensions, false),
    WISH(max_pause_ms, false),
    WISH(target_kind, false),
    WISH(target_us, false),
    WISH(target_lsn, false),
    WISH(target_name, true),
    WISH(timeline, false),
    WISH(from_delayed, false),
    WISH(backup, true),
    WISH(drill, false),
    WISH(amcheck, false),
    NUMBER(work_order, maker),
    NUMBER(work_order, all_compare),
    NUMBER(work_order, seal.timeline),
    NUMBER(work_order, seal.lsn),
    MADE(work_order),
    NUMBER(work_order, source),
    TEXT(work_order, source_path),
    NUMBER(work_order, generation),
    NUMBER(work_order, cluster_id),
    NUMBER(work_order, directory),
    TEXT(work_order, slots),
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
};

static const char *const task_names[] = {
    [WORK_NONE] = "none",     [WORK_CHECK] = "check",     [WORK_FETCH] = "fetch",   [WORK_MAKE] = "make",
    [WORK_BUILD] = "build",   [WORK_DISCARD] = "discard", [WORK_SWITCH] = "switch", [WORK_SETTLE] = "settle",
    [WORK_CHORES] = "chores", [WORK_FINISH] = "finish",   [WORK_SEND] = "send",     [WORK_LOOK] = "look",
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

static uint64_t field_number(const struct field *field, const char *value)
{
    uint64_t large = 0;
    uint32_t small = 0;

    if (field->size == sizeof(bool))
        return *value != 0;
    memcpy(field->size == sizeof large ? (void *)&large : (void *)&small, value, field->size);
    return large | small;
}

static void field_set_number(const struct field *field, char *value, uint64_t large)
{
    uint32_t small = (uint32_t)large;

    if (field->size == sizeof(bool))
        *value = (char)(large != 0);
    else
        memcpy(value, field->size == sizeof large ? (const void *)&large : (const void *)&small, field->size);
}

/* Decimal, or hexadecimal after "0x". Returns what follows it; NULL: there is no number. */
static const char *number_read(const char *text, uint64_t *ret)
{
    static const char digits[] = "0123456789abcdef";
    size_t radix = strncmp(text, "0x", 2) == 0 ? 16 : 10;
    const char *first = text + (radix == 16 ? 2 : 0);
    const char *at = first;

    *ret = 0;
    for (const char *digit; (digit = memchr(digits, text_lower_letter(*at), radix)); at++)
        *ret = *ret * radix + (uint64_t)(digit - digits);
    return at > first ? at : NULL;
}

static void fields_write(const struct field *fields, size_t count, const void *from, work_put_fn put, void *ctx)
{
    char word[WORD_SIZE];

    for (const struct field *field = fields; field < fields + count; field++) {
        const char *value = (const char *)from + field->offset;
        if (field->text ? !value[0] : field_number(field, value) == 0)
            continue;
        if (field->text)
            (void)text_print(word, sizeof word, "%s=%s", field->name, value);
        else
            (void)text_print(word, sizeof word, "%s=%" PRIu64, field->name, field_number(field, value));
        put(ctx, word);
    }
}

static int fields_read(const struct field *fields, size_t count, void *to, const char *word, struct err *err)
{
    size_t length = strcspn(word, "=");

    for (const struct field *field = fields; field < fields + count && word[length]; field++) {
        char *value = (char *)to + field->offset;
        uint64_t number;
        if (strlen(field->name) != length || strncmp(field->name, word, length) != 0)
            continue;
        if (field->text && text_copy(value, field->size, word + length + 1))
            return 0;
        const char *rest = field->text ? NULL : number_read(word + length + 1, &number);
        if (!rest || *rest)
            break;
        field_set_number(field, value, number);
        return 0;
    }
    return err_set(err, ERR_USAGE, "'%s' has an unknown name or a wrong value", word);
}

void work_order_write(const struct work_order *order, work_put_fn put, void *ctx)
{
    char word[WORD_SIZE] = "branches=";

    fields_write(order_fields, ARRAY_LEN(order_fields), order, put, ctx);
    for (uint32_t i = 0; i < order->branch_count; i++) {
        const struct past_branch *branch = &order->branches[i];
        (void)text_print(word + strlen(word), sizeof word - strlen(word), "%s%" PRIu64 ":%" PRIu32 ":%" PRIu64,
                         i ? "," : "", branch->system_identifier, branch->timeline.no, (uint64_t)branch->ended_us);
        if (branch->end.at != 0)
            (void)text_print(word + strlen(word), sizeof word - strlen(word), ":%" PRIu64, branch->end.at);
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
            at = *at ? number_read(at + 1, &numbers[i]) : NULL;
        if (!at || order->branch_count == ARRAY_LEN(order->branches))
            return err_set(err, ERR_USAGE, "'%s' is no list of SYSTEM:TIMELINE:ENDED[:END]", word);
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
