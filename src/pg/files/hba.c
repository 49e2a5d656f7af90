/* hba.c - raftmgr's own pg_hba.conf, which can admit the agent alone. See hba.h. */
#include "pg/files/hba.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/file.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"

#define CONTINUES_MAJOR 14 /* the first version in which a backslash joins lines */
#define GROUPS_SIZE 4096
#define PATH_MAX_OURS (2 * PATH_SIZE + 64)
#define FROM "# Written by raftmgrd from: " /* first line of raftmgr's file; the operator's path follows */

static void hba_put(struct buf *text, const char *string)
{
    buf_put(text, string, strlen(string));
}

bool hba_field(const char **at, const char *end, char *text)
{
    size_t used = 0;
    bool quoted = false;

    while (*at < end && isspace((unsigned char)**at))
        (*at)++;
    if (*at < end && **at == '#')
        return false;
    for (; *at < end && (quoted || (!isspace((unsigned char)**at) && **at != '#')) && used + 1 < HBA_FIELD_MAX;
         (*at)++) {
        quoted = quoted != (**at == '"');
        text[used++] = **at;
        while (**at == ',' && !quoted && *at + 1 < end && isspace((unsigned char)(*at)[1]))
            (*at)++; /* a list goes on after a comma */
    }
    text[used] = '\0';
    return used > 0;
}

bool hba_lists(const char *list, const char *word, bool keyword)
{
    size_t length = strlen(word);

    while (*list) {
        size_t item = strcspn(list, ",");
        const char *at = list;
        size_t bare = item;
        if (bare >= 2 && *at == '"' && !keyword) {
            at++;
            bare -= 2;
        }
        if (bare == length && strncmp(at, word, length) == 0)
            return true;
        list += item + (list[item] == ',');
    }
    return false;
}

static bool hba_lists_group(const char *list, const char *groups)
{
    char group[HBA_FIELD_MAX];

    while (*groups) {
        size_t length = strcspn(groups, ",");
        (void)snprintf(group, sizeof group, "%.*s", (int)length, groups);
        if (hba_lists(list, group, true))
            return true;
        groups += length + (groups[length] == ',');
    }
    return false;
}

static bool hba_is_kind(const char *word)
{
    static const char *const kinds[] = { "local", "host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc" };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (strcmp(word, kinds[i]) == 0)
            return true;
    }
    return false;
}

static void hba_put_rule(struct buf *ret, const char *kind, const char *databases, const char *users, const char *rest,
                         const char *end)
{
    hba_put(ret, kind);
    hba_put(ret, " ");
    hba_put(ret, databases);
    hba_put(ret, " ");
    hba_put(ret, users);
    buf_put(ret, rest, (size_t)(end - rest));
    hba_put(ret, "\n");
}

/* Appends a rule, reduced to the agent. True when a rule for the user is left of it. */
static bool hba_narrow_line(const char *line, size_t length, const char *user, const char *groups, struct buf *ret)
{
    char kind[HBA_FIELD_MAX];
    char databases[HBA_FIELD_MAX];
    char users[HBA_FIELD_MAX];
    char quoted[NAME_SIZE + 2];
    const char *at = line;
    const char *end = line + length;

    if (!hba_field(&at, end, kind) || !hba_is_kind(kind) || !hba_field(&at, end, databases) ||
        !hba_field(&at, end, users))
        return false;
    if (hba_lists(databases, "replication", true))
        hba_put_rule(ret, kind, "replication", users, at, end);
    if (strcmp(databases, "replication") == 0 ||
        (!hba_lists(users, "all", true) && !hba_lists(users, user, false) && !hba_lists_group(users, groups)))
        return false;
    (void)snprintf(quoted, sizeof quoted, "\"%s\"", user);
    hba_put_rule(ret, kind, databases, quoted, at, end);
    return true;
}

bool hba_continues(const struct pg_config *config)
{
    return programs_major(config->data_directory) >= CONTINUES_MAJOR;
}

bool hba_next_line(const char **at, bool continues, struct buf *line)
{
    bool more = true;

    if (!**at)
        return false;
    line->length = 0;
    while (more && **at) {
        size_t length = strcspn(*at, "\n");
        more = continues && length > 0 && (*at)[length - 1] == '\\';
        buf_put(line, *at, more ? length - 1 : length);
        *at += length + ((*at)[length] == '\n');
    }
    buf_put_u8(line, 0);
    return !line->failed;
}

