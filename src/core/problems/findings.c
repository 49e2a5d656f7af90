/* findings.c - see findings.h. */
#include "core/problems/findings.h"

#include "base/text.h"

#define KINDS 2
#define PLACES_SIZE (2 * NAME_SIZE)

static struct damage_finding *findings_find(struct findings *findings, enum finding_kind kind, const char *database)
{
    for (struct damage_finding *finding = findings->list; finding < findings->list + findings->count; finding++)
        if (finding->kind == kind && strcmp(finding->database, database) == 0)
            return finding;
    return NULL;
}

/* Returns a free place, or that of the oldest finding that has ended. Room always stays for those without a name. */
static struct damage_finding *findings_make_room(struct findings *findings, const char *database)
{
    struct damage_finding *oldest = NULL;

    if (findings->count < FINDINGS_MAX - (database[0] ? KINDS : 0))
        return &findings->list[findings->count++];
    for (struct damage_finding *finding = findings->list; finding < findings->list + findings->count; finding++)
        if (finding->ended && finding->database[0] && (!oldest || finding->seen_us < oldest->seen_us))
            oldest = finding;
    return oldest;
}

static bool findings_note(struct findings *findings, enum finding_kind kind, const struct database_counters *evidence)
{
    struct damage_finding news = {
        .kind = kind, .oid = evidence->oid, .seen_us = evidence->failed_us, .count = evidence->failures
    };
    struct damage_finding *finding = findings_find(findings, kind, evidence->name);
    struct damage_finding *room = finding ? NULL : findings_make_room(findings, evidence->name);

    if (finding || room) {
        (void)text_copy(news.database, sizeof news.database, evidence->name);
    } else {
        news.oid = 0;
        finding = findings_find(findings, kind, "");
        room = finding ? NULL : findings_make_room(findings, "");
    }
    if (room || (finding->ended && news.seen_us > finding->seen_us)) {
        *(room ? room : finding) = news;
        return true;
    }
    finding->seen_us = news.seen_us > finding->seen_us ? news.seen_us : finding->seen_us;
    finding->count = news.count > finding->count ? news.count : finding->count;
    return false;
}

bool findings_note_error(struct findings *findings, const char *database, int64_t seen_us)
{
    struct database_counters evidence = { .failed_us = seen_us };

    (void)text_copy(evidence.name, sizeof evidence.name, database);
    return findings_note(findings, FINDING_ERROR, &evidence);
}

/* A finding follows its database through a rename. */
static const struct database_counters *finding_follow(struct damage_finding *finding,
                                                      const struct database_counters *databases, size_t count)
{
    for (const struct database_counters *database = databases; database < databases + count; database++) {
        if (finding->oid != 0 ? finding->oid != database->oid : strcmp(finding->database, database->name) != 0)
            continue;
        finding->oid = database->oid;
        (void)text_copy(finding->database, sizeof finding->database, database->name);
        return database;
    }
    return NULL;
}

static bool finding_is_reset(struct damage_finding *finding, const struct database_counters *database,
                             bool resets_itself)
{
    if (resets_itself && finding->first_reset_us == 0)
        finding->first_reset_us = database->reset_us;
    /* A counter that is not 0 has counted since the reset, whatever the clock says. No reset reaches the shared one. */
    if (finding->kind == FINDING_CHECKSUM && database->oid != 0 && database->failures > 0)
        return false;
    return database->reset_us > finding->seen_us && database->reset_us != finding->first_reset_us;
}

void findings_review(struct findings *findings, const struct database_counters *databases, size_t count,
                     int64_t asked_us, bool resets_itself)
{
    /* First the names, so that the failures of a renamed or replaced database meet the right finding. */
    for (struct damage_finding *finding = findings->list; finding < findings->list + findings->count; finding++)
        if (!finding_follow(finding, databases, count) && asked_us > finding->seen_us)
            finding->ended = true;
    for (const struct database_counters *database = databases; database < databases + count; database++)
        if (database->failures > 0)
            (void)findings_note(findings, FINDING_CHECKSUM, database);
    for (struct damage_finding *finding = findings->list; finding < findings->list + findings->count; finding++) {
        const struct database_counters *database = finding_follow(finding, databases, count);
        if (database && finding_is_reset(finding, database, resets_itself))
            finding->ended = true;
    }
}

void findings_forget_server(struct findings *findings)
{
    for (uint32_t i = 0; i < findings->count; i++)
        findings->list[i].first_reset_us = 0;
}

int64_t findings_count_pages(const struct findings *findings)
{
    int64_t pages = 0;

    for (uint32_t i = 0; i < findings->count; i++)
        pages += findings->list[i].ended ? 0 : findings->list[i].count;
    return pages;
}

/* Names the first place of this kind, and counts the others. Returns false if there is none. */
static bool findings_name(const struct findings *findings, enum finding_kind kind, char ret_places[PLACES_SIZE])
{
    const struct damage_finding *first = NULL;
    uint32_t others = 0;

    for (const struct damage_finding *finding = findings->list; finding < findings->list + findings->count; finding++) {
        if (finding->kind != kind || finding->ended)
            continue;
        others += first != NULL;
        first = first ? first : finding;
    }
    if (!first)
        return false;
    (void)text_print(ret_places, PLACES_SIZE, "%s%s",
                     first->database[0] ? "database " : "a shared catalog or raftmgr's database", first->database);
    if (others > 0)
        text_add(ret_places, PLACES_SIZE, " ", "and %" PRIu32 " more", others);
    return true;
}

void findings_list_problems(const struct findings *findings, struct problems *problems)
{
    char places[PLACES_SIZE];

    if (findings_name(findings, FINDING_CHECKSUM, places))
        problems_add(problems, PROBLEM_CHECKSUM_FAILURES,
                     "PostgreSQL has read a damaged page in %s, and its log names the file. Scan all nodes before you "
                     "rebuild any. After a repair in place, run \"SELECT pg_stat_reset()\" there",
                     places);
    if (findings_name(findings, FINDING_ERROR, places))
        problems_add(problems, PROBLEM_DATA_SUSPECT,
                     "its data files may be damaged in %s, and another node may have the only sound copy. After a "
                     "repair in place, run \"SELECT pg_stat_reset()\" there",
                     places);
}
