/*
 * data_loss.h - the gate before every step that gives up a copy of the data (G3.26).
 *
 * A rewind, a rebuild that discards, a cleanup, and the finish of an upgrade or a restore first compare the *own* copy,
 * which they would overwrite or delete, with the *keeper*, the copy that remains. No detector of damage takes part.
 * pg/compare gathers the evidence for that one step, and the rules here judge it.
 */
#ifndef RAFTMGR_CORE_DATA_DATA_LOSS_H
#define RAFTMGR_CORE_DATA_DATA_LOSS_H

#include "base/text.h"
#include "core/types.h"

#define LOSS_TEXT_SIZE 224
#define LOSS_ANY UINT32_MAX /* as an accepted code: the operator has given up the whole copy, and its commits */

enum data_loss_state {
    LOSS_UNEXAMINED,
    LOSS_NONE,
    LOSS_FOUND,
    LOSS_UNKNOWN, /* the two copies cannot be compared */
};

/* The result of one comparison. */
struct data_loss {
    enum data_loss_state state;
    uint32_t code;             /* FOUND, UNKNOWN: stands for this copy and all that it would lose. Never 0 */
    char text[LOSS_TEXT_SIZE]; /* likewise: what follows "its data", as in "has the only copy of ..." */
};

/* Folds two digests into a code. */
uint32_t data_loss_make_code(uint64_t first, uint64_t second);
/* Adds the result for a further directory. The first loss gives the text, and all give the code, in any order. */
void data_loss_add(struct data_loss *sum, const struct data_loss *found);
/* The code as the operator types it. */
struct label data_loss_code_text(uint32_t code);
/* The gate. `accepted` is the code that an operator has given for this step, or 0. */
bool data_loss_permits(const struct data_loss *found, uint32_t accepted);

/* What a page of the own copy has from the history that both copies share. */
enum page_holds {
    HOLDS_NOTHING,
    HOLDS_UNSURE,  /* it cannot be read, or may have been written only after the fork */
    HOLDS_ENTRIES, /* a page of an index, or of a table whose rows are not known */
    HOLDS_ROWS,    /* rows that were committed and not deleted */
};

/* What the keeper has in its place. */
enum page_kept {
    KEPT_SOUND,
    KEPT_NO_FILE,
    KEPT_CUT_OFF,
    KEPT_ZEROES,
    KEPT_INVALID,       /* a wrong checksum or header */
    KEPT_WITHOUT_ROWS,  /* it lacks rows, although it has not changed since */
    KEPT_ROWS_REMOVED,  /* it lacks rows, and has changed since */
    KEPT_ROWS_DIFFERENT /* a row has other values */
};

/* What the keeper's catalog says of the relation. */
enum relation_entry { ENTRY_UNASKED, ENTRY_UNREADABLE, ENTRY_DROPPED, ENTRY_PRESENT };

struct page_evidence {
    enum page_holds holds;
    enum page_kept kept;
    bool near_end; /* of the keeper's relation, which PostgreSQL extends by empty pages */
    bool doubted;  /* an earlier comparison has found a loss in this relation */

    bool whole_wal;  /* all WAL between the own page and the keeper's present was read. It says: */
    bool changed;    /* the keeper has changed the page, */
    bool begun_anew; /* and has taken it for empty when it first did so; */
    bool truncated;  /* VACUUM has cut the page off; */
    bool unwritten;  /* it has changed since the keeper's checkpoint, so its file may not show it */

    enum relation_entry entry;
    bool counted;  /* the keeper's statistics count this page */
    bool vacuumed; /* they have changed since those of the own copy */
    bool in_place; /* PostgreSQL overwrites rows of this catalog */
};

enum page_verdict { PAGE_SURVIVES, PAGE_NEEDS_CATALOG, PAGE_IS_LOST };

enum page_verdict data_loss_judge_page(const struct page_evidence *page);

#endif
