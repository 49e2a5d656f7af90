/* page.c - see page.h. */
#include "http/page.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/json_text.h"
#include "base/path.h"
#include "base/utf8.h"
#include "core/words/source_words.h"
#include "core/words/units.h"
#include "core/words/update_words.h"
#include "view/backups.h"
#include "view/change.h"
#include "view/source_view.h"
#include "view/waits_json.h"

#define PLOT_HEIGHT 100
#define COLOURS 4
#define LAG_LOW 65536 /* the plot reaches at least so far */

/* page.html, line by line. */
static const char *const page_lines[] = {
#include "http/page.inc"
};

/* Texts of the cluster may contain anything. */
static void page_put(FILE *out, const char *text)
{
    const char *end = text + strlen(text);

    while (text < end) {
        const char *letter = text;
        const uint32_t code = utf8_next(&text, end);
        if (code == '&')
            (void)fputs("&amp;", out);
        else if (code == '<')
            (void)fputs("&lt;", out);
        else if (code == '>')
            (void)fputs("&gt;", out);
        else if (code == '"')
            (void)fputs("&quot;", out);
        else if (code == UTF8_INVALID)
            (void)fputc('?', out);
        else
            (void)fwrite(letter, 1, (size_t)(text - letter), out);
    }
}

static void page_put_list(FILE *out, const struct notes *notes)
{
    (void)fputs("<ul>\n", out);
    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text)) {
        (void)fputs("<li>", out);
        page_put(out, text);
        (void)fputs("</li>\n", out);
    }
    (void)fputs("</ul>\n", out);
}

static const char *page_name(const struct overview *overview, int32_t node_id)
{
    const struct member *member = cluster_member(overview->cluster, node_id);

    return member ? member->name : "";
}

/* -- the verdict -------------------------------------------------------------------------------------------------- */

static void page_put_outlook(FILE *out, const struct overview *overview)
{
    int32_t next = overview_next_primary(overview, NULL);

    if (!overview->takes_part)
        return;
    (void)fprintf(out, "<p>Can the cluster %s one more failure? ",
                  cluster_follows(overview->cluster) ? "still be promoted after" : "survive");
    if (overview->survives_one_more) {
        (void)fputs("<b class=\"good-text\">Yes.</b>", out);
    } else {
        (void)fputs("<b class=\"warn-text\">No:</b> ", out);
        page_put(out, overview->survives_why);
    }
    (void)fputs("</p>\n", out);
    if (next == 0 || overview->operation.agreed)
        return;
    (void)fputs("<p>If the primary fails, ", out);
    page_put(out, page_name(overview, next));
    (void)fputs(" replaces it.</p>\n", out);
}

static void page_put_broken_libraries(FILE *out, const struct overview *overview)
{
    for (const struct overview_member *row = overview->members; row < overview->members + overview->member_count;
         row++) {
        if (!row->report || row->report->binaries != BINARIES_INCOMPATIBLE)
            continue;
        (void)fputs("<p class=\"warn-text\">", out);
        page_put(out, text_of(LIBRARIES_FAIL, row->member->name).text);
        (void)fputs("</p>\n", out);
    }
}

static void page_put_source(FILE *out, const struct overview *overview)
{
    const struct source_view source = source_view_make(overview->facts);
    const struct lsn checkpoint = overview->cluster->following.demoted_at;

    (void)fputs("<p>Source: ", out);
    page_put(out, source_words_contact(source.archive, source.host ? source.host : "", source.end.timeline.no,
                                       source.contact_ms)
                      .text);
    (void)fprintf(out, "</p>\n<p>Lag behind the source: %s", source_words_lag(source.lag.bytes, source.lag.ms).text);
    if (source.lag.age_ms != NOT_KNOWN)
        (void)fprintf(out, " (measured %s ago)", duration_text(source.lag.age_ms).text);
    (void)fputs("</p>\n", out);
    if (checkpoint.at != 0)
        (void)fprintf(out, "<p>Shutdown checkpoint of this cluster's demotion: <code>%s</code></p>\n",
                      lsn_to_text(checkpoint).text);
}

