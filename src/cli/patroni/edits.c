/*
 * edits.c - finds the edits of PostgreSQL's files that Patroni will overwrite when it returns.
 *
 * It compares three states: the files at the move, the files now, and what Patroni will write. For example, work_mem
 * was 5MB at the move, is 8MB now, and is 5MB in Patroni. That edit is lost. It is not if the operator has also given
 * Patroni 8MB, and it is no edit if only Patroni's value has changed.
 *
 * A state is an object with a member for each kind. "parameters" maps names to the digests of their values, and the
 * others map the digests of their lines to line numbers. Values and lines are never shown, because they can contain
 * passwords. For the same reason, the state at the move is not in the record, which all users can read.
 */
#include "cli/patroni/leave.h"

#include "base/crc.h"
#include "base/file.h"
#include "base/ini.h"
#include "base/memory.h"
#include "base/text.h"
#include "base/text_list.h"
#include "cli/say.h"
#include "pg/actions/prepare.h"
#include "pg/files/auto_conf.h"
#include "pg/files/hba_line.h"
#include "pg/files/hba_rules.h"

#define RECOVERY_COMMANDS "@(restore_command|archive_cleanup_command|recovery_min_apply_delay)"
/* Patroni removes the first of these from postgresql.auto.conf, and overrides the others on the command line. */
#define BEATS_ALTER_SYSTEM                                                                                             \
    "@(" RECOVERY_COMMANDS "|recovery_end_command|promote_trigger_file|listen_addresses|port|cluster_name|wal_level|"  \
    "track_commit_timestamp|max_@(connections|wal_senders|prepared_transactions|locks_per_transaction|"                \
    "replication_slots|worker_processes))"

/* -- the states --------------------------------------------------------------------------------------------------- */

static struct label edits_digest(const char *text, size_t length)
{
    return label_of("%08" PRIx32, crc_of((const uint8_t *)text, length));
}

/* Leaves out what both managers set by themselves. Patroni writes "True" where a person writes "on". */
static void edits_put_parameter(json_t *parameters, const char *name, const char *value)
{
    struct label key = label_of("%s", name);
    int flag = settings_read_flag(value);

    for (char *at = key.text; *at; at++)
        *at = text_lower_letter(*at);
    if (flag >= 0)
        value = flag ? "on" : "off";
    if (move_matches(RECOVERY_COMMANDS, key.text) && (!value[0] || flag == 0)) /* that is the default */
        (void)json_object_del(parameters, key.text);
    else if (move_matches(RECOVERY_COMMANDS, key.text) ||
             !(settings_text_owns(key.text) || strstr(key.text, "raftmgr.")))
        pick_put_text(parameters, key.text, edits_digest(value, strlen(value)).text);
}

struct edits_reading {
    json_t *parameters;
    const char *names; /* a pattern */
};

static int edits_take_entry(void *context, const struct ini_entry *entry, struct err *err)
{
    const struct edits_reading *reading = context;

    (void)err;
    if (!move_matches("raftmgr.!(conf)", path_name(entry->file)) &&
        fnmatch(reading->names, entry->name, FNM_EXTMATCH | FNM_CASEFOLD) == 0)
        edits_put_parameter(reading->parameters, entry->name, entry->value);
    return 0;
}

/* Adds these settings of a file and of those that it includes. A missing file has none. */
static int edits_read_parameters(const char *path, const char *names, json_t *parameters, struct err *err)
{
    struct edits_reading reading = { parameters, names };

    return file_exists(path) ? ini_load_literally(path, edits_take_entry, &reading, err) : 0;
}

