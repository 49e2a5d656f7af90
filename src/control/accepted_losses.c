/* accepted_losses.c - see accepted_losses.h. */
#include "control/accepted_losses.h"

#include "core/data/losses.h"

void accepted_losses_step(struct request *request, const char *value, const char *old)
{
    const struct shared_parameters *shared = &manager_snapshot(request->control->manager).cluster->shared;
    struct err err = { 0 };
    uint32_t wanted = 0;

    if (losses_read_of_switchover(value, &wanted, &err) < 0) {
        request_refuse(request, ERR_CONFIG, NULL, "%s", err.text);
        return;
    }
    if (wanted == losses_accepted_in(shared)) {
        request_answer(request, json_pack("{s:s, s:s, s:s}", "name", ACCEPTED_LOSSES_SETTING, "value",
                                          losses_text(wanted).text, "old", old));
        return;
    }
    struct command command = {
        .kind = COMMAND_PARAMETER,
        .parameter = { .row.name = ACCEPTED_LOSSES_PARAMETER, .remove = wanted == 0, .version = shared->version },
    };
    (void)text_copy(command.parameter.row.value, sizeof command.parameter.row.value, losses_text(wanted).text);
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}
