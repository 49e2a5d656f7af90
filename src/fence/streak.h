/* streak.h - the parts of the module that find what keeps failing, whatever the cause (FENCE_FAILURES_SETTING). */
#ifndef RAFTMGR_FENCE_STREAK_H
#define RAFTMGR_FENCE_STREAK_H

#include "fence/parts.h"

#define FENCE_STREAK_MIN 3
#define FENCE_STREAK_LINE_BYTES (4 * NAMEDATALEN + FENCE_FORMAT_SIZE + 128)

/* The value of the setting, while it is written. */
struct fence_lines {
    int count; /* including those that had no room */
    int used;
    char text[(FENCE_FAILURES_LISTED + 1) * FENCE_STREAK_LINE_BYTES];
};

/* --- streak.c --- */

/* is_fault: no client can have caused this failure. The streak quotes the last such one, if it has any. */
void fence_streak_add(struct fence_streak *streak, const struct fence_error *error, bool is_fault);
bool fence_streak_goes_on(const struct fence_streak *streak, int64 now_us);
void fence_streak_print(struct fence_lines *lines, char kind, const struct fence_streak *streak, const char *who,
                        const char *database);

/* --- background.c --- */

/* A process without a client logs a message. */
void fence_background_note(const struct fence_error *error);
void fence_background_print(struct fence_lines *lines, int64 now_us);

/* --- logins.c --- */

void fence_logins_begin(void);
/* A process logs a message before its client is logged in. */
void fence_logins_note(const struct fence_error *error);
void fence_logins_note_success(void);
void fence_logins_print(struct fence_lines *lines, int64 now_us);

/* --- waiting_logins.c --- */

/* Counts the logins of each row that have been waiting long for their authentication, while none has succeeded. */
void fence_waiting_logins_count(int64 now_us);

#endif