/* Adds the rules of a text without their comments and spacing. Those of "rmctl hba" go into `shared`. */
static void edits_put_rules(const char *text, json_t *rules, json_t *shared)
{
    AUTO(buf) line = { .max = SETTINGS_BYTES_MAX };
    const char *counted = text;
    json_int_t number = 1;

    for (const char *at = text; hba_next_line(&at, true, &line);) {
        struct hba_span rest = hba_span_of((const char *)line.bytes);
        struct hba_span field;
        AUTO(buf) words = { .max = SETTINGS_BYTES_MAX };
        bool is_own = false;
        for (int i = 0; hba_next_field(&rest, &field); i++) {
            is_own = is_own || (i == 2 && hba_is(field, PREPARE_ROLE));
            buf_print(&words, "%.*s ", (int)(field.end - field.at), field.at);
        }
        const struct label digest = edits_digest((const char *)words.bytes, words.length);
        json_t *list = hba_rules_has_mark((const char *)line.bytes) ? shared : rules;
        if (words.length > 0 && !is_own && !pick(list, digest.text))
            pick_put(list, digest.text, json_integer(number));
        for (; counted < at; counted++)
            number += *counted == '\n';
    }
}

/* Adds the lines of a password file, except those for Patroni's roles, which Patroni writes again. */
static void edits_put_passwords(const struct move *move, char *text, json_t *lines)
{
    json_int_t number = 1;

    for (char *line; (line = strsep(&text, "\n")); number++) {
        bool is_own = !line[0] || line[0] == '#';
        EACH (login, move->seen.next.logins)
            is_own = is_own || strstr(line, text_of(":%s:", pick_text(login->options, "user")).text);
        if (!is_own)
            pick_put(lines, edits_digest(line, strlen(line)).text, json_integer(number));
    }
}

static json_t *edits_new_state(void)
{
    return json_pack("{s:{}, s:{}, s:{}, s:{}, s:{}, s:{}}", "parameters", "pg_hba", "shared_hba", "pg_ident",
                     "pg_hosts", "pgpass");
}

static struct path edits_path(const struct move *move, const char *name)
{
    return path_of("%s/%s", move->record.config_directory, name);
}

static int edits_read_text(const char *path, struct buf *ret, struct err *err)
{
    if (file_exists(path))
        return file_read_text(path, SETTINGS_BYTES_MAX, ret, err);
    buf_init(ret, 1);
    buf_put_u8(ret, 0);
    return 0;
}

/* Reads postgresql.auto.conf as the release will leave it. ALTER SYSTEM may just have copied raftmgr's settings there.
 */
static int edits_read_auto(const struct move *move, const char *names, json_t *parameters, struct err *err)
{
    const struct path path = path_of("%s/postgresql.auto.conf", move->record.data_directory);
    struct auto_conf_edit edit = { .pin = PIN_REMOVE, .restore = AUTO_RESTORE_UNWRAP };
    struct edits_reading reading = { parameters, names };
    AUTO(buf) text = { 0 };
    AUTO(buf) edited = { .max = SETTINGS_BYTES_MAX };

    int failed = edits_read_text(path.text, &text, err);
    if (failed)
        return failed;
    bool differs = auto_conf_edit_text((const char *)text.bytes, false, &edit, &edited);
    buf_put_u8(&edited, 0);
    if (edited.failed)
        return err_set(err, ERR_MEMORY, "out of memory");
    const char *left = (const char *)(differs ? edited.bytes : text.bytes);
    return ini_parse(left, strlen(left), path.text, edits_take_entry, &reading, err);
}

static int edits_read_present(const struct move *move, const char *config, json_t *state, struct err *err)
{
    json_t *parameters = pick(state, "parameters");

    int failed = edits_read_parameters(edits_path(move, "postgresql.conf").text, "*", parameters, err);
    if (!failed)
        failed = edits_read_auto(move, "*", parameters, err);
    return failed ? failed : edits_read_parameters(config, RECOVERY_COMMANDS, parameters, err);
}

