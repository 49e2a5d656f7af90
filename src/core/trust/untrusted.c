/* untrusted.c - see untrusted.h. */
#include "core/trust/untrusted.h"

#include "base/text.h"
#include "core/log/codec.h"

#define PROBLEMS_TAKEN 8

/* An operator's terminal shows it. */
static void untrusted_copy_text(char *to, const char *from, size_t size)
{
    (void)text_copy(to, size, from);
    for (; *to; to++)
        if (*to < ' ' || *to > '~')
            *to = '?';
}

/* Accepts only the names that neither decide anything nor bring a command. */
static enum problem_name untrusted_take_name(const struct problem *problem)
{
    const struct problem_row *row = problem_row(problem->name);
    bool harmless = row->course != COURSE_STRANDED && row->offer <= OFFER_LOCAL;

    if (problem->kind == PROBLEM_KIND_NOTE)
        return harmless && row->kind == PROBLEM_KIND_NOTE ? problem->name : PROBLEM_OTHER_NOTE;
    return harmless && row->kind == PROBLEM_KIND_OTHER && row->severity == SEVERITY_WARNING ? problem->name
                                                                                            : PROBLEM_OTHER;
}

/* A field that is added to reports does not count until it is named here. */
static void untrusted_take_report(const struct report *from, struct report *to)
{
    report_clear(to);
    to->node_id = from->node_id;
    to->raft_id = from->raft_id;
    to->start_no = from->start_no;
    to->applied = from->applied;
    to->token = from->token;
    to->hello = from->hello;
    to->leaving = from->leaving;
    to->leaderless = from->leaderless;
    to->reported_lsn = from->reported_lsn;
    to->primary_seen_us = from->primary_seen_us < INT64_MAX / 2 ? from->primary_seen_us : -1;
    to->fence.token = from->fence.token;
    to->fence.grants_over = from->fence.grants_over;
    to->daemon_pid = from->daemon_pid;
    to->watched = from->watched;
    to->reach = from->reach;
    to->contact = from->contact;
    to->service.shut_out = from->service.shut_out;
    to->service.hindered = from->service.hindered & HINDERED(OWN_FILES);
    to->release = from->release;
    to->common = from->common;
    to->notifies = from->notifies;
    to->underway = from->underway;
    to->underway.adding = false;
    untrusted_copy_text(to->release.version, from->release.version, sizeof to->release.version);
    untrusted_copy_text(to->waiting, from->waiting, sizeof to->waiting);
    for (uint32_t i = 0; i < from->problems.count && i < PROBLEMS_TAKEN; i++) {
        char text[TEXT_SIZE];
        untrusted_copy_text(text, from->problems.list[i].text, sizeof text);
        problems_add(&to->problems, untrusted_take_name(&from->problems.list[i]), "%s", text);
    }
}

static void untrusted_judge_command(const struct member *sender, const struct message *message, char *ret_attempt)
{
    struct command command;

    if (command_decode(message->forward.bytes, message->forward.length, &command, NULL) == 0 &&
        (command.raft_id != sender->raft_id || !command_is_harmless(&command, sender)))
        (void)text_print(ret_attempt, NAME_SIZE, "the command '%s'", command_name(command.kind));
}

bool untrusted_take(const struct member *sender, const struct message *message, struct message *ret_taken,
                    char ret_attempt[NAME_SIZE])
{
    ret_attempt[0] = '\0';
    ret_taken->kind = message->kind;
    ret_taken->format = message->format;
    switch (message->kind) {
    case MESSAGE_REPORT:
        untrusted_take_report(&message->report, &ret_taken->report);
        if (message->report.fence.data || message->report.directory.no != 0 || message->report.check.asked != 0)
            (void)text_copy(ret_attempt, NAME_SIZE, "a report of data, or of a value to try");
        break;
    case MESSAGE_LEASE_ASK:
        (void)text_copy(ret_attempt, NAME_SIZE, "a request for the lease");
        break;
    case MESSAGE_TAIL:
        (void)text_copy(ret_attempt, NAME_SIZE, "an offer of WAL");
        break;
    case MESSAGE_LEASE_REPLY:
        ret_taken->reply = message->reply;
        ret_taken->reply.token.no = 0; /* a newer one would stop the primary at once */
        break;
    case MESSAGE_FORWARD:
        ret_taken->forward = message->forward;
        untrusted_judge_command(sender, message, ret_attempt);
        break;
    }
    return ret_attempt[0] == '\0';
}

void untrusted_withhold(struct report *report)
{
    report->check = (struct value_check){ 0 };
    report->traits.known = false;
    report->traits.count = 0;
    report->logins = (struct login_report){ .loaded = report->logins.loaded };
}
