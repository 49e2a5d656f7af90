/* trust_choice.c - see trust_choice.h. */
#include "control/trust_choice.h"

bool trust_choice_step(struct request *request, struct trust_choice choice, bool trusted)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct command command;
    struct err err = { 0 };

    if (trust_is_listed(cluster, choice) == trusted)
        return true;
    if (trust_make_command(cluster, choice, trusted, &command, &err) < 0) {
        request_fail(request, &err, NULL);
        return false;
    }
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
    return false;
}
