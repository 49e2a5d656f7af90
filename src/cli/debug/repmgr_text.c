/* repmgr_text.c - prints docs/reference/repmgr.md's tables: repmgr's surface, and what answers it. */
#include "cli/debug/reference_text.h"
#include "cli/repmgr.h"
#include "cli/setup/migrate.h"
#include "core/settings/settings.h"

static const char *const answers[] = {
    [REPMGR_SAME] = "same",
    [REPMGR_BETTER] = "better",
    [REPMGR_REPLACED] = "replaced",
    [REPMGR_REFUSED] = "refused",
};

/* Text with commands in quotes, as Markdown. */
static void repmgr_put_text(const char *text, FILE *out)
{
    for (; *text; text++)
        fputc(*text == '"' ? '`' : *text, out);
}

static bool repmgr_needs_no_row(const struct repmgr_row *row)
{
    return row->answer == REPMGR_SAME && !row->text[0];
}

static void repmgr_put_name(const struct repmgr_row *row, bool numbered, FILE *out)
{
    if (numbered)
        fprintf(out, "%d ", row->number);
    fprintf(out, "`%s`", row->name);
}

static void repmgr_put_rows(const char *heading, const struct repmgr_row *rows, FILE *out)
{
    bool numbered = rows == repmgr_statuses;
    const char *before = "These are the same: ";

    fprintf(out, "\n## %s\n", heading);
    for (const struct repmgr_row *row = rows; row->name; row++)
        if (repmgr_needs_no_row(row)) {
            fputs(before, out);
            repmgr_put_name(row, numbered, out);
            before = ", ";
        }
    fputs(".\n\n| repmgr | raftmgr | |\n|---|---|---|\n", out);
    for (const struct repmgr_row *row = rows; row->name; row++) {
        if (repmgr_needs_no_row(row))
            continue;
        fputs("| ", out);
        repmgr_put_name(row, numbered, out);
        fprintf(out, " | %s | ", answers[row->answer]);
        repmgr_put_text(row->text, out);
        fputs(row->text[0] ? " |\n" : "|\n", out);
    }
}

/* The parameters without an effect. Neighbours that have the same reason share a row. */
static void repmgr_put_unused_parameters(FILE *out)
{
    const char *before = "| ";
    const char *why;
    const char *next;
    const char *name;

    fputs("\n| has no effect | reason |\n|---|---|\n", out);
    for (size_t i = 0; (name = settings_repmgr_row(i, &why)); i++) {
        if (!*why)
            continue;
        bool goes_on = settings_repmgr_row(i + 1, &next) && strcmp(next, why) == 0;
        fprintf(out, "%s`%s`", before, name);
        if (!goes_on)
            fprintf(out, " | %s |\n", why);
        before = goes_on ? ", " : "| ";
    }
}

static void repmgr_put_options(FILE *out)
{
    fputs("\n## Options\nEach command takes the options that it has in repmgr. If raftmgr has no use for one, such as "
          "`--siblings-follow`, the command accepts it and says why.\n"
          "For options of a connection it does so only with `-L DEBUG`. An option of other commands causes a warning, "
          "as in repmgr.\nIt is refused if ignoring it would change the result, as with `--dry-run` for a command "
          "that does not have it.\n",
          out);
}

static void repmgr_put_parameters(FILE *out)
{
    const struct setting *row;

    fputs("\n## Parameters\nAll parameters that these tables do not name have the same name in `raftmgr.conf`, and do "
          "the same or more.\n"
          "\n| works differently | how |\n|---|---|\n"
          "| `failover` | the default is `automatic`, and repmgr's is `manual`. `rmctl migrate` keeps the value that "
          "was in effect |\n",
          out);
    for (size_t i = 0; (row = settings_row(i)); i++)
        if (migrate_difference(row->name))
            fprintf(out, "| `%s` | %s |\n", row->name, migrate_difference(row->name));
    repmgr_put_unused_parameters(out);
}

void reference_repmgr(FILE *out)
{
    repmgr_put_rows("Commands", repmgr_actions, out);
    repmgr_put_options(out);
    repmgr_put_parameters(out);
    repmgr_put_rows("Events", repmgr_events, out);
    repmgr_put_rows("Exit statuses", repmgr_statuses, out);
}
