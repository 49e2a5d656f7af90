/* remove_old.c - ACT_REMOVE_OLD: removes what clones and rewinds have kept. After an interruption it goes on. */
#include "pg/actions/procedures.h"
#include "pg/clone/old_data.h"

static int remove_old_next(struct action *action, struct err *err);

static int remove_old_ended(struct action *action, const struct child_end *end, struct err *err)
{
    return end->problem[0] ? err_set(err, ERR_SYSTEM, "%s", end->problem) : remove_old_next(action, err);
}

static int remove_old_next(struct action *action, struct err *err)
{
    struct old_data *old = action->state;
    const char *argv[OLD_DATA_MAX + 5] = { "rm", "-rf", "--one-file-system", "--" };

    old_data_find(action->config, action->what.with_diverged, old);
    int failed = old_data_check_unused(old, err);
    if (failed || old->count == 0)
        return failed;
    for (unsigned i = 0; i < old->count; i++)
        argv[i + 4] = old->paths[i];
    return action_run(action, argv, NULL, remove_old_ended);
}

static const struct step remove_old_steps[] = {
    { "removing old data", remove_old_next, ALWAYS },
};

const struct procedure remove_old_procedure = { remove_old_steps, ARRAY_LEN(remove_old_steps), sizeof(struct old_data),
                                                NULL };
