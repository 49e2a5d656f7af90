/* manifest.c - see manifest.h. */
#include "core/settings/manifest.h"

#include "base/text.h"
#include "base/utf8.h"
#include "core/data/losses.h"
#include "core/settings/member_settings.h"
#include "core/settings/shared_rules.h"
#include "core/trust/witness_trust.h"
#include "core/wal/skipped.h"

/* Rows that record what has happened in this cluster. An export leaves them out, and an import keeps them. */
static const char *const own_records[] = { SKIPPED_REPAIRED_PARAMETER, WITNESS_TRUST_PARAMETER };

#define END_NAME "end"
#define END_VALUE "of settings"
#define END_LINE END_NAME " = '" END_VALUE "'"
#define TWICE "%s is set twice"

bool manifest_is_parameter(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(own_records); i++)
        if (strcmp(name, own_records[i]) == 0)
            return false;
    return !shared_is_rule(name) && strcmp(name, FORMAT_MAX_PARAMETER) != 0 &&
           strcmp(name, ACCEPTED_LOSSES_PARAMETER) != 0;
}

/* -- writing ------------------------------------------------------------------------------------------------------ */

void manifest_of_cluster(const struct cluster *cluster, struct manifest *ret)
{
    *ret = (struct manifest){ .policy = cluster->policy, .common = cluster->common, .shared = cluster->shared };
    for (size_t i = 0; i < ARRAY_LEN(own_records); i++)
        (void)shared_set(&ret->shared, own_records[i], NULL);
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        uint32_t at = ret->member_count++;
        for (; at > 0 && strcmp(ret->members[at - 1].name, member->name) > 0; at--)
            ret->members[at] = ret->members[at - 1];
        (void)text_copy(ret->members[at].name, NAME_SIZE, member->name);
        ret->members[at].values = member_values_of(member);
    }
}

/* What an editor would hide or change is written as an octal escape. */
void manifest_write_line(struct buf *text, const char *name, const char *value)
{
    const char *end = value + strlen(value);
    char escape[8];

    buf_add(text, name);
    buf_add(text, " = '");
    for (const char *next = value; value < end;) {
        uint32_t code = utf8_next(&next, end);
        bool hidden = code == UTF8_INVALID || code < ' ' || utf8_is_control(code) || utf8_is_hidden_blank(code);
        if (code == '\'' || code == '\\')
            buf_put_u8(text, (uint8_t)code);
        for (; value < next && hidden; value++)
            buf_put(text, escape, text_print(escape, sizeof escape, "\\%03o", (unsigned char)*value));
        buf_put(text, value, (size_t)(next - value));
        value = next;
    }
    buf_add(text, "'\n");
}

void manifest_write_common(const struct common_settings *common, struct buf *text)
{
    char value[SETTING_TEXT_SIZE];

    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        for (const char *at = common_get(common, which); *at; at += *at == '\n') {
            at += text_print(value, sizeof value, "%.*s", (int)strcspn(at, "\n"), at);
            manifest_write_line(text, common_name(which), value);
        }
    }
}

static void manifest_write_settings(const struct manifest *manifest, struct buf *text)
{
    struct settings whole = { .policy = manifest->policy };
    struct settings defaults;
    struct shared_parameter held;
    char value[SETTING_TEXT_SIZE];
    char fallback[SETTING_TEXT_SIZE];
    const struct setting *row;

    settings_init(&defaults);
    for (size_t i = 0; (row = settings_row(i)); i++) {
        if (row->scope != SCOPE_CLUSTER)
            continue;
        settings_get(&whole, row, value, sizeof value);
        settings_get(&defaults, row, fallback, sizeof fallback);
        if (strcmp(value, fallback) != 0)
            manifest_write_line(text, row->name, value);
    }
    if (shared_find(&manifest->shared, FORMAT_MAX_PARAMETER, &held))
        manifest_write_line(text, FORMAT_MAX_SETTING, held.value);
    if (shared_find(&manifest->shared, ACCEPTED_LOSSES_PARAMETER, &held))
        manifest_write_line(text, ACCEPTED_LOSSES_SETTING, held.value);
    manifest_write_common(&manifest->common, text);
}

