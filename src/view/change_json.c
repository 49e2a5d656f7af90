/* change_json.c - see change.h. */
#include "view/change.h"

#include "base/clock.h"
#include "base/fixed_words.h"
#include "base/moment.h"
#include "base/text.h"
#include "core/log/generation.h"
#include "view/json_put.h"

static const char *part_state(const struct part *part)
{
    static const char *const works[] = { [PART_ASKED] = "asked",        [PART_CHECKED] = "checked",
                                         [PART_BUILT] = "built",        [PART_FAILED] = "failed",
                                         [PART_DISCARD] = "discarding", [PART_UNDO] = "discarding" };
    static const char *const data[] = { [DATA_UNSETTLED] = "settling",
                                        [DATA_TO_SWITCH] = "switching",
                                        [DATA_LATE] = "delayed",
                                        [DATA_LEFT] = "left behind" };

    if (part->work != PART_NONE)
        return works[part->work];
    if (part->data != DATA_PRESENT)
        return data[part->data];
    return part->old == OLD_TO_REMOVE ? "removing" : "done";
}

static json_t *change_json_nodes(const struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    json_t *list = json_array();

    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct report *report = status_fresh(overview->facts, member);
        if (member->kind != NODE_DATA)
            continue;
        json_t *part = json_object();
        json_put_number(part, "node_id", member->node_id);
        json_put_text(part, "node_name", member->name);
        json_put_text(part, "state", part_state(&member->part));
        json_put_text(part, "doing", report && report->work[0] ? report->work : NULL);
        json_put_text(part, "error", member->part.failure[0] ? member->part.failure : NULL);
        json_put_flag(part, "keeps_old_data", member->part.old != OLD_NONE);
        (void)json_array_append_new(list, part);
    }
    return list;
}

/* mark: only the lines that begin with it, and without it; 0: all. */
static json_t *change_json_lines(const char *lines, char mark)
{
    json_t *list = json_array();

    for (const char *line = lines + strspn(lines, "\n"); *line;
         line += strcspn(line, "\n"), line += strspn(line, "\n")) {
        if (mark && *line++ != mark)
            continue;
        json_t *text = json_stringn(line, strcspn(line, "\n"));
        (void)json_array_append_new(list, text ? text : json_string("(a note is not valid UTF-8)"));
    }
    return list;
}

static void change_json_time(json_t *part, const char *name, int64_t wall_us)
{
    json_put_text(part, name, wall_us != 0 ? clock_wall_text(wall_us).text : NULL);
}

json_t *change_json(const struct overview *overview)
{
    static const char *const phases[] = {
        [PHASE_CHECKING] = "checking",   [PHASE_FETCHING] = "fetching", [PHASE_HELD] = "held",
        [PHASE_MAKING] = "making",       [PHASE_BUILDING] = "building", [PHASE_STOPPING] = "stopping",
        [PHASE_COMMITTED] = "committed", [PHASE_CANCELED] = "canceled", [PHASE_REHEARSED] = "rehearsed",
    };
    const struct cluster *cluster = overview->cluster;
    const struct change *change = &cluster->change;
    char text[NOTE_SIZE];
    char lacks[CHANGE_NOTES_SIZE] = "";

    if (change->phase == PHASE_NONE)
        return NULL;
    json_t *part = json_object();
    json_put_number(part, "number", (int64_t)change->at);
    json_put_text(part, "kind", change_kind_name(change->wish.kind));
    json_put_text(part, "phase", change_is_held(cluster) ? "held" : phases[change->phase]);
    json_put_flag(part, "open", change_is_open(change));
    json_put_text(part, "text", overview_change_text(cluster, text));
    change_json_time(part, "since", change->since_us);
    json_put_number(part, "maker", change->maker);
    json_put_number(part, "pause_ms", change->pause_ms != 0 ? (int64_t)change->pause_ms : NOT_KNOWN);
    change_json_time(part, "last_commit", change->last_commit_us);
    const char *shortfall = change_shortfall(change);
    if (shortfall)
        (void)text_print(lacks, sizeof lacks, "%.*s", (int)strcspn(shortfall, "\n"), shortfall);
    json_put_text(part, "error",
                  change->failure[0]                         ? change->failure
                  : shortfall && change->phase == PHASE_HELD ? lacks
                                                             : NULL);
    json_put_text(part, "incomplete", shortfall ? lacks : NULL);
    json_put_flag(part, "drill", wish_is_drill(&change->wish));
    json_put(part, "notes", change_json_lines(change->notes, 0));
    json_put(part, "refusals", change_json_lines(change->findings, FINDING_REFUSES));
    json_t *warnings = change_json_lines(change->findings, FINDING_WARNS);
    /* The agreed state leaves out a line for which it has no room, and does not count it. */
    if (strlen(change->findings) + 3 * (size_t)TEXT_SIZE >= sizeof change->findings)
        (void)json_array_append_new(
            warnings, json_string("the nodes may have further findings, which appear when these are resolved"));
    json_put(part, "warnings", warnings);
    json_put_flag(part, "stopped_primary", change->seal.lsn.at != 0);
    json_put_number(part, "generation", cluster->generation.no);
    json_put_flag(part, "chores_due", cluster->generation.chores);
    json_put(part, "nodes", change_json_nodes(overview));
    return part;
}

void change_note_drilled(struct drilled_backup *drilled, const struct cluster *cluster)
{
    const char *words = fixed_words_backup_end(cluster->change.notes);
    int64_t wall_us;

    if (!words || cluster->change.phase != PHASE_REHEARSED)
        return;
    const struct label moment = label_of("%.*s", (int)strcspn(words, "."), words);
    if (moment_read(moment.text, 0, &wall_us, NULL) == 0)
        *drilled = (struct drilled_backup){ cluster->drills.proved_us, wall_us };
}

int64_t change_drilled_backup_us(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    struct drilled_backup drilled = facts->drilled;

    change_note_drilled(&drilled, cluster);
    return drilled.proved_us == cluster->drills.proved_us ? drilled.ended_us : 0;
}

json_t *change_json_drill(const struct status_facts *facts)
{
    const struct drills *drills = &status_cluster(facts)->drills;
    const int64_t wall_us = facts->wall_us, backup_us = change_drilled_backup_us(facts);
    const int64_t age_ms = wall_us > backup_us ? (wall_us - backup_us) / 1000 : 0; /* these are two hosts' clocks */

    if (drills->ended_us == 0)
        return NULL;
    json_t *part = json_object();
    json_put_flag(part, "passed", !drills->failure[0]);
    change_json_time(part, "ended", drills->ended_us);
    json_put_number(part, "node_id", drills->node_id);
    json_put_text(part, "error", drills->failure[0] ? drills->failure : NULL);
    change_json_time(part, "proved", drills->proved_us);
    json_put_number(part, "duration_ms", drills->proved_us != 0 ? drills->took_us / 1000 : NOT_KNOWN);
    json_put_lsn(part, "lsn", drills->reached);
    change_json_time(part, "backup_ended", backup_us);
    json_put_number(part, "backup_age_ms", backup_us != 0 ? age_ms : NOT_KNOWN);
    return part;
}
