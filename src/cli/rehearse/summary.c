/* summary.c - see summary.h. */
#include "cli/rehearse/summary.h"

#include <jansson.h>

#include "base/clock.h"
#include "core/words/units.h"

static const struct verdict {
    const char *name;
    const char *text;
    int exit_status;
} passed = { "passed", "PASSED", 0 },
  lost = { "commits_lost", "FAILED: acknowledged commits were lost", EXIT_COMMITS_LOST },
  too_long = { "outage_too_long", "FAILED: an outage was longer than the limit", EXIT_OUTAGE_TOO_LONG },
  unchecked = { "not_checked", "NOT KNOWN: the rows could not be checked at the end", 11 };

static const struct verdict *summary_judge(const struct summary *summary)
{
    if (summary->state.check.lost > 0)
        return &lost;
    if (!summary->state.check_is_final)
        return &unchecked;
    return summary->max_outage_us != 0 && summary->ledger->longest_us > summary->max_outage_us ? &too_long : &passed;
}

int summary_exit_status(const struct summary *summary)
{
    return summary_judge(summary)->exit_status;
}

static struct label summary_time(const struct summary *summary, int64_t at_us)
{
    return clock_wall_text(at_us + summary->wall_offset_us);
}

/* -- text --------------------------------------------------------------------------------------------------------- */

static struct label summary_seconds(int64_t us)
{
    return label_of("%.2f s", (double)us / 1e6);
}

static void summary_print_server(const char *title, const struct answering_server *server, FILE *out)
{
    const bool differs = server->address[0] && strcmp(server->host, server->address) != 0;

    (void)fprintf(out, "  %-7s %s%s%s%s, timeline %" PRIu32 ", started %.19s\n", title, server->host,
                  differs ? " (server " : "", differs ? server->address : "", differs ? ")" : "", server->timeline,
                  server->started);
}

void summary_print_outage(const struct summary *summary, size_t index, const struct outage *outage, FILE *out)
{
    (void)fprintf(out, "Outage %zu: no commit for %s%s from %s\n", index + 1, outage->is_open ? "at least " : "",
                  summary_seconds(outage->length_us).text, summary_time(summary, outage->begun_us).text);
    (void)fprintf(out, "  error:  %s\n", outage->error[0] ? outage->error : "none, the commit has waited");
    summary_print_server("before:", &outage->before, out);
    if (outage->is_open)
        (void)fputs("  after:  no server had answered when the rehearsal ended\n", out);
    else
        summary_print_server("after:", &outage->after, out);
}

void summary_print_check(const struct row_check *check, FILE *out)
{
    if (check->lost == 0)
        (void)fprintf(out, "Checked: all %" PRIu64 " acknowledged rows are there\n", check->acknowledged);
    else
        (void)fprintf(out,
                      "Checked: %" PRIu64 " of %" PRIu64 " acknowledged rows are LOST, between rows %" PRIu64
                      " and %" PRIu64 "\n",
                      check->lost, check->acknowledged, check->first_lost, check->last_lost);
}

static void summary_print_text(const struct summary *summary, FILE *out)
{
    const struct ledger *ledger = summary->ledger;
    const struct client_state *state = &summary->state;

    (void)fprintf(out, "\nRehearsal from %s, for %s\n", summary_time(summary, summary->begun_us).text,
                  duration_text((summary->ended_us - summary->begun_us) / 1000).text);
    (void)fprintf(out, "  Connection:           %s\n", summary->conninfo);
    (void)fprintf(out, "  Acknowledged commits: %" PRIu64 ", with synchronous_commit = %s\n", ledger->acknowledged,
                  state->synchronous_commit.text);
    if (state->check_is_final || state->check.lost > 0)
        (void)fprintf(out, "  Lost commits:         %s%" PRIu64 "\n", state->check_is_final ? "" : "at least ",
                      state->check.lost);
    else
        (void)fputs("  Lost commits:         not known\n", out);
    (void)fprintf(out, "  Unanswered commits:   %" PRIu64, ledger->unanswered);
    if (ledger->unanswered > 0 && state->check_is_final)
        (void)fprintf(out, ", of which the server has %" PRIu64, state->check.unanswered_present);
    (void)fprintf(out, "\n  Outages:              %zu", ledger->outage_count);
    if (ledger->outage_count > 0)
        (void)fprintf(out, ", the longest %s, in all %s", summary_seconds(ledger->longest_us).text,
                      summary_seconds(ledger->total_us).text);
    if (summary->max_outage_us != 0)
        (void)fprintf(out, " (the limit is %s)", summary_seconds(summary->max_outage_us).text);
    (void)fputc('\n', out);
    for (size_t i = 0; ledger_outage(ledger, i); i++) {
        const struct outage *outage = ledger_outage(ledger, i);
        (void)fprintf(out, "    %s  %s%s\n", summary_time(summary, outage->begun_us).text,
                      summary_seconds(outage->length_us).text, outage->is_open ? ", and had not ended" : "");
    }
    (void)fprintf(out, "  Result:               %s\n", summary_judge(summary)->text);
}

