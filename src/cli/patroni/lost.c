/*
 * lost.c - says what to do if a host is lost in the middle of a move, when no manager would replace the primary.
 *
 * Silence does not prove that a host is off, so only the operator can take these steps. A leader that has registered
 * starts its server at a boot, whatever Patroni has done meanwhile.
 */
#include "cli/patroni/move.h"

#include "base/shell.h"
#include "cli/say.h"

static struct advice lost_resume(const struct move *move)
{
    return advice_here("patronictl -c %s resume", shell_word(move->record.file).text);
}

void lost_mention_leader(struct move *move)
{
    const char *leader = move->record.plan.leader;

    if (move->has_warned_of_leader || move_leads(move) || move_is_member(move) || !gate_host_is_silent(move, leader))
        return;
    move->has_warned_of_leader = true;
    say_advice(SAY_WARNING, advice_anywhere("rmctl migrate --undo --force"),
               "the leader %s does not answer, and nothing replaces it during the move. If its host is lost, make sure "
               "that it stays off, end the commands on the other hosts, and on each of them run",
               leader);
    say_advice(SAY_HINT, lost_resume(move), "to let Patroni promote a replica afterwards, run");
}

bool lost_mention_member(const struct move *move, const char *name)
{
    if (!gate_host_is_silent(move, name))
        return false;
    say_advice(SAY_WARNING, lost_resume(move),
               "Patroni stays paused, because %s does not answer. If its host is lost, make sure that it stays off. "
               "When all other hosts have returned, run",
               name);
    return true;
}
