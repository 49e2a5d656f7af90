/* survey_findings.c - see survey_findings.h. */
#include "pg/survey_findings.h"

#include <stdlib.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "pg/files/volume_stamps.h"
#include "pg/status/client_errors.h"

#define SAVE_EVERY_US INT64_C(1000000)
#define CLOSE_US INT64_C(1000000)
#define US_PER_S INT64_C(1000000)
#define HEX 16
#define FILE_BYTES (FINDINGS_MAX * 2 * NAME_SIZE + 2 * TRAITS_NAMES_SIZE)
#define NO_RESET_AT_START_VERSION 150000

enum { COLUMN_OID, COLUMN_NAME, COLUMN_FAILURES, COLUMN_FAILED, COLUMN_RESET, COLUMN_NOW };

struct damage_look {
    struct path data_directory;
    uint64_t data;
    bool outdated; /* the server has changed since the job began; the thread does not touch this field */
};

struct damage_save {
    struct path path;
    struct damage_record record;
    bool failed;
};

/* A line of the list has the kind, 1 if it has ended, the OID, the time, the count, and a name without blanks. */
static void damage_read_line(const char *line, struct findings *findings)
{
    uint64_t numbers[5];

    if (line[0] != '0' + FINDING_CHECKSUM && line[0] != '0' + FINDING_ERROR)
        return;
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        char *end;
        numbers[i] = strtoull(line, &end, HEX);
        line = end;
    }
    if (line[0] != ' ' || numbers[0] > FINDING_ERROR || findings->count == FINDINGS_MAX)
        return;
    struct damage_finding *finding = &findings->list[findings->count++];
    *finding = (struct damage_finding){ .kind = (enum finding_kind)numbers[0],
                                        .ended = numbers[1] != 0,
                                        .oid = (uint32_t)numbers[2],
                                        .seen_us = (int64_t)numbers[3],
                                        .count = (int64_t)numbers[4] };
    (void)text_print(finding->database, sizeof finding->database, "%.*s", (int)strcspn(line + 1, "\n"), line + 1);
}

void damage_keeper_open(struct damage_keeper *keeper, const struct pg_config *config)
{
    struct damage_record *record = &keeper->saved;
    AUTO(buf) text = { 0 };

    if (state_file_read(our_file_path(OUR_FILE_DAMAGE, config->state_directory).text, &text, NULL) < 0 ||
        !state_file_number(&text, "data", &record->data))
        return;
    if (!state_file_text(&text, "lost", record->lost_databases, sizeof record->lost_databases))
        record->lost_databases[0] = '\0';
    for (const char *line = (const char *)text.bytes; (line = strchr(line, '\n'));)
        damage_read_line(++line, &record->findings);
    keeper->known = *record;
}

static void damage_write(void *job)
{
    struct damage_save *save = job;
    const struct findings *findings = &save->record.findings;
    char lines[FILE_BYTES];

    (void)text_print(lines, sizeof lines, "data %" PRIx64 "\nlost %s\n", save->record.data,
                     save->record.lost_databases);
    for (const struct damage_finding *finding = findings->list; finding < findings->list + findings->count; finding++)
        text_add(lines, sizeof lines, "", "%d %d %" PRIx32 " %" PRIx64 " %" PRIx64 " %s\n", (int)finding->kind,
                 finding->ended, finding->oid, (uint64_t)finding->seen_us, (uint64_t)finding->count, finding->database);
    save->failed = state_file_write_checked(save->path.text, lines, NULL) < 0;
}

static bool damage_finding_equals(const struct damage_finding *left, const struct damage_finding *right)
{
    return left->kind == right->kind && left->ended == right->ended && left->oid == right->oid &&
           left->seen_us == right->seen_us && left->count == right->count &&
           strcmp(left->database, right->database) == 0;
}

static bool damage_is_saved(const struct damage_record *known, const struct damage_record *saved)
{
    if (known->data != saved->data)
        return known->findings.count == 0 && !known->lost_databases[0];
    for (uint32_t i = 0; i < known->findings.count; i++)
        if (i >= saved->findings.count || !damage_finding_equals(&known->findings.list[i], &saved->findings.list[i]))
            return false;
    return strcmp(known->lost_databases, saved->lost_databases) == 0;
}

