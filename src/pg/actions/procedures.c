/* procedures.c - which steps belong to which action. See procedures.h. */
#include "pg/actions/procedures.h"

static const struct procedure *const procedures[] = {
    [ACT_ADOPT] = &adopt_procedure,
    [ACT_START_STANDBY] = &start_standby_procedure,
    [ACT_START_PRIMARY] = &start_primary_procedure,
    [ACT_STOP] = &stop_procedure,
    [ACT_KILL] = &kill_procedure,
    [ACT_CONFIGURE] = &configure_procedure,
    [ACT_DETACH] = &detach_procedure,
    [ACT_PROMOTE] = &promote_procedure,
    [ACT_REWIND] = &rewind_procedure,
    [ACT_CLONE] = &clone_procedure,
    [ACT_SLOTS] = &slots_procedure,
    [ACT_CHECKPOINT] = &checkpoint_procedure,
    [ACT_RECEIVE] = &receive_procedure,
    [ACT_CHECK_CLONE] = &clone_procedure,
    [ACT_REMOVE_OLD] = &remove_old_procedure,
    [ACT_TAKE_BACK] = &take_back_procedure,
};

const struct procedure *procedure_of(enum act_kind kind)
{
    assert(kind > ACT_NONE && (size_t)kind < ARRAY_LEN(procedures));
    return procedures[kind];
}
