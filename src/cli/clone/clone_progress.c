/* clone_progress.c - the progress of a copy, for people. See clone_progress.h. */
#include "cli/clone/clone_progress.h"

#include "base/text.h"
#include "core/words/units.h"
#include "pg/clone/clone.h"

#define BAR_WIDTH 20
#define PAUSE_US 10000000 /* between two lines, where there is no terminal */
#define STEP 10           /* percent between them */
#define LONG_US 300000000 /* after this time a line is due in any case */

static bool clone_progress_is_due(const struct clone_progress *progress, unsigned done, int64_t now_us)
{
    int64_t since_us = now_us - (progress->shown_us ? progress->shown_us : progress->begun_us);

    return progress->terminal || since_us >= LONG_US ||
           (since_us >= PAUSE_US && done >= progress->shown_done + STEP && done < 100);
}

/* "[=====>              ] ", or nothing where there is no terminal. */
static void clone_progress_draw_bar(const struct clone_progress *progress, unsigned done, char *text)
{
    char full[BAR_WIDTH + 1];
    int filled = (int)(done * BAR_WIDTH / 100);

    text[0] = '\0';
    if (!progress->terminal)
        return;
    memset(full, '=', BAR_WIDTH);
    (void)snprintf(text, BAR_WIDTH + 8, "[%.*s%*s] ", filled, full, BAR_WIDTH - filled, "");
}

bool clone_progress_take(struct clone_progress *progress, const char *line, int64_t now_us,
                         char text[CLONE_PROGRESS_SIZE])
{
    uint64_t copied_kb;
    uint64_t total_kb;
    char bar[BAR_WIDTH + 8];
    char left[48] = "";

    if (!clone_read_progress(line, &copied_kb, &total_kb))
        return false;
    unsigned done = (unsigned)(copied_kb * 100 / total_kb);
    if (!clone_progress_is_due(progress, done, now_us))
        return false;
    uint64_t spent_ms = (uint64_t)(now_us - progress->begun_us) / 1000 + 1;
    clone_progress_draw_bar(progress, done, bar);
    if (copied_kb > 0 && done < 100)
        (void)text_copy(left, sizeof left,
                        duration_text((int64_t)((total_kb - copied_kb) * spent_ms / copied_kb)).text);
    (void)text_print(text, CLONE_PROGRESS_SIZE, "%s%u%%, %s of %s, %s/s%s%s", bar, done,
                     bytes_text((int64_t)copied_kb * 1024).text, bytes_text((int64_t)total_kb * 1024).text,
                     bytes_text((int64_t)(copied_kb * 1024 * 1000 / spent_ms)).text, left[0] ? ", left: " : "", left);
    progress->shown_us = now_us;
    progress->shown_done = done;
    return true;
}