static void manifest_write_member(const struct manifest_member *named, struct buf *text)
{
    struct member member = { .set_by_operator = named->values.which };
    char value[SETTING_TEXT_SIZE];
    char words[TEXT_SIZE];

    member_take_values(&member, &named->values);
    for (size_t i = 0; settings_row(i); i++) {
        if (!member_settings_set(&member, settings_row(i)->name, value, sizeof value))
            continue;
        (void)text_print(words, sizeof words, "%s %s %s", named->name, settings_row(i)->name, value);
        manifest_write_line(text, MANIFEST_MEMBER, words);
    }
}

/* An empty line ends each part that has begun. */
static void manifest_end_part(struct buf *text)
{
    if (!text->failed && memcmp(text->bytes + text->length - 2, "\n\n", 2) != 0)
        buf_put_u8(text, '\n');
}

void manifest_write(const struct manifest *manifest, struct buf *text)
{
    struct shared_parameter row;
    char name[INI_NAME_SIZE];

    buf_add(text, MANIFEST_HEAD "\n\n");
    manifest_write_settings(manifest, text);
    manifest_end_part(text);
    for (uint32_t i = 0; i < manifest->member_count; i++)
        manifest_write_member(&manifest->members[i], text);
    manifest_end_part(text);
    for (const char *at = shared_next(manifest->shared.text, &row); at; at = shared_next(at, &row)) {
        (void)text_print(name, sizeof name, MANIFEST_PARAMETER "%s", row.name);
        if (manifest_is_parameter(row.name))
            manifest_write_line(text, name, row.value);
    }
    manifest_end_part(text);
    for (const char *at = shared_next_rule(manifest->shared.text, &row); at; at = shared_next_rule(at, &row))
        manifest_write_line(text, MANIFEST_RULE, row.value);
    manifest_end_part(text);
    manifest_write_line(text, END_NAME, END_VALUE);
}

/* -- reading ------------------------------------------------------------------------------------------------------ */

void manifest_begin(struct manifest *manifest)
{
    memset(manifest, 0, sizeof *manifest);
    settings_policy_init(&manifest->policy);
}

static int manifest_put_shared(struct manifest *manifest, const struct shared_parameter *row, const char *shown,
                               struct err *err)
{
    struct shared_parameter earlier;

    if (shared_find(&manifest->shared, row->name, &earlier))
        return err_set(err, ERR_CONFIG, TWICE, shown);
    if (!shared_set(&manifest->shared, row->name, row->value))
        return err_set(err, ERR_CONFIG, "%s", SHARED_ROOM_TEXT);
    return 0;
}

bool manifest_read_parameter(const struct ini_entry *entry, struct shared_parameter *ret)
{
    if (strncmp(entry->name, MANIFEST_PARAMETER, strlen(MANIFEST_PARAMETER)) != 0)
        return false;
    if (!text_copy(ret->name, sizeof ret->name, entry->name + strlen(MANIFEST_PARAMETER)))
        ret->name[0] = '\0';
    for (char *at = ret->name; *at; at++)
        *at = text_lower_letter(*at);
    (void)text_copy(ret->value, sizeof ret->value, entry->value);
    return true;
}

static int manifest_take_parameter(struct manifest *manifest, const struct ini_entry *entry,
                                   const struct shared_parameter *row, struct err *err)
{
    if (!shared_name_is_valid(row->name) || !manifest_is_parameter(row->name))
        return err_set(err, ERR_CONFIG, "'%s' is not a parameter name", entry->name);
    if (!shared_value_is_valid(entry->value))
        return err_set(err, ERR_CONFIG, "the value of %s has a control character, or more than %d bytes", row->name,
                       SHARED_VALUE_SIZE - 1);
    return manifest_put_shared(manifest, row, row->name, err);
}

static int manifest_take_rule(struct manifest *manifest, const char *value, struct err *err)
{
    struct shared_parameter row;
    const char *wrong = shared_tidy_rule(value, row.value);

    if (wrong)
        return err_set(err, ERR_CONFIG, "this is not a rule of pg_hba.conf: %s", wrong);
    (void)shared_find_rule(&manifest->shared, &row);
    return manifest_put_shared(manifest, &row, "this rule", err);
}

static int manifest_take_format(struct manifest *manifest, const char *value, struct err *err)
{
    struct shared_parameter row = { .name = FORMAT_MAX_PARAMETER, .value = { value[0] } };

    if (text_is_same(value, "none"))
        return 0;
    if (value[0] < '0' + (int)FORMAT_OLDEST || value[0] > '0' + (int)FORMAT_NEWEST || value[1])
        return err_set(err, ERR_CONFIG, FORMAT_MAX_SETTING " can only be none");
    return manifest_put_shared(manifest, &row, FORMAT_MAX_SETTING, err);
}

