/* wal_records.c - see wal_records.h. */
#include "pg/files/wal_records.h"

#include "base/path.h"
#include "base/state_file.h"

#define ARCHIVE_RECORD_SIZE 384
#define DOUBTED_FIELD "\ndoubted "
#define SHARED_FIELD "shared"

static struct path wal_records_path(const char *state_directory, const char *name)
{
    return path_of("%s/%s", state_directory, name);
}

struct archive_record wal_records_read_archive(const char *state_directory)
{
    struct archive_record record = { 0 };
    struct archive_mark *mark = &record.mark;
    uint64_t timeline;
    uint64_t histories;
    uint64_t own;
    AUTO(buf) text = { 0 };

    if (state_file_read(wal_records_path(state_directory, "archive").text, &text, NULL) < 0 ||
        !state_file_number(&text, "timeline", &timeline) || !state_file_number(&text, "histories", &histories) ||
        !state_file_number(&text, "wal", &mark->wal.at) || !state_file_number(&text, "gap_from", &mark->gap_from.at) ||
        !state_file_number(&text, "gap_to", &mark->gap_to.at) || !state_file_number(&text, "own", &own))
        return (struct archive_record){ 0 };
    mark->timeline.no = (uint32_t)timeline;
    mark->histories.no = (uint32_t)histories;
    record.own = own != 0;
    const char *doubted = strstr((const char *)text.bytes, DOUBTED_FIELD);
    if (doubted && state_file_number(&text, "doubted_to", &mark->doubted_to.at) &&
        state_file_number(&text, "doubter", &timeline)) {
        doubted += strlen(DOUBTED_FIELD);
        (void)snprintf(mark->doubted, sizeof mark->doubted, "%.*s", (int)strcspn(doubted, "\n"), doubted);
        mark->doubter.no = (uint32_t)timeline;
    }
    return record;
}

static void wal_records_print_archive(const struct archive_record *record, char *text)
{
    const struct archive_mark *mark = &record->mark;

    (void)snprintf(text, ARCHIVE_RECORD_SIZE,
                   "timeline %" PRIx32 "\nhistories %" PRIx32 "\nwal %" PRIx64 "\ngap_from %" PRIx64 "\ngap_to %" PRIx64
                   "\nown %d" DOUBTED_FIELD "%s\ndoubted_to %" PRIx64 "\ndoubter %" PRIx32 "\n",
                   mark->timeline.no, mark->histories.no, mark->wal.at, mark->gap_from.at, mark->gap_to.at, record->own,
                   mark->doubted, mark->doubted_to.at, mark->doubter.no);
}

int wal_records_write_archive(const char *state_directory, const struct archive_record *record, struct err *err)
{
    struct archive_record present = wal_records_read_archive(state_directory);
    char old[ARCHIVE_RECORD_SIZE];
    char new[ARCHIVE_RECORD_SIZE];

    wal_records_print_archive(&present, old);
    wal_records_print_archive(record, new);
    return strcmp(old, new) == 0
               ? 0
               : state_file_write_checked(wal_records_path(state_directory, "archive").text, new, err);
}

void wal_records_read_slots(const char *state_directory, struct shared_slots *ret)
{
    AUTO(buf) text = { 0 };

    ret->count = 0;
    if (state_file_read(wal_records_path(state_directory, "slots").text, &text, NULL) < 0 ||
        strncmp((const char *)text.bytes, SHARED_FIELD, strlen(SHARED_FIELD)) != 0)
        return;
    for (const char *at = (const char *)text.bytes + strlen(SHARED_FIELD);
         *at == ' ' && ret->count < SLOT_ORDERS_MAX;) {
        size_t length = strspn(++at, SLOT_NAME_LETTERS);
        if (length > 0 && length < NAME_SIZE)
            (void)snprintf(ret->names[ret->count++], NAME_SIZE, "%.*s", (int)length, at);
        at += length;
    }
}

int wal_records_write_slots(const char *state_directory, const struct shared_slots *slots, struct err *err)
{
    char line[SLOT_ORDERS_MAX * NAME_SIZE + 16] = SHARED_FIELD;

    for (uint32_t i = 0; i < slots->count; i++) {
        (void)text_append(line, sizeof line, " ");
        (void)text_append(line, sizeof line, slots->names[i]);
    }
    (void)text_append(line, sizeof line, "\n");
    return state_file_write(wal_records_path(state_directory, "slots").text, line, NULL, err);
}

bool wal_records_has_slot(const struct shared_slots *slots, const char *name)
{
    for (uint32_t i = 0; i < slots->count; i++)
        if (strcmp(slots->names[i], name) == 0)
            return true;
    return false;
}
