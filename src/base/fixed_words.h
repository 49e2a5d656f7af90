/*
 * fixed_words.h - the sentences that are protocol, each with the one function that recognizes it.
 *
 * A refusal between members, the failure of a rebuild and the notes of a restore have only a text, so other releases
 * decide by these words. They must never change, not even in their punctuation: tests/unit/test_fixed_words.c pins
 * them. A new distinction gets a code or a name instead of a sentence here.
 */
#ifndef RAFTMGR_BASE_FIXED_WORDS_H
#define RAFTMGR_BASE_FIXED_WORDS_H

#include "base/base.h"

/* The whole refusal of a member of the older epoch whose standby may keep running after a forced promotion. */
#define STAYS_TEXT "a node was promoted by force, and this member has answered then: it joins again by itself"

static inline bool fixed_words_stays(const char *refusal)
{
    return strcmp(refusal, STAYS_TEXT) == 0;
}

/* In the refusal of a call that was meant for another member, before that member's address. */
#define SEEK_HINT ", which is at "

/* Returns the address that the refusal names, or NULL. */
static inline const char *fixed_words_hinted_address(const char *refusal)
{
    const char *hint = strstr(refusal, SEEK_HINT);

    return hint ? hint + strlen(SEEK_HINT) : NULL;
}

/* In the refusal of a node that has no right to join. If it has used up an invitation, it advises a replacement. */
#define JOIN_UNKNOWN "the cluster does not know this secret or invitation"

static inline bool fixed_words_join_unknown(const char *refusal)
{
    return strstr(refusal, JOIN_UNKNOWN) != NULL;
}

/* In the log: the whole failure of an order of `rmctl node reinit` that was canceled, and so has not failed. */
#define REINIT_CANCELED "an operator has canceled it"

static inline bool fixed_words_canceled(const char *failure)
{
    return strcmp(failure, REINIT_CANCELED) == 0;
}

/* In the log: begins the first note of a restored copy that may lack commits, and so needs --accept-incomplete. */
#define CHANGE_INCOMPLETE "Incomplete: "

/* Returns the text after that beginning, or NULL if the note begins otherwise. */
static inline const char *fixed_words_shortfall(const char *note)
{
    const size_t length = strlen(CHANGE_INCOMPLETE);

    return strncmp(note, CHANGE_INCOMPLETE, length) == 0 ? note + length : NULL;
}

/* In the log: begins the note of a restore test that says when its backup has ended. A moment_text() follows. */
#define CHANGE_BACKUP_ENDED "The backup was taken at "

/* Returns the text after that beginning in these lines of notes, or NULL. */
static inline const char *fixed_words_backup_end(const char *notes)
{
    const char *line = strstr(notes, "\n" CHANGE_BACKUP_ENDED);

    return line ? line + strlen("\n" CHANGE_BACKUP_ENDED) : NULL;
}

#endif
