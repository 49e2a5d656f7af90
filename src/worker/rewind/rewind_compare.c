/*
 * rewind_compare.c - brings a rewind before the gate (core/data/data_loss.h). See rewind.h.
 *
 * pg_rewind removes and shortens files to match its source, and copies the source's pages over those that this node has
 * changed. It does so whether or not the source's files are sound.
 */
#include "pg/files/changed_files.h"
#include "pg/files/rewound.h"
#include "worker/rewind/rewind.h"

/* No operator can give a code for a rewind, so one that could not be compared is simply tried again. */
static int rewind_compare_with(struct rewind *rewind, struct compare_order order, struct err *err)
{
    struct giving_up *step = &rewind->task->giving_up;

    if (!compare_has_pages(order.own))
        return 0;
    AUTO_CONNECTION source = rewind_connect(rewind, err);
    if (!source)
        return -ERR_DB_CONN;
    order.server = source;
    int failed = give_up_data(step, order, err);
    if (step->loss.state != LOSS_UNKNOWN)
        return failed;
    step->loss.state = LOSS_UNEXAMINED;
    err->code = ERR_REJOIN;
    return -ERR_REJOIN;
}

int rewind_compare(struct rewind *rewind, struct err *err)
{
    struct compare_order order = rejoin_compare_order(rewind->task, NULL, COMPARE_REWOUND);

    assert(rewind->fork == REWIND_FORK_FOUND);
    order.fork = rewind->fork_at;
    return rewind_compare_with(rewind, order, err);
}

int rewind_compare_changed(struct rewind *rewind, struct err *err)
{
    struct compare_order order = rejoin_compare_order(rewind->task, NULL, COMPARE_SIZES);
    AUTO(changed_files) changed = { 0 };

    int failed = changed_files_find(rewound_saved_path(rewind->config, "/files").text,
                                    rewound_saved_path(rewind->config, "/files.now").text, &changed, err);
    order.whole = &changed;
    return failed ? failed : rewind_compare_with(rewind, order, err);
}