static void page_put_verdict(FILE *out, const struct overview *overview)
{
    static const char *const classes[] = { [TONE_GOOD] = "good", [TONE_WARNING] = "warn", [TONE_BAD] = "bad" };
    const struct headline headline = overview_headline(overview);

    (void)fprintf(out, "<header class=\"%s\"><h1>", classes[headline.tone]);
    page_put(out, headline.text);
    (void)fputs(".</h1>\n", out);
    if (headline.kind == HEADLINE_UNKNOWN)
        (void)fputs("<p>Other nodes may know more.</p>\n", out);
    page_put_broken_libraries(out, overview);
    if (overview->waiting_for) {
        (void)fputs("<p>This node waits for: ", out);
        page_put(out, overview->waiting_for);
        (void)fputs("</p>\n", out);
    }
    if (overview->founded && overview->cluster->pause != PAUSE_OFF)
        (void)fputs("<p class=\"warn-text\">Failover is paused. <code>rmctl unpause</code> ends the pause.</p>\n", out);
    if (overview->founded && cluster_follows(overview->cluster))
        page_put_source(out, overview);
    page_put_outlook(out, overview);
    (void)fputs("</header>\n", out);
}

static void page_name_operation(FILE *out, const struct overview *overview)
{
    const struct overview_operation *operation = &overview->operation;
    char text[NOTE_SIZE];

    if (overview_change_pauses(overview->cluster)) {
        page_put(out, overview_change_text(overview->cluster, text));
        return;
    }
    (void)fprintf(out, "%s%s", operation->kind,
                  operation->from == 0                 ? ""
                  : cluster_demotes(overview->cluster) ? " of "
                                                       : " from ");
    page_put(out, page_name(overview, operation->from));
    if (operation->node_id != 0) {
        (void)fputs(operation->from != 0 ? " to " : " of ", out);
        page_put(out, page_name(overview, operation->node_id));
    }
}

static void page_put_operation(FILE *out, const struct overview *overview)
{
    const struct overview_operation *operation = &overview->operation;

    if (!operation->agreed)
        return;
    (void)fprintf(out, "<section><h2>%s: ", operation->needs_operator ? "Waiting" : "In progress");
    page_name_operation(out, overview);
    (void)fprintf(out, ", for %s</h2>\n<p>Now: ", duration_text(operation->since_ms).text);
    page_put(out, operation->waiting_for);
    (void)fputs("</p>\n", out);
    page_put_list(out, &operation->why);
    (void)fputs("</section>\n", out);
}

/* Writes a text of a wait between two pieces of markup. Returns false, and writes nothing, if the wait has none. */
static bool page_put_field(FILE *out, const char *before, const json_t *wait, const char *key, const char *after)
{
    const char *text = json_text(json_object_get(wait, key));

    if (!text[0])
        return false;
    (void)fputs(before, out);
    page_put(out, text);
    (void)fputs(after, out);
    return true;
}

/* Shows the same rows as rmctl status. */
static void page_put_waits(FILE *out, const struct overview *overview)
{
    json_auto_t *waits = waits_json(overview->facts);

    for (size_t i = 0; i < json_array_size(waits); i++) {
        const json_t *wait = json_array_get(waits, i);
        int64_t left_ms = json_integer_value(json_object_get(wait, "left_ms"));
        (void)fputs("<section><h2>Waiting: ", out);
        page_put(out, page_name(overview, (int32_t)json_integer_value(json_object_get(wait, "node_id"))));
        (void)page_put_field(out, ": ", wait, "text", "</h2>\n");
        bool limited = page_put_field(out, "<p>Limit: ", wait, "limit", "");
        if (limited && left_ms > 0)
            (void)fprintf(out, " (%s left)", duration_text((left_ms + 999) / 1000 * 1000).text);
        (void)page_put_field(out, limited ? ". Then " : "<p>An operator is needed: ", wait, "then", ".");
        (void)page_put_field(out, " To end the wait, run <code>", wait, "command", "</code>");
        (void)page_put_field(out, " on ", wait, "run_on", "");
        (void)fputs("</p></section>\n", out);
    }
}

static void page_put_backups(FILE *out, const struct overview *overview)
{
    char text[BACKUPS_TEXT_SIZE];

    if (!backups_text(overview, text)[0])
        return;
    (void)fputs("<section><h2>Backups</h2>\n<p>Last backup: ", out);
    page_put(out, text);
    (void)fputs(".</p></section>\n", out);
}

static void page_put_notes(FILE *out, const struct overview *overview)
{
    if (overview->notes.count == 0)
        return;
    (void)fputs("<section><h2>Notes</h2>\n", out);
    page_put_list(out, &overview->notes);
    (void)fputs("</section>\n", out);
}

static void page_put_problems(FILE *out, const struct overview *overview)
{
    if (overview->problems.count == 0)
        return;
    (void)fputs("<section><h2 class=\"warn-text\">Problems</h2>\n", out);
    page_put_list(out, &overview->problems);
    (void)fputs("</section>\n", out);
}

/* -- the nodes ---------------------------------------------------------------------------------------------------- */

