/* fitness_keeper.c - see fitness_keeper.h. */
#include "daemon/keepers/fitness_keeper.h"

#include "base/our_file.h"
#include "base/state_file.h"
#include "base/text.h"
#include "daemon/common/frozen.h"

#define RETRY_US INT64_C(5000000)

static const char *const library_fields[SORT_LIBRARIES] = { [SORT_LIBC] = "libc", [SORT_ICU] = "icu" };

static struct path fitness_path(const struct fitness_keeper *keeper)
{
    return our_file_path(OUR_FILE_DIFFERENCES, keeper->settings->state_directory);
}

/* The shortfalls are the file's list, so each of their lines begins with a number. */
static void fitness_write_lines(const struct fitness_keeper *keeper, char lines[FITNESS_FILE_SIZE])
{
    const struct collations *collations = &keeper->collations;

    (void)text_print(lines, FITNESS_FILE_SIZE, "since_xid %" PRIx32 "\nstanding %x %x %s\n", collations->since_xid,
                     (unsigned)collations->result.standing, (unsigned)collations->result.library,
                     collations->result.databases);
    for (size_t i = 0; i < SORT_LIBRARIES; i++)
        text_add(lines, FITNESS_FILE_SIZE, "", "%s %" PRIx32 " %" PRIx32 " %" PRIx32 "\n", library_fields[i],
                 collations->of[i].own, collations->of[i].primary, collations->of[i].built);
    for (const struct shortfall *shortfall = keeper->shortfalls.list;
         shortfall < keeper->shortfalls.list + keeper->shortfalls.count; shortfall++)
        text_add(lines, FITNESS_FILE_SIZE, "", "%" PRId32 " %" PRIx32 " %" PRIx32 " %" PRIx32 " %s %s\n",
                 shortfall->judge, shortfall->basis, shortfall->other_gaps, shortfall->command_at,
                 problem_row(shortfall->name)->name, shortfall->text);
}

static void fitness_read_collations(const struct buf *text, struct collations *collations)
{
    char line[TEXT_SIZE];
    uint64_t since_xid = 0;
    unsigned standing, library;
    int names_at = 0;

    for (size_t i = 0; i < SORT_LIBRARIES; i++) {
        struct library_versions read;
        if (state_file_text(text, library_fields[i], line, sizeof line) &&
            sscanf(line, "%" SCNx32 " %" SCNx32 " %" SCNx32, &read.own, &read.primary, &read.built) == 3)
            collations->of[i] = read;
    }
    (void)state_file_number(text, "since_xid", &since_xid);
    collations->since_xid = (uint32_t)since_xid;
    if (!state_file_text(text, "standing", line, sizeof line) ||
        sscanf(line, "%x %x %n", &standing, &library, &names_at) != 2 || standing > COLLATION_DIFFERS ||
        library >= SORT_LIBRARIES)
        return;
    collations->result.standing = standing;
    collations->result.library = library;
    (void)text_copy(collations->result.databases, sizeof collations->result.databases, line + names_at);
}

static void fitness_read_shortfalls(const struct buf *text, struct shortfalls *shortfalls)
{
    for (const char *line = (const char *)text->bytes; line && shortfalls->count < SHORTFALLS_MAX;
         line = strchr(line + 1, '\n')) {
        struct shortfall shortfall = { 0 };
        char name[PROBLEM_NAME_SIZE];
        if (sscanf(line, "%" SCNd32 " %" SCNx32 " %" SCNx32 " %" SCNx32 " %39s %255[^\n]", &shortfall.judge,
                   &shortfall.basis, &shortfall.other_gaps, &shortfall.command_at, name, shortfall.text) != 6)
            continue;
        const enum problem_name known = problem_find_name(name);
        shortfall.name = known;
        if (known != PROBLEM_NONE && shortfall.command_at < strlen(shortfall.text))
            shortfalls->list[shortfalls->count++] = shortfall;
    }
}

/* Without the file, the catalog and the next report of a primary take its place. */
static void fitness_read(struct fitness_keeper *keeper)
{
    AUTO(buf) text = { 0 };

    if (state_file_read(fitness_path(keeper).text, &text, NULL) == 0) {
        fitness_read_collations(&text, &keeper->collations);
        fitness_read_shortfalls(&text, &keeper->shortfalls);
    }
    fitness_write_lines(keeper, keeper->noted);
    keeper->is_read = true;
}

static void fitness_save(struct fitness_keeper *keeper, int64_t now_us)
{
    char lines[FITNESS_FILE_SIZE];

    fitness_write_lines(keeper, lines);
    if (strcmp(lines, keeper->noted) != 0) {
        (void)text_copy(keeper->noted, sizeof keeper->noted, lines);
        keeper->is_unsaved = true;
        crank_wake(keeper->crank);
    }
    /* A promotion has no time for a write. The disk's own faults are reported by its trial. */
    if (!keeper->is_unsaved || now_us < keeper->retry_at_us ||
        manager_snapshot(keeper->manager).cluster->primary.phase == PRIMARY_ELECTED)
        return;
    keeper->is_unsaved = frozen_now(keeper->settings, FROZEN_STATE) ||
                         state_file_write_checked(fitness_path(keeper).text, keeper->noted, NULL) < 0;
    keeper->retry_at_us = keeper->is_unsaved ? now_us + RETRY_US : 0;
}

void fitness_keeper_turn(struct fitness_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot manager = manager_snapshot(keeper->manager);

    if (!keeper->pg || manager.cluster->cluster_id == 0 || manager.node->removed)
        return;
    if (!keeper->is_read)
        fitness_read(keeper);
    const bool has_news = manager_compare(keeper->manager, &keeper->collations, &keeper->shortfalls, now_us);
    pg_look_at_collations(keeper->pg, &keeper->collations, manager.report->trials_wanted,
                          cluster_follows(manager.cluster), has_news);
    fitness_save(keeper, now_us);
}