static int edits_read_lines(const struct move *move, json_t *state, struct err *err)
{
    AUTO(buf) hba = { 0 };
    AUTO(buf) ident = { 0 };
    AUTO(buf) hosts = { 0 };
    AUTO(buf) passwords = { 0 };

    if (edits_read_text(edits_path(move, "pg_hba.conf").text, &hba, err) < 0 ||
        edits_read_text(edits_path(move, "pg_ident.conf").text, &ident, err) < 0 ||
        edits_read_text(edits_path(move, "pg_hosts.conf").text, &hosts, err) < 0 ||
        edits_read_text(move->seen.next.pgpass, &passwords, err) < 0)
        return -(int)err->code;
    edits_put_rules((const char *)hba.bytes, pick(state, "pg_hba"), pick(state, "shared_hba"));
    edits_put_rules((const char *)ident.bytes, pick(state, "pg_ident"), pick(state, "pg_ident"));
    edits_put_rules((const char *)hosts.bytes, pick(state, "pg_hosts"), pick(state, "pg_hosts"));
    edits_put_passwords(move, (char *)passwords.bytes, pick(state, "pgpass"));
    return 0;
}

/* Patroni's postgresql.conf includes a base file, and then has Patroni's parameters. */
static int edits_read_next(const struct move *move, json_t *state, struct err *err)
{
    json_t *parameters = pick(state, "parameters");
    const char *name;
    json_t *value;

    int failed = edits_read_parameters(move->seen.next.base, "*", parameters, err);
    json_object_foreach (move->seen.next.parameters, name, value)
        edits_put_parameter(parameters, name, pick_text(value, ""));
    return failed ? failed : edits_read_auto(move, "!(" BEATS_ALTER_SYSTEM ")", parameters, err);
}

struct path edits_state_path(const struct move *move)
{
    return host_cluster_file(move->cli->cluster, "patroni.digests");
}

int edits_store(const struct move *move, const char *config, const char *path, struct err *err)
{
    json_auto_t *state = edits_new_state();
    struct err problem = { 0 };

    if (edits_read_present(move, config, state, &problem) < 0 || edits_read_lines(move, state, &problem) < 0) {
        say(SAY_WARNING, "the way back will not know what was edited after the move: %s", problem.text);
        return file_remove(path, err);
    }
    pick_put_text(state, "plan", move->record.plan.id);
    AUTO_TEXT text = json_dumps(state, JSON_COMPACT);
    return text ? file_replace(path, text, strlen(text), 0600, err) : err_set(err, ERR_MEMORY, "out of memory");
}

/* -- the comparison ----------------------------------------------------------------------------------------------- */

struct edits {
    struct move *move;
    const json_t *then; /* NULL: not known */
    const json_t *now;
    const json_t *next;
    bool next_is_whole; /* Patroni's dynamic configuration is known */
};

static void edits_compare_parameters(const struct edits *edits)
{
    const json_t *then = pick(edits->then, "parameters");
    const json_t *next = pick(edits->next, "parameters");
    json_t *now = pick(edits->now, "parameters");
    const char *name;
    json_t *value;

    json_object_foreach (now, name, value) {
        /* raftmgr.conf has the delay in another unit than Patroni may have it. */
        bool is_edit = then ? !json_equal(value, json_object_get(then, name))
                            : edits->next_is_whole && strcmp(name, "recovery_min_apply_delay") != 0;
        if (!json_equal(value, json_object_get(next, name)) && (is_edit || edits->next_is_whole))
            report_loss(edits->move, is_edit ? "parameters" : NULL, "Patroni will %s the parameter %s%s",
                        json_object_get(next, name) ? "change" : "remove", name,
                        is_edit ? ": add its present value to Patroni's configuration" : "");
    }
    json_object_foreach ((json_t *)then, name, value)
        if (!json_object_get(now, name) && json_equal(value, json_object_get(next, name)))
            report_loss(edits->move, "parameters", "Patroni will restore the parameter %s, which you have removed",
                        name);
}

/* Whether the lines that both have are in the same order. The first rule that matches applies. */
static bool edits_have_same_order(json_t *one, const json_t *other)
{
    json_int_t last = 0;
    const char *digest;
    json_t *line;

    json_object_foreach (one, digest, line) {
        json_int_t number = pick_number(other, digest, last);
        if (number < last)
            return false;
        last = number;
    }
    return true;
}