/* A write that has failed is repeated, because the record then still differs from the saved one. */
static void damage_keeper_save(struct damage_keeper *keeper, const struct pg_config *config)
{
    if (keeper->save) {
        if (!background_await(keeper->save, 0))
            return;
        if (!keeper->save->failed)
            keeper->saved = keeper->save->record;
        background_drop(keeper->save);
        keeper->save = NULL;
    }
    if (damage_is_saved(&keeper->known, &keeper->saved) || clock_boot_us() < keeper->next_save_us)
        return;
    keeper->next_save_us = clock_boot_us() + SAVE_EVERY_US;
    keeper->save = background_new(sizeof *keeper->save, NULL);
    keeper->save->path = our_file_path(OUR_FILE_DAMAGE, config->state_directory);
    keeper->save->record = keeper->known;
    background_start(keeper->save, damage_write);
}

static void damage_identify(void *job)
{
    struct damage_look *look = job;

    look->data = volume_stamps_identify_data(look->data_directory.text);
}

/* The findings stay as they are while there is no data, or while its disk does not answer. */
static void damage_keeper_identify(struct damage_keeper *keeper, const struct pg_config *config)
{
    const bool begins = !keeper->look;

    if (begins) {
        keeper->look = background_new(sizeof *keeper->look, NULL);
        keeper->look->data_directory = path_of("%s", config->data_directory);
        background_start(keeper->look, damage_identify);
    }
    if (!background_await(keeper->look, begins ? BACKGROUND_GLANCE_US : 0))
        return;
    const uint64_t data = keeper->look->data;
    keeper->identified = !keeper->look->outdated;
    if (keeper->identified && data != 0 && data != keeper->known.data) {
        keeper->known = data == keeper->saved.data ? keeper->saved : (struct damage_record){ .data = data };
        findings_forget_server(&keeper->known.findings);
    }
    background_drop(keeper->look);
    keeper->look = NULL;
}

void damage_keeper_note_change(struct damage_keeper *keeper)
{
    keeper->identified = false;
    if (keeper->look)
        keeper->look->outdated = true;
    findings_forget_server(&keeper->known.findings);
}

bool damage_keeper_turn(struct damage_keeper *keeper, const struct pg_config *config, const struct pg_status *status)
{
    const struct client_errors *errors = status->module.errors;
    bool begun = false;

    if (!keeper->identified)
        damage_keeper_identify(keeper, config);
    if (!keeper->identified)
        return false;
    /* The module knows only the second, so a reset within that second does not end the finding. */
    for (uint32_t i = 0; errors && i < errors->count; i++)
        if (errors->list[i].damage_s != 0)
            begun = findings_note_error(&keeper->known.findings, errors->list[i].database,
                                        (errors->list[i].damage_s + 1) * US_PER_S) ||
                    begun;
    damage_keeper_save(keeper, config);
    return begun;
}

void damage_keeper_close(struct damage_keeper *keeper, const struct pg_config *config)
{
    keeper->next_save_us = 0;
    if (keeper->identified && (!keeper->save || background_await(keeper->save, CLOSE_US))) {
        damage_keeper_save(keeper, config);
        if (keeper->save)
            (void)background_await(keeper->save, CLOSE_US);
    }
    background_drop(keeper->save);
    background_drop(keeper->look);
}

static int64_t damage_number(const PGresult *rows, int row, int column)
{
    return strtoll(PQgetvalue(rows, row, column), NULL, 10);
}

void damage_keeper_take(struct damage_keeper *keeper, const PGresult *rows, uint32_t version)
{
    const int count = PQntuples(rows);

    if (count == 0 || !keeper->identified)
        return;
    struct database_counters *databases = calloc((size_t)count, sizeof *databases);
    if (!databases)
        return;
    for (int row = 0; row < count; row++) {
        struct database_counters *database = &databases[row];
        database->oid = (uint32_t)damage_number(rows, row, COLUMN_OID);
        (void)text_copy(database->name, sizeof database->name, PQgetvalue(rows, row, COLUMN_NAME));
        database_name_make_plain(database->name);
        database->failures = damage_number(rows, row, COLUMN_FAILURES);
        database->failed_us = damage_number(rows, row, COLUMN_FAILED);
        database->reset_us = damage_number(rows, row, COLUMN_RESET);
    }
    findings_review(&keeper->known.findings, databases, (size_t)count, damage_number(rows, 0, COLUMN_NOW),
                    version < NO_RESET_AT_START_VERSION);
    free(databases);
}
