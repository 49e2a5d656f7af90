/* ledger.c - see ledger.h. */
#include "cli/rehearse/ledger.h"

void ledger_init(struct ledger *ledger, int64_t long_us)
{
    *ledger = (struct ledger){ .long_us = long_us };
    buf_init(&ledger->outcomes, LEDGER_ROWS_MAX);
    buf_init(&ledger->outages, LEDGER_OUTAGES_MAX * sizeof(struct outage));
}

void ledger_release(struct ledger *ledger)
{
    buf_release(&ledger->outcomes);
    buf_release(&ledger->outages);
}

uint64_t ledger_send(struct ledger *ledger)
{
    const uint8_t outcome = COMMIT_UNANSWERED;

    buf_put(&ledger->outcomes, &outcome, sizeof outcome);
    if (ledger->outcomes.failed)
        return 0;
    ledger->unanswered++;
    return ledger->outcomes.length;
}

static void ledger_end_wait(struct ledger *ledger, bool has_moved, int64_t now_us)
{
    struct outage *outage = &ledger->current;

    outage->length_us = now_us - outage->begun_us;
    if (ledger->acknowledged == 0 || (!has_moved && !outage->error[0] && outage->length_us < ledger->long_us))
        return;
    buf_put(&ledger->outages, outage, sizeof *outage);
    ledger->outage_count++;
    ledger->total_us += outage->length_us;
    ledger->longest_us = outage->length_us > ledger->longest_us ? outage->length_us : ledger->longest_us;
}

void ledger_answer(struct ledger *ledger, enum commit_outcome outcome, const struct answering_server *server,
                   int64_t now_us)
{
    const struct answering_server *before = &ledger->current.before;

    ledger->outcomes.bytes[ledger->outcomes.length - 1] = (uint8_t)outcome;
    ledger->unanswered -= outcome != COMMIT_UNANSWERED;
    if (outcome != COMMIT_ACKNOWLEDGED)
        return;
    ledger->current.after = *server;
    ledger_end_wait(ledger, strcmp(before->started, server->started) != 0 || before->timeline != server->timeline,
                    now_us);
    ledger->acknowledged++;
    ledger->current = (struct outage){ .begun_us = now_us, .before = *server };
}

void ledger_note_error(struct ledger *ledger, const char *text)
{
    if (!ledger->current.error[0])
        (void)text_copy(ledger->current.error, sizeof ledger->current.error, text);
}

void ledger_close(struct ledger *ledger, int64_t now_us)
{
    ledger->current.is_open = true;
    ledger_end_wait(ledger, false, now_us);
}

const struct outage *ledger_outage(const struct ledger *ledger, size_t index)
{
    const struct outage *outages = (const void *)ledger->outages.bytes;

    return index < ledger->outages.length / sizeof *outages ? &outages[index] : NULL;
}

struct row_check ledger_check(const struct ledger *ledger, const uint8_t *present, uint64_t rows)
{
    struct row_check check = { .rows = rows };

    for (uint64_t i = 0; i < rows; i++) {
        const enum commit_outcome outcome = ledger->outcomes.bytes[i];
        check.unanswered_present += outcome == COMMIT_UNANSWERED && present[i];
        check.acknowledged += outcome == COMMIT_ACKNOWLEDGED;
        if (outcome != COMMIT_ACKNOWLEDGED || present[i])
            continue;
        check.first_lost = check.lost++ == 0 ? i + 1 : check.first_lost;
        check.last_lost = i + 1;
    }
    return check;
}