bool hba_narrow(const char *rules, const char *user, const char *groups, bool continues, struct buf *ret)
{
    bool any = false;
    AUTO(buf) line;

    buf_init(&line, SETTINGS_BYTES_MAX);
    hba_put(ret, "# At this moment only raftmgrd itself and standbys may connect.\n");
    while (hba_next_line(&rules, continues, &line))
        any = hba_narrow_line((const char *)line.bytes, line.length - 1, user, groups, ret) || any;
    return any;
}

static void hba_path(const struct pg_config *config, char *path)
{
    (void)snprintf(path, PATH_MAX_OURS, "%s/%s", config->data_directory, HBA_FILE);
}

bool hba_find_source(const char *text, char *ret_path, size_t size)
{
    if (strncmp(text, FROM, sizeof FROM - 1) != 0)
        return false;
    (void)snprintf(ret_path, size, "%.*s", (int)strcspn(text + sizeof FROM - 1, "\n"), text + sizeof FROM - 1);
    return true;
}

/* The path of the operator's file, as PostgreSQL reported it before the start. After a restart of raftmgrd, the path is
 * read from the first line of raftmgr's file. */
static bool hba_find_operators_file(struct hba *hba, char *path)
{
    char ours[PATH_MAX_OURS];
    char line[PATH_MAX_OURS + sizeof FROM];

    if (!hba->operators_file[0]) {
        hba_path(hba->config, ours);
        FILE *file = fopen(ours, "re");
        bool got = file && fgets(line, sizeof line, file) &&
                   hba_find_source(line, hba->operators_file, sizeof hba->operators_file);
        if (file)
            (void)fclose(file);
        if (!got)
            return false;
    }
    (void)text_copy(path, PATH_MAX_OURS, hba->operators_file);
    return true;
}

int hba_find_user(const struct pg_config *config, char *ret_user, struct err *err)
{
    struct conninfo_facts facts;

    int failed = conninfo_read(config->conninfo, &facts, err);
    if (failed)
        return failed;
    if (!facts.user[0])
        conninfo_default("user", facts.user, sizeof facts.user);
    (void)text_copy(ret_user, NAME_SIZE, facts.user);
    return 0;
}

static void hba_read_groups(const struct pg_config *config, char *ret_path, char *ret_groups)
{
    (void)snprintf(ret_path, PATH_MAX_OURS, "%s/groups", config->state_directory);
    (void)file_read_start(AT_FDCWD, ret_path, ret_groups, GROUPS_SIZE);
}

void hba_note(struct hba *hba, const char *file, const char *groups)
{
    char path[PATH_MAX_OURS];
    char stored[GROUPS_SIZE];
    const char *name = strrchr(file, '/');

    if (!name || strcmp(name + 1, HBA_FILE) != 0)
        (void)text_copy(hba->operators_file, sizeof hba->operators_file, file);
    else
        (void)hba_find_operators_file(hba, path);
    hba_read_groups(hba->config, path, stored);
    if (strlen(groups) < GROUPS_SIZE && strcmp(stored, groups) != 0)
        (void)file_replace(path, groups, strlen(groups), 0600, NULL); /* tried again at the next check */
}

static int hba_put_agents_rules(struct hba *hba, const char *rules, const char *path, struct buf *text, struct err *err)
{
    char user[NAME_SIZE];
    char groups_path[PATH_MAX_OURS];
    char groups[GROUPS_SIZE];

    int failed = hba_find_user(hba->config, user, err);
    if (failed)
        return failed;
    hba_read_groups(hba->config, groups_path, groups);
    if (hba_narrow(rules, user, groups, hba_continues(hba->config), text))
        return 0;
    return err_set(err, ERR_REFUSED,
                   "'%s' has no rule that lets user \"%s\" connect, by name, by a group or for all users: add one for "
                   "raftmgrd",
                   path, user);
}

/* Builds the content that raftmgr's file should have now. */
static int hba_render(struct hba *hba, bool agent_only, struct buf *ret, struct err *err)
{
    char theirs[PATH_MAX_OURS];
    AUTO(buf) rules;

    buf_init(&rules, SETTINGS_BYTES_MAX);
    if (!hba_find_operators_file(hba, theirs))
        return err_set(err, ERR_NOT_FOUND, "'%s/" HBA_FILE "' does not say which file it was made from",
                       hba->config->data_directory);
    int failed = hba_read(theirs, &rules, err);
    if (failed)
        return failed;
    hba_put(ret, FROM);
    hba_put(ret, theirs);
    hba_put(ret, "\n");
    if (agent_only) {
        buf_put_u8(&rules, 0);
        failed = hba_put_agents_rules(hba, (const char *)rules.bytes, theirs, ret, err);
    } else {
        buf_put(ret, rules.bytes, rules.length);
    }
    if (failed)
        return failed;
    return rules.failed || ret->failed ? err_set(err, ERR_TOO_BIG, "file '%s' is too large", theirs) : 0;
}