static void edits_compare_lines(const struct edits *edits, const char *kind, const char *file)
{
    const json_t *then = pick(edits->then, kind);
    const json_t *next = pick(edits->next, kind);
    json_t *now = pick(edits->now, kind);
    char lines[2][TEXT_SIZE] = { "", "" }; /* those that were there at the move, and the edits */
    size_t removed = 0;
    const char *digest;
    json_t *line;

    json_object_foreach (now, digest, line) {
        bool is_edit = then ? !pick(then, digest) : edits->next_is_whole;
        if (!pick(next, digest) && (is_edit || edits->next_is_whole))
            text_list_add(lines[is_edit], TEXT_SIZE, "%d", (int)pick_number(line, "", 0));
    }
    json_object_foreach ((json_t *)then, digest, line)
        removed += !pick(now, digest) && pick(next, digest);
    for (size_t is_edit = 0; is_edit < ARRAY_LEN(lines); is_edit++)
        if (lines[is_edit][0])
            report_loss(edits->move, is_edit ? kind : NULL,
                        "Patroni will replace '%s', and lacks these lines of it: %s", file, lines[is_edit]);
    if (removed > 0)
        report_loss(edits->move, kind, "Patroni will restore rules that you have removed from '%s'", file);
    if (!edits_have_same_order(now, next) && (!then || !edits_have_same_order(now, then)))
        report_loss(edits->move, kind, "Patroni will change the order of the rules in '%s'", file);
}

/* The rules of "rmctl hba" are on all hosts, so only the primary asks for acceptance. */
static void edits_compare_shared_rules(const struct edits *edits)
{
    const char *digest;
    json_t *line;

    json_object_foreach (pick(edits->now, "shared_hba"), digest, line)
        if (!pick(pick(edits->next, "pg_hba"), digest))
            report_loss(edits->move, edits->move->record.was_primary ? "pg_hba" : NULL,
                        "Patroni will replace pg_hba.conf, and lacks the rule of \"rmctl hba\" in its line %d",
                        (int)pick_number(line, "", 0));
}

void edits_find_losses(struct move *move, const char *config, const char *path)
{
    json_auto_t *then = json_load_file(path, 0, NULL);
    json_auto_t *now = edits_new_state();
    json_auto_t *next = edits_new_state();
    const struct edits edits = { move, pick_is(then, "plan", move->record.plan.id) ? then : NULL, now, next,
                                 move->seen.next.is_whole };
    struct err problem = { 0 };

    if (!edits.then)
        report_loss(move, NULL,
                    "the move has not recorded PostgreSQL's files, so it is not known what you have edited");
    if (!edits.next_is_whole)
        report_loss(move, NULL,
                    "Patroni's dynamic configuration cannot be read, so it is not known what it will write");
    if (edits_read_present(move, config, now, &problem) < 0 || edits_read_next(move, next, &problem) < 0)
        report_loss(move, NULL, "it is not known which parameters Patroni will overwrite: %s", problem.text);
    else
        edits_compare_parameters(&edits);
    if (edits_read_lines(move, now, &problem) < 0) {
        report_loss(move, NULL, "it is not known which rules and passwords Patroni will overwrite: %s", problem.text);
        return;
    }
    edits_put_rules(move->seen.next.pg_hba, pick(next, "pg_hba"), pick(next, "pg_hba"));
    edits_put_rules(move->seen.next.pg_ident, pick(next, "pg_ident"), pick(next, "pg_ident"));
    edits_put_rules(move->seen.next.pg_hosts, pick(next, "pg_hosts"), pick(next, "pg_hosts"));
    if (move->seen.next.pg_hba[0] || (!edits.next_is_whole && move->record.writes_hba)) {
        edits_compare_lines(&edits, "pg_hba", edits_path(move, "pg_hba.conf").text);
        edits_compare_shared_rules(&edits);
    }
    if (move->seen.next.pg_ident[0])
        edits_compare_lines(&edits, "pg_ident", edits_path(move, "pg_ident.conf").text);
    if (move->seen.next.pg_hosts[0])
        edits_compare_lines(&edits, "pg_hosts", edits_path(move, "pg_hosts.conf").text);
    edits_compare_lines(&edits, "pgpass", move->seen.next.pgpass);
}