static const char *page_receives(const struct status_facts *facts, const struct overview_member *row)
{
    if (strcmp(row->role, "standby") != 0)
        return "";
    if (!row->streaming)
        return source_view_follower(facts, row->member).follows ? "from archive" : "no";
    return row->synchronous ? "synchronous" : "yes";
}

/* The name leads to the page of that node. */
static void page_put_link(FILE *out, const struct status_facts *facts, const struct member *member)
{
    char url[2 * ADDRESS_SIZE];

    status_http_url(facts, member, "/ui", url, sizeof url);
    (void)fputs("<a href=\"", out);
    page_put(out, url);
    (void)fputs("\">", out);
    page_put(out, member->name);
    (void)fputs("</a>", out);
}

static void page_put_member(FILE *out, const struct status_facts *facts, const struct overview_member *row,
                            bool location)
{
    char lag[96] = "";
    char lease[48] = "";

    if (cluster_follows(status_cluster(facts)) && row->member->kind == NODE_DATA)
        (void)text_copy(lag, sizeof lag, source_words_lag(row->lag_bytes, row->lag_ms).text);
    else if (row->lag_bytes != NOT_KNOWN)
        (void)text_copy(lag, sizeof lag, bytes_text(row->lag_bytes).text);
    if (row->lease_left_ms != NOT_KNOWN)
        (void)text_copy(lease, sizeof lease, duration_text(row->lease_left_ms).text);
    (void)fputs("<tr><th scope=\"row\">", out);
    page_put_link(out, facts, row->member);
    (void)fprintf(out, "</th><td data-name=\"Role\">%s</td><td data-name=\"State\"%s>%s",
                  row->former_primary ? "former primary" : row->role, row->report ? "" : " class=\"bad-text\"",
                  row->state);
    if (row->member->replication.noloadbalance && strcmp(row->role, "primary") != 0)
        (void)fputs(", drained (noloadbalance)", out);
    if (row->problems.count != 0) {
        (void)fputs("\n<div class=\"warn-text\">", out);
        page_put_list(out, &row->problems);
        (void)fputs("</div>", out);
    }
    (void)fprintf(out,
                  "</td><td data-name=\"Receives WAL\">%s</td><td data-name=\"Lag\">%s</td>"
                  "<td data-name=\"Lease\">%s%s</td>",
                  page_receives(facts, row), lag, lease, lease[0] ? " left" : "");
    if (location) {
        (void)fputs("<td data-name=\"Location\">", out);
        page_put(out, row->member->location);
        (void)fputs("</td>", out);
    }
    (void)fputs("</tr>\n", out);
}

static void page_put_members(FILE *out, const struct overview *overview)
{
    bool locations = false;

    if (overview->member_count == 0)
        return;
    for (uint32_t i = 1; i < overview->member_count; i++)
        locations |= strcmp(overview->members[i].member->location, overview->members[0].member->location) != 0;
    (void)fputs("<section class=\"nodes\"><h2>Nodes</h2>\n<table>\n<thead><tr><th scope=\"col\">Node</th><th "
                "scope=\"col\">Role</th>"
                "<th scope=\"col\">State</th><th scope=\"col\">Receives WAL</th><th scope=\"col\">Lag</th>"
                "<th scope=\"col\">Lease</th>",
                out);
    (void)fprintf(out, "%s</tr></thead>\n<tbody>\n", locations ? "<th scope=\"col\">Location</th>" : "");
    for (uint32_t i = 0; i < overview->member_count; i++)
        page_put_member(out, overview->facts, &overview->members[i], locations);
    (void)fputs("</tbody></table></section>\n", out);
}

/* -- the plot ----------------------------------------------------------------------------------------------------- */

/* The line has a gap wherever nothing is known. */
static void page_put_line(FILE *out, const struct lag_history *lag, const struct lag_series *series, uint32_t colour,
                          int64_t top)
{
    bool drawn = false;

    (void)fprintf(out, "<path class=\"k%" PRIu32 "\" d=\"", colour);
    for (uint32_t age = LAG_SAMPLES; age > 0; age--) {
        int64_t bytes = lag_history_bytes(lag, series, age - 1);
        if (bytes != NOT_KNOWN)
            (void)fprintf(out, "%c%" PRIu32 " %.1f", drawn ? 'L' : 'M', LAG_SAMPLES - age,
                          PLOT_HEIGHT - (double)PLOT_HEIGHT * (double)bytes / (double)top);
        drawn = bytes != NOT_KNOWN;
    }
    (void)fputs("\"/>", out);
}

