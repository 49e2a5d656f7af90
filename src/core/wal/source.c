/* source.c - see source.h. */
#include "core/wal/source.h"

#define DIGITS "0123456789"
#define TAG_LETTERS "abcdefghijklmnopqrstuvwxyz" DIGITS
#define NEAR_RANGES 5
#define FAR_TURNS 5

const char *source_state_name(enum source_state state)
{
    static const char *const names[] = {
        [FOLLOW_STARTING] = "starting",         [FOLLOW_STREAMING] = "streaming",   [FOLLOW_ARCHIVE] = "archive",
        [FOLLOW_UNREACHED] = "unreachable",     [FOLLOW_REFUSED] = "refused",       [FOLLOW_NO_PRIMARY] = "no_primary",
        [FOLLOW_OTHER_SYSTEM] = "other_system", [FOLLOW_DIVERGED] = "diverged",     [FOLLOW_DIFFERENT] = "different",
        [FOLLOW_WAL_GONE] = "wal_gone",         [FOLLOW_UNCOMPARED] = "uncompared", [FOLLOW_STALLED] = "stalled",
        [FOLLOW_UNUSABLE] = "unusable",         [FOLLOW_REPAIRING] = "repairing",   [FOLLOW_HELD] = "held",
    };

    assert((size_t)state < ARRAY_LEN(names));
    return names[state];
}

struct label source_slot(const char *tag, int32_t node_id)
{
    return label_of(SOURCE_SLOT_START "%s_%" PRId32, tag, node_id);
}

struct label source_slot_prefix(const char *tag)
{
    return label_of(SOURCE_SLOT_START "%s_", tag);
}

/*
 * A restore_command cannot list the archive. So each look asks for one segment in each of the ranges 1, 2 to 3, 4 to 7,
 * 8 to 15 and 16 to 31, and in two of the ten ranges that follow. Later looks move through each range.
 */
uint64_t source_gap_distance(uint32_t round, uint32_t probe)
{
    const uint32_t turn = probe < NEAR_RANGES ? 0 : round % FAR_TURNS;
    const uint64_t first = UINT64_C(1) << (probe + turn * (SOURCE_GAP_PROBES - NEAR_RANGES));

    assert(probe < SOURCE_GAP_PROBES);
    return first + round % first;
}

bool source_is_slot(const char *name)
{
    if (strncmp(name, SOURCE_SLOT_START, strlen(SOURCE_SLOT_START)) != 0)
        return false;
    const char *tag = name + strlen(SOURCE_SLOT_START);
    const char *rest = tag + strspn(tag, TAG_LETTERS);
    return rest != tag && rest[0] == '_' && rest[1] != '\0' && rest[1 + strspn(rest + 1, DIGITS)] == '\0';
}

bool source_tag_is_valid(const char *tag)
{
    const size_t length = strspn(tag, TAG_LETTERS);

    return length > 0 && length < SOURCE_TAG_SIZE && tag[length] == '\0';
}

struct fork source_find_fork(const struct source_question *question, const struct source_look *look)
{
    struct fork fork = history_fork((struct lineage){ &question->history, question->end.timeline, question->end.lsn },
                                    (struct lineage){ &look->history, look->end.timeline, { 0 } });

    if (!fork.diverged && fork.timeline.no != 0)
        fork.at = question->end.lsn;
    return fork;
}

static enum source_state source_judge_wal(const struct source_question *question, const struct source_look *look)
{
    const struct fork fork = source_find_fork(question, look);
    const int ahead = lsn_cmp(look->end.lsn, fork.at);

    if (fork.timeline.no == 0 || look->match == MATCH_DIFFERENT)
        return FOLLOW_DIFFERENT;
    /* A primary has flushed all that it has ever sent, whereas a standby may merely lag. */
    if (question->compares && ahead < 0)
        return look->primary ? FOLLOW_DIFFERENT : FOLLOW_NO_PRIMARY;
    if (!look->primary && ahead <= 0 && (!look->receives || fork.diverged))
        return FOLLOW_NO_PRIMARY;
    /* pg_rewind takes two timelines with one number for the same. */
    if (fork.diverged)
        return look->end.timeline.no == question->end.timeline.no ? FOLLOW_DIFFERENT : FOLLOW_DIVERGED;
    if (look->lacks_wal)
        return FOLLOW_WAL_GONE;
    return question->compares && look->match != MATCH_SAME ? FOLLOW_UNCOMPARED : FOLLOW_STREAMING;
}

enum source_state source_judge(const struct source_question *question, const struct source_look *look)
{
    if (look->system_identifier != 0 && look->system_identifier != question->system_identifier)
        return FOLLOW_OTHER_SYSTEM;
    if (look->answer != ANSWER_GIVEN)
        return look->answer == ANSWER_REFUSES ? FOLLOW_REFUSED : FOLLOW_UNREACHED;
    if (question->link.archive[0])
        return look->lacks_wal ? FOLLOW_WAL_GONE : FOLLOW_ARCHIVE;
    return question->end.timeline.no == 0 ? FOLLOW_STREAMING : source_judge_wal(question, look);
}