static int manifest_take_losses(struct manifest *manifest, const char *value, struct err *err)
{
    struct shared_parameter row = { .name = ACCEPTED_LOSSES_PARAMETER };
    uint32_t bits = 0;

    int failed = losses_read_of_switchover(value, &bits, err);
    (void)text_copy(row.value, sizeof row.value, losses_text(bits).text);
    return failed || bits == 0 ? failed : manifest_put_shared(manifest, &row, ACCEPTED_LOSSES_SETTING, err);
}

const struct manifest_member *manifest_find_member(const struct manifest *manifest, const char *name)
{
    for (uint32_t i = 0; i < manifest->member_count; i++)
        if (text_is_same(manifest->members[i].name, name))
            return &manifest->members[i];
    return NULL;
}

/* Copies the next word, and moves *at behind the blanks that follow it. False: there is none that fits. */
static bool manifest_next_word(const char **at, char ret_word[NAME_SIZE])
{
    size_t length = strcspn(*at, " ");

    (void)snprintf(ret_word, NAME_SIZE, "%.*s", (int)length, *at);
    *at += length + strspn(*at + length, " ");
    return length > 0 && length < NAME_SIZE;
}

static int manifest_take_member(struct manifest *manifest, const char *value, struct err *err)
{
    struct command_member_set set = { 0 };
    struct member member = { 0 };
    char name[NAME_SIZE];

    if (!manifest_next_word(&value, member.name) || !name_is_plain(member.name) || !manifest_next_word(&value, name))
        return err_set(err, ERR_CONFIG, "write " MANIFEST_MEMBER " = 'NODE NAME VALUE', as for 'rmctl member set'");
    if (member_settings_read(name, value, &set, err) < 0)
        return -(int)ERR_CONFIG;
    if (set.which == MEMBER_SET_ADDRESS)
        return err_set(err, ERR_CONFIG, "the address of a node belongs into its raftmgr.conf");
    const struct manifest_member *known = manifest_find_member(manifest, member.name);
    if (!known && manifest->member_count == MANIFEST_MEMBERS_MAX)
        return err_set(err, ERR_CONFIG, "the file names more than %d nodes", MANIFEST_MEMBERS_MAX);
    struct manifest_member *named = &manifest->members[known ? known - manifest->members : manifest->member_count++];
    if (named->values.which & set.which)
        return err_set(err, ERR_CONFIG, TWICE " for node \"%s\"", name, member.name);
    member_take_values(&member, &named->values);
    member_take_set(&member, &set);
    member.set_by_operator = named->values.which | set.which;
    named->values = member_values_of(&member);
    (void)text_copy(named->name, sizeof named->name, member.name);
    return 0;
}

static int manifest_take_setting(struct manifest *manifest, const char *name, const char *value, struct err *err)
{
    const struct setting *row = settings_find(name);
    enum common_setting which = common_find(name);
    struct settings whole = { .policy = manifest->policy };

    if (!row)
        return err_set(err, ERR_CONFIG,
                       "there is no setting '%s'. A parameter of PostgreSQL is written as " MANIFEST_PARAMETER "NAME",
                       name);
    if (row->scope == SCOPE_NODE && which == COMMON_COUNT)
        return err_set(err, ERR_CONFIG, "'%s' is a setting of one node, and belongs into its raftmgr.conf", name);
    if (manifest->named[row - settings_row(0)] && which != COMMON_POOLERS)
        return err_set(err, ERR_CONFIG, TWICE, name);
    manifest->named[row - settings_row(0)] = true;
    if (which != COMMON_COUNT)
        return common_add(&manifest->common, which, value, err);
    int failed = settings_put(&whole, row, value, err);
    manifest->policy = whole.policy;
    return failed;
}

