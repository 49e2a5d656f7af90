/* settings_file.c - takes the lines of a configuration file one by one, and then checks the settings as a whole. */
#include "base/text.h"
#include "core/settings/settings.h"

static void settings_add_note(struct settings_reader *reader, enum note_level level, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* If there is no room left, a note replaces the newest of the least important ones. The last place is kept free for
 * the number of those that were left out. */
static void settings_add_note(struct settings_reader *reader, enum note_level level, const char *format, ...)
{
    static const int weights[] = { [NOTE_ERROR] = 3, [NOTE_LOST] = 2, [NOTE_WARNING] = 1, [NOTE_NOTICE] = 0 };
    struct settings_note *added = &reader->notes[reader->note_count];

    reader->error_count += level == NOTE_ERROR;
    if (reader->note_count + 1 < SETTINGS_NOTES_MAX) {
        reader->note_count++;
    } else {
        struct settings_note *least = added = &reader->notes[SETTINGS_NOTES_MAX - 2];
        for (uint32_t i = SETTINGS_NOTES_MAX - 2; i-- > 0;)
            least = weights[reader->notes[i].level] < weights[least->level] ? &reader->notes[i] : least;
        reader->left_out++;
        if (weights[least->level] >= weights[level])
            return;
        memmove(least, least + 1, (size_t)(added - least) * sizeof *least);
    }
    added->level = level;
    TEXT_PRINT_ARGUMENTS(added->text, sizeof added->text, format);
}

void settings_begin(struct settings_reader *reader, struct settings *settings)
{
    settings_init(settings);
    reader->settings = settings;
    reader->error_count = 0;
    reader->note_count = 0;
    reader->left_out = 0;
    reader->literal = false;
}

/* Adds a note about a name that is not a setting of raftmgr. */
static void settings_note_unknown(struct settings_reader *reader, const struct ini_entry *entry)
{
    const char *why = "";
    enum repmgr_meaning meaning = settings_repmgr_meaning(entry->name, entry->value, &why);

    if (meaning == REPMGR_LOST)
        settings_add_note(reader, NOTE_LOST, "%s:%u: repmgr's parameter \"%s\" has no effect: %s", entry->file,
                          entry->line, entry->name, why);
    else if (meaning == REPMGR_UNNEEDED)
        settings_add_note(reader, NOTE_NOTICE, "%s:%u: repmgr's parameter \"%s\" is not needed: %s", entry->file,
                          entry->line, entry->name, why);
    else if (meaning == REPMGR_OBSOLETE)
        settings_add_note(reader, NOTE_WARNING,
                          "%s:%u: parameter \"%s\" is ignored, because repmgr does not have it any more", entry->file,
                          entry->line, entry->name);
    else
        settings_add_note(reader, NOTE_WARNING, "%s:%u: unknown parameter \"%s\" is ignored", entry->file, entry->line,
                          entry->name);
}

int settings_accept(void *context, const struct ini_entry *entry, struct err *err)
{
    struct settings_reader *reader = context;
    const struct setting *row = settings_find(entry->name);
    struct err problem;

    (void)err;
    if (!row) {
        settings_note_unknown(reader, entry);
        return 0;
    }
    /* A daemon that has run with an old value of compatibility must start again after an upgrade. */
    const bool is_optional = row == settings_find("compatibility");
    if (settings_put(reader->settings, row, entry->value, &problem) < 0 ||
        (!reader->literal && settings_doubt(row, entry->value, &problem) < 0))
        settings_add_note(reader, is_optional ? NOTE_WARNING : NOTE_ERROR, "%s:%u: %s%s", entry->file, entry->line,
                          is_optional ? "this line is ignored, because " : "", problem.text);
    settings_in_file(reader->settings, row) = true;
    return 0;
}

int settings_finish(struct settings_reader *reader, struct err *err)
{
    struct err problem;
    char text[TEXT_SIZE];
    const struct settings_note *first = NULL;

    settings_derive(reader->settings);
    if (!reader->error_count && settings_check(reader->settings, &problem) < 0)
        settings_add_note(reader, NOTE_ERROR, "%s", problem.text);
    if (!reader->error_count && settings_policy_check(&reader->settings->policy, &problem) < 0)
        settings_add_note(reader, NOTE_ERROR, "%s", problem.text);
    if (!reader->error_count && settings_policy_warning(&reader->settings->policy, text, sizeof text))
        settings_add_note(reader, NOTE_WARNING, "%s", text);
    if (reader->settings->barman_host[0] && (reader->settings->waldir[0] || reader->settings->tablespace_mapping[0]))
        settings_add_note(
            reader, NOTE_WARNING,
            "clones from Barman are refused while waldir or tablespace_mapping is set: use clone_command");
    if (reader->left_out) {
        struct settings_note *last = &reader->notes[reader->note_count++];
        last->level = NOTE_WARNING;
        (void)text_print(last->text, sizeof last->text, "%u more remarks on this file are not shown", reader->left_out);
    }
    if (!reader->error_count)
        return 0;
    for (uint32_t i = reader->note_count; i-- > 0;)
        if (reader->notes[i].level == NOTE_ERROR)
            first = &reader->notes[i];
    if (reader->error_count > 1)
        return err_set(err, ERR_CONFIG, "%s (and %u more)", first->text, reader->error_count - 1);
    return err_set(err, ERR_CONFIG, "%s", first->text);
}
