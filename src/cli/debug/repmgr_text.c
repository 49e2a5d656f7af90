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

static void repmgr_put_rows(const char *heading, const struct repmgr_row *rows, FILE *out)
{
    bool numbered = rows == repmgr_statuses;

    fprintf(out, "\n## %s\n| repmgr | raftmgr | |\n|---|---|---|\n", heading);
    for (; rows->name; rows++) {
        fputs("| ", out);
        if (numbered)
            fprintf(out, "%d ", rows->number);
        fprintf(out, "`%s` | %s | ", rows->name, answers[rows->answer]);
        repmgr_put_text(rows->text, out);
        fputs(rows->text[0] ? " |\n" : "|\n", out);
    }
}

static void repmgr_put_options(FILE *out)
{
    fputs(
        "\n## Options\nEach command takes the options that it has in repmgr. An option of other commands causes a "
        "warning, as in repmgr.\nAn option of raftmgr is refused if ignoring it would change the result, such as "
        "`--on` for `standby switchover`.\n`--dry-run` is an error where the command does not have it: repmgr would do "
        "for real what was meant as a check.\n"
        "\nWhere raftmgr has no use for an option, the command accepts it, and says why it is not needed.\n"
        "For options of a connection it does so only with `-L DEBUG`.\n"
        "\n| option | reason |\n|---|---|\n",
        out);
    for (int id = 0; id < OPTION_COUNT; id++)
        if (repmgr_why_unneeded(id))
            fprintf(out, "| `--%s` | %s |\n", command_option_name(id), repmgr_why_unneeded(id));
}

static void repmgr_put_parameters(FILE *out)
{
    const struct setting *row;
    const char *why;
    const char *name;

    fputs("\n## Parameters\nAll parameters that these tables do not name have the same name in `raftmgr.conf`, and do "
          "the same or more.\n"
          "\n| works differently | how |\n|---|---|\n"
          "| `failover` | the default is `automatic`, and repmgr's is `manual`. `rmctl migrate` keeps the value that "
          "was in effect |\n",
          out);
    for (size_t i = 0; (row = settings_row(i)); i++)
        if (migrate_difference(row->name))
            fprintf(out, "| `%s` | %s |\n", row->name, migrate_difference(row->name));
    fputs("\n| has no effect | reason |\n|---|---|\n", out);
    for (size_t i = 0; (name = settings_repmgr_row(i, &why)); i++)
        if (*why)
            fprintf(out, "| `%s` | %s |\n", name, why);
}

void reference_repmgr(FILE *out)
{
    repmgr_put_rows("Commands", repmgr_actions, out);
    repmgr_put_options(out);
    repmgr_put_parameters(out);
    repmgr_put_rows("Events", repmgr_events, out);
    repmgr_put_rows("Exit statuses", repmgr_statuses, out);
}