/* -- JSON --------------------------------------------------------------------------------------------------------- */

/* Null for an empty text, and for one that is not UTF-8. */
static json_t *summary_json_text(const char *text)
{
    json_t *value = text[0] ? json_string(text) : NULL;

    return value ? value : json_null();
}

static json_t *summary_json_number(bool is_known, int64_t number)
{
    return is_known ? json_integer(number) : json_null();
}

static json_t *summary_json_server(const struct answering_server *server)
{
    return json_pack("{s:o, s:o, s:I, s:o}", "host", summary_json_text(server->host), "address",
                     summary_json_text(server->address), "timeline", (json_int_t)server->timeline, "started",
                     summary_json_text(server->started));
}

static json_t *summary_json_outages(const struct summary *summary)
{
    json_t *list = json_array();

    for (size_t i = 0; ledger_outage(summary->ledger, i); i++) {
        const struct outage *outage = ledger_outage(summary->ledger, i);
        (void)json_array_append_new(
            list, json_pack("{s:s, s:I, s:o, s:o, s:o}", "begun", summary_time(summary, outage->begun_us).text,
                            "duration_ms", (json_int_t)(outage->length_us / 1000), "error",
                            summary_json_text(outage->error), "before", summary_json_server(&outage->before), "after",
                            outage->is_open ? json_null() : summary_json_server(&outage->after)));
    }
    return list;
}

static void summary_print_json(const struct summary *summary, FILE *out)
{
    const struct ledger *ledger = summary->ledger;
    const struct client_state *state = &summary->state;
    const struct {
        const char *name;
        json_t *value;
    } fields[] = {
        { "result", json_string(summary_judge(summary)->name) },
        { "connection", summary_json_text(summary->conninfo) },
        { "synchronous_commit", summary_json_text(state->synchronous_commit.text) },
        { "begun", json_string(summary_time(summary, summary->begun_us).text) },
        { "duration_ms", json_integer((summary->ended_us - summary->begun_us) / 1000) },
        { "acknowledged", json_integer((json_int_t)ledger->acknowledged) },
        { "lost", summary_json_number(state->check_is_final || state->check.lost > 0, (int64_t)state->check.lost) },
        { "unanswered", json_integer((json_int_t)ledger->unanswered) },
        { "unanswered_present", summary_json_number(state->check_is_final, (int64_t)state->check.unanswered_present) },
        { "outage_count", json_integer((json_int_t)ledger->outage_count) },
        { "longest_outage_ms", json_integer(ledger->longest_us / 1000) },
        { "max_outage_ms", summary_json_number(summary->max_outage_us != 0, summary->max_outage_us / 1000) },
        { "outages", summary_json_outages(summary) },
        { "table_left", summary_json_text(state->table.text) },
    };
    json_auto_t *object = json_object();

    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        (void)json_object_set_new(object, fields[i].name, fields[i].value);
    (void)json_dumpf(object, out, JSON_INDENT(2));
    (void)fputc('\n', out);
}

void summary_print(const struct summary *summary, bool as_json, FILE *out)
{
    if (as_json)
        summary_print_json(summary, out);
    else
        summary_print_text(summary, out);
}