int manifest_accept(void *context, const struct ini_entry *entry, struct err *err)
{
    struct manifest *manifest = context;
    struct shared_parameter row;
    struct err why = { 0 };
    int failed = 0;

    manifest->last_line = entry->line;
    if (manifest->ended)
        failed = err_set(&why, ERR_CONFIG, "this line is behind the line \"" END_LINE "\": move it up");
    else if (strcmp(entry->name, END_NAME) == 0)
        manifest->ended = strcmp(entry->value, END_VALUE) == 0;
    else if (strcmp(entry->name, MANIFEST_MEMBER) == 0)
        failed = manifest_take_member(manifest, entry->value, &why);
    else if (strcmp(entry->name, MANIFEST_RULE) == 0)
        failed = manifest_take_rule(manifest, entry->value, &why);
    else if (strcmp(entry->name, FORMAT_MAX_SETTING) == 0)
        failed = manifest_take_format(manifest, entry->value, &why);
    else if (strcmp(entry->name, ACCEPTED_LOSSES_SETTING) == 0)
        failed = manifest_take_losses(manifest, entry->value, &why);
    else if (manifest_read_parameter(entry, &row))
        failed = manifest_take_parameter(manifest, entry, &row, &why);
    else
        failed = manifest_take_setting(manifest, entry->name, entry->value, &why);
    return failed ? err_set(err, ERR_CONFIG, "%s:%u: %s", entry->file, entry->line, why.text) : 0;
}

int manifest_finish(const struct manifest *manifest, const char *file, struct err *err)
{
    if (manifest->last_line == 0)
        return err_set(
            err, ERR_CONFIG,
            "%s:1: the file has no settings. To remove all, import a file with the one line \"" END_LINE "\"", file);
    if (!manifest->ended)
        return err_set(err, ERR_CONFIG,
                       "%s:%u: the file ends here, and may have been cut: its last line must be \"" END_LINE "\"", file,
                       manifest->last_line);
    return settings_policy_check(&manifest->policy, err) < 0 ? err_wrap(err, "%s", file) : 0;
}

/* -- comparing ---------------------------------------------------------------------------------------------------- */

void manifest_keep_all(const struct cluster *cluster, struct command_settings *ret)
{
    *ret = (struct command_settings){ .based_on = cluster->version,
                                      .policy = cluster->policy,
                                      .common = cluster->common,
                                      .shared = shared_lend(&cluster->shared),
                                      .member_count = cluster->member_count };
    for (uint32_t i = 0; i < cluster->member_count; i++)
        ret->members[i] = member_values_of(&cluster->members[i]);
}

int manifest_to_command(struct manifest *manifest, const struct cluster *cluster, struct command_settings *ret,
                        struct err *err)
{
    struct shared_parameter row;
    bool fits = true;

    for (size_t i = 0; i < ARRAY_LEN(own_records); i++)
        fits &= shared_set(&manifest->shared, own_records[i], shared_find(&cluster->shared, own_records[i], &row));
    if (!fits || !shared_has_room(&manifest->shared))
        return err_set(err, ERR_CONFIG, "%s", SHARED_ROOM_TEXT);
    manifest_keep_all(cluster, ret);
    ret->policy = manifest->policy;
    ret->common = manifest->common;
    ret->shared = shared_lend(&manifest->shared);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct manifest_member *named = manifest_find_member(manifest, cluster->members[i].name);
        ret->members[i] = named ? named->values : (struct member_values){ 0 };
        ret->members[i].raft_id = cluster->members[i].raft_id;
    }
    return 0;
}

static size_t manifest_line_length(const char *line)
{
    return strcspn(line, "\n") + 1;
}

static bool manifest_has_line(const char *text, const char *line)
{
    char whole[INI_NAME_SIZE + 4 * SETTING_TEXT_SIZE];
    size_t length = manifest_line_length(line);

    (void)text_print(whole, sizeof whole, "\n%.*s", (int)length, line);
    return strncmp(text, line, length) == 0 || strstr(text, whole);
}

uint32_t manifest_compare(const char *before, const char *after, manifest_tell_fn *tell, void *context)
{
    uint32_t count = 0;

    for (;;) {
        before += strspn(before, "\n");
        after += strspn(after, "\n");
        if (!*before && !*after)
            return count;
        bool same = *before && strncmp(before, after, manifest_line_length(before)) == 0;
        bool comes = !*before || (!same && manifest_has_line(after, before) && !manifest_has_line(before, after));
        if (!same) {
            tell(context, comes ? '+' : '-', comes ? after : before, strcspn(comes ? after : before, "\n"));
            count++;
        }
        if (same || !comes)
            before += manifest_line_length(before);
        if (same || comes)
            after += manifest_line_length(after);
    }
}