/* The greatest lag that the plot has to show. */
static int64_t page_lag_top(const struct overview *overview, const struct lag_history *lag)
{
    int64_t top = LAG_LOW;

    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct lag_series *series = lag_history_find(lag, overview->members[i].member->node_id);
        for (uint32_t age = 0; series && age < LAG_SAMPLES; age++)
            if (lag_history_bytes(lag, series, age) > top)
                top = lag_history_bytes(lag, series, age);
    }
    return top;
}

static void page_put_plot(FILE *out, const struct overview *overview, const struct lag_history *lag)
{
    int64_t top = page_lag_top(overview, lag);

    if (lag->count == 0 || overview->member_count == 0)
        return;
    (void)fprintf(out,
                  "<section><h2>Behind the %s</h2>\n<figure><div class=\"axis\"><span>%s</span></div>\n"
                  "<svg viewBox=\"0 0 %d %d\" preserveAspectRatio=\"none\" role=\"img\" "
                  "aria-label=\"Lag of each standby in the last minutes\">",
                  cluster_follows(overview->cluster) ? "source" : "primary", bytes_text(top).text, LAG_SAMPLES - 1,
                  PLOT_HEIGHT);
    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct lag_series *series = lag_history_find(lag, overview->members[i].member->node_id);
        if (series)
            page_put_line(out, lag, series, i % COLOURS, top);
    }
    (void)fprintf(out, "</svg>\n<div class=\"axis\"><span>%lld min ago</span><span>now</span></div><figcaption>",
                  LAG_SAMPLES * (long long)LAG_INTERVAL_US / 60000000);
    for (uint32_t i = 0; i < overview->member_count; i++) {
        if (!lag_history_find(lag, overview->members[i].member->node_id))
            continue;
        (void)fprintf(
            out, "<span class=\"key\"><svg viewBox=\"0 0 32 12\"><path class=\"k%" PRIu32 "\" d=\"M0 6H32\"/></svg> ",
            i % COLOURS);
        page_put(out, overview->members[i].member->name);
        (void)fputs("</span>", out);
    }
    (void)fputs("</figcaption></figure></section>\n", out);
}

/* -- the events --------------------------------------------------------------------------------------------------- */

/* "2026-01-31 12:34:56 UTC" */
static void page_put_moment(FILE *out, int64_t wall_us)
{
    (void)fprintf(out, "<time>%.19s UTC</time>", clock_wall_text(wall_us).text);
}

/* Puts the node's name first if the stored text lacks it, as that of a changed setting does. */
static void page_put_event(FILE *out, const struct cluster *cluster, const struct record *record)
{
    const struct member *member = cluster_member(cluster, record->node_id);

    if (member && (record->kind == RECORD_MEMBER_SET || !strstr(record->text, member->name))) {
        page_put(out, member->name);
        (void)fputs(": ", out);
    } else if (!member && record->kind == RECORD_MEMBER_SET) {
        (void)fprintf(out, "node %" PRId32 ": ", record->node_id);
    }
    page_put(out, record->text[0] ? record_words(record).text : record_name(record->kind));
}

static void page_put_events(FILE *out, const struct overview *overview)
{
    if (overview->history_count == 0)
        return;
    (void)fputs("<section><h2>Events</h2>\n<ol class=\"events\">\n", out);
    for (uint32_t i = 0; i < overview->history_count; i++) {
        (void)fputs("<li>", out);
        page_put_moment(out, overview->history[i]->wall_us);
        (void)fputs("<span>", out);
        page_put_event(out, overview->cluster, overview->history[i]);
        (void)fputs("</span></li>\n", out);
    }
    (void)fputs("</ol></section>\n", out);
}

static void page_put_state(FILE *out, const struct status_facts *facts, const struct lag_history *lag)
{
    struct overview overview;

    overview_make(facts, &overview);
    page_put_verdict(out, &overview);
    page_put_operation(out, &overview);
    page_put_waits(out, &overview);
    page_put_problems(out, &overview);
    page_put_members(out, &overview);
    page_put_backups(out, &overview);
    page_put_notes(out, &overview);
    page_put_plot(out, &overview, lag);
    page_put_events(out, &overview);
    (void)fputs("<footer>As ", out);
    page_put(out, facts->settings->node_name);
    (void)fputs(" sees it, ", out);
    page_put_moment(out, facts->wall_us);
    (void)fputs(".</footer>\n", out);
}

char *page_text(const struct status_facts *facts, const struct lag_history *lag)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(page_lines); i++) {
        if (strcmp(page_lines[i], "<!-- state -->\n") == 0)
            page_put_state(out, facts, lag);
        else
            (void)fputs(page_lines[i], out);
    }
    if (fclose(out) == 0)
        return text;
    free(text);
    return NULL;
}
