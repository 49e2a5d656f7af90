/* crashes.c - see crashes.h. */
#include "core/problems/crashes.h"

#include "base/moment.h"
#include "core/problems/problems.h"

#define US_PER_S INT64_C(1000000)
#define RELATED_US (3600 * US_PER_S)
#define WARNS_MIN_US (300 * US_PER_S)
#define WARNS_GAPS 3
#define NOTED_US (86400 * US_PER_S)

void crashes_observe(struct crashes *crashes, const struct crash *seen, bool by_raftmgr, bool runs, int64_t now_us)
{
    if (seen->no != crashes->seen_no && !by_raftmgr) {
        if (crashes->count == 0 || now_us - crashes->last_us >= RELATED_US)
            *crashes = (struct crashes){ .first_us = now_us };
        crashes->count++;
        crashes->last_us = now_us;
        crashes->last.no = seen->no;
        crashes->is_down = true;
    }
    crashes->seen_no = seen->no;
    crashes->is_down = crashes->is_down && !runs;
    if (seen->no == crashes->last.no)
        crashes->last = *seen;
}

/* Nothing shows that the cause is repaired. So the warning ends when the next crash is long overdue. */
static bool crashes_go_on(const struct crashes *crashes, int64_t now_us)
{
    const int64_t quiet_us = now_us - crashes->last_us;

    if (crashes->count < 2 || quiet_us >= RELATED_US)
        return false;
    return quiet_us < WARNS_MIN_US ||
           quiet_us < WARNS_GAPS * (crashes->last_us - crashes->first_us) / (crashes->count - 1);
}

void crashes_list_problems(const struct crashes *crashes, int64_t now_us, struct problems *problems)
{
    if (crashes->count == 0 || now_us - crashes->last_us >= NOTED_US)
        return;
    const struct label last = moment_text(crashes->last.at_s * US_PER_S);
    const enum problem_name name =
        crashes_go_on(crashes, now_us) ? PROBLEM_POSTGRES_KEEPS_CRASHING : PROBLEM_POSTGRES_CRASHED;
    if (crashes->count == 1)
        problems_add(problems, name, "PostgreSQL crashed at %s: %s", last.text, crashes->last.reason);
    else
        problems_add(problems, name, "PostgreSQL has crashed %" PRIu32 " times, last at %s: %s", crashes->count,
                     last.text, crashes->last.reason);
}
