/*
 * rewind_twin.c - prepares the rewind of a server that was promoted by hand to a number that the cluster has given out
 * too (R36). See rewind.h.
 *
 * pg_rewind does nothing if both servers are on one timeline number. So the server is promoted once more, alone. And it
 * takes two timelines with the same number and the same beginning for the same WAL. So in the server's history its own
 * begins one byte later: pg_rewind then goes back to the earlier of the two beginnings, which is the fork.
 *
 * The server's WAL is foreign before and after each of these steps, and the rewind replaces all that they write.
 */
#include "worker/rewind/rewind.h"

int rewind_twin_leave(struct rewind *rewind, struct err *err)
{
    /* Nothing of this timeline reaches the archive, or a program of the operator. */
    static const char *const options[] = { "--restore_command=false", "--recovery_target_timeline=current",
                                           "--archive_mode=off",      "--archive_cleanup_command=",
                                           "--recovery_end_command=", "--recovery_min_apply_delay=0",
                                           "--hot_standby=off",       NULL };
    const char *data_directory = rewind->config->data_directory;
    struct control control;

    int failed = control_read(data_directory, &control, err);
    if (failed || control.timeline.no != rewind->what->timeline.no)
        return failed;
    return rewind_run_alone(rewind, true, options, err);
}

int rewind_twin_mark(struct rewind *rewind, struct err *err)
{
    const char *data_directory = rewind->config->data_directory;
    struct control control;

    if (rewind->what->twin != TWIN_POSITION)
        return 0;
    int failed = control_read(data_directory, &control, err);
    return failed ? failed : history_move_ends(data_directory, control.timeline, rewind->what->fork, err);
}