static int hba_write(struct hba *hba, bool agent_only, struct err *err)
{
    char ours[PATH_MAX_OURS];
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    hba_path(hba->config, ours);
    int failed = hba_render(hba, agent_only, &text, err);
    return failed ? failed : data_directory_write(hba->config->data_directory, ours, text.bytes, text.length, err);
}

static void hba_fill_args(const struct hba *hba, struct hba_args *ret)
{
    char ours[PATH_MAX_OURS];

    hba_path(hba->config, ours);
    (void)snprintf(ret->setting, sizeof ret->setting, "hba_file=%s", ours);
    ret->args[0] = "-c";
    ret->args[1] = ret->setting;
}

int hba_prepare(struct hba *hba, const char *operators_file, struct hba_args *ret, struct err *err)
{
    (void)text_copy(hba->operators_file, sizeof hba->operators_file, operators_file);
    int failed = hba_write(hba, true, err);
    if (!failed)
        hba_fill_args(hba, ret);
    return failed;
}

/* The name has the node id, because a clone brings along the copies of other nodes. */
static void hba_accepted_path(const struct pg_config *config, char *path)
{
    (void)snprintf(path, PATH_MAX_OURS, "%s/raftmgr.accepted-%" PRId32 ".pg_hba.conf", config->data_directory,
                   config->node_id);
}

static int hba_replace_if_changed(const struct hba *hba, const char *path, const struct buf *text, struct err *err)
{
    AUTO(buf) now;

    buf_init(&now, SETTINGS_BYTES_MAX);
    if (file_read(path, &now, NULL) == 0 && now.length == text->length &&
        memcmp(now.bytes, text->bytes, now.length) == 0)
        return 0;
    return data_directory_write(hba->config->data_directory, path, text->bytes, text->length, err);
}

int hba_save_accepted(struct hba *hba, struct err *err)
{
    char path[PATH_MAX_OURS];
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    hba_accepted_path(hba->config, path);
    int failed = hba_render(hba, false, &text, err);
    return failed ? failed : hba_replace_if_changed(hba, path, &text, err);
}

int hba_prepare_accepted(struct hba *hba, struct hba_args *ret, struct err *err)
{
    char ours[PATH_MAX_OURS];
    char path[PATH_MAX_OURS];
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    hba_accepted_path(hba->config, path);
    hba_path(hba->config, ours);
    int failed = file_read(path, &text, err);
    if (!failed)
        failed = data_directory_write(hba->config->data_directory, ours, text.bytes, text.length, err);
    if (!failed)
        hba_fill_args(hba, ret);
    return failed;
}

/* True when the running server was started with raftmgr's file: its command line names the file. */
static bool hba_is_in_use(pid_t postmaster)
{
    char path[64];
    char text[8192];

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)postmaster);
    FILE *file = postmaster ? fopen(path, "re") : NULL;
    if (!file)
        return false;
    size_t got = fread(text, 1, sizeof text - 1, file);
    (void)fclose(file);
    for (size_t i = 0; i < got; i++) {
        if (text[i] == '\0')
            text[i] = ' ';
    }
    text[got] = '\0';
    return strstr(text, HBA_FILE) != NULL;
}

int hba_rewrite(struct hba *hba, pid_t postmaster, bool agent_only, struct err *err)
{
    if (!hba_is_in_use(postmaster))
        return agent_only ? err_set(err, ERR_REFUSED, "the server was not started for the agent only") : 0;
    return hba_write(hba, agent_only, err);
}

bool hba_renew(struct hba *hba, pid_t postmaster, bool agent_only)
{
    char ours[PATH_MAX_OURS];
    AUTO(buf) now = { 0 };
    AUTO(buf) wanted = { 0 };

    if (!hba_is_in_use(postmaster))
        return false;
    buf_init(&now, SETTINGS_BYTES_MAX);
    buf_init(&wanted, SETTINGS_BYTES_MAX);
    hba_path(hba->config, ours);
    if (hba_render(hba, agent_only, &wanted, NULL) < 0)
        return false; /* the server would not load it either */
    if (file_read(ours, &now, NULL) == 0 && now.length == wanted.length &&
        memcmp(now.bytes, wanted.bytes, now.length) == 0)
        return false;
    return data_directory_write(hba->config->data_directory, ours, wanted.bytes, wanted.length, NULL) == 0;
}
