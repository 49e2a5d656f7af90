/*
 * shared.c - the parameters that all nodes of the cluster share: writes them, and asks PostgreSQL about a new one.
 *
 * PostgreSQL itself reads a new value before the cluster agrees on it, from a file as in operation. That finds an
 * unknown name and a value out of range. A combination that a server only refuses at its start does no harm: it starts
 * with its last configuration then (files/shared_file.h).
 */
#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "pg/adapter.h"
#include "pg/files/cluster_file.h"
#include "pg/files/inherited.h"
#include "pg/files/settings_text.h"
#include "pg/files/shared_file.h"
#include "pg/files/start_file.h"
#include "pg/files/tls_files.h"
#include "pg/upkeep/config_check.h"

#define TRIAL_US INT64_C(60000000) /* a busy host may need long */

int pg_share_parameters(struct pg *pg, const struct shared_parameters *shared, bool *ret_changed, struct err *err)
{
    int failed = force_keeper_write(&pg->probe, shared, ret_changed, err);

    if (*ret_changed && pg->probe.postmaster.pid) {
        pg->upkeep.config_check.checked_at_us = 0; /* it tells whether the primary has to restart in its place */
        pg->probe.renewed_at_us = 0;               /* a new connection shows which settings wait for a restart */
        probe_refresh(&pg->probe);
    }
    return failed;
}

const struct in_force *pg_in_force(const struct pg *pg)
{
    return &pg->upkeep.force_keeper.found;
}

void pg_share_rules(struct pg *pg, uint64_t cluster_id, const struct shared_parameters *shared, bool inherited)
{
    pg->probe.upkeep->hba_share.owner.inherited = inherited;
    hba_share_set(&pg->probe, cluster_id, shared);
}

int pg_read_inheritance(struct pg *pg, uint64_t cluster_id, struct inheritance *ret, struct err *err)
{
    return inherited_read(&pg->config, pg->probe.hba.operators_file, cluster_id, ret, err);
}

int pg_keep_inheritance(struct pg *pg, const struct inheritance *found, struct err *err)
{
    return shared_file_put(&pg->config, &found->shared, err);
}

int pg_copy_settings(struct pg *pg, const struct inheritance *left, struct err *err)
{
    return cluster_file_write(pg->config.data_directory, left, err);
}

bool pg_config_has_news(struct pg *pg, int64_t read_at_us)
{
    config_watch_turn(&pg->probe);
    return config_watch_has_news(&pg->probe, read_at_us);
}

const struct login_rules *pg_read_rules(struct pg *pg)
{
    hba_share_look(&pg->probe);
    return &pg->upkeep.hba_share.rules;
}

static struct path parameter_trial_path(const struct pg *pg)
{
    return our_file_numbered(OUR_FILE_PARAMETER_CONF, pg->config.runtime_directory, pg->config.node_id);
}

/* The present configuration, and the new values behind it. */
static int parameter_trial_write(const struct pg *pg, const char *path, struct err *err)
{
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    buf_add(&text, "include ");
    settings_text_put_quoted(&text, start_file_path(&pg->config).text);
    buf_put(&text, "\n", 1);
    shared_file_render(&pg->upkeep.trial, &text);
    int failed = start_file_ensure(&pg->config, err);
    return failed ? failed : file_replace(path, text.bytes, text.length, 0600, err);
}

static int parameter_judge(struct action *action, const struct child_end *end, struct err *err)
{
    struct upkeep *upkeep = &((struct pg *)action->ctx)->upkeep;
    struct shared_parameter row;
    char reason[TEXT_SIZE];
    char quoted[NAME_SIZE + 2];

    if (!end->problem[0])
        return 0;
    const char *whole = end->errors[0] ? config_check_find_reason(end->errors) : end->problem;
    (void)text_print(reason, sizeof reason, "%.*s", (int)strcspn(whole, "\n"), whole);
    for (const char *at = upkeep->trial.text; !upkeep->suspect[0] && (at = shared_next(at, &row)) != NULL;)
        if (text_print(quoted, sizeof quoted, "\"%s\"", row.name) && strcasestr(reason, quoted))
            (void)text_copy(upkeep->suspect, sizeof upkeep->suspect, row.name);
    if (!upkeep->suspect[0] && end->errors[0]) /* otherwise it quotes only what the caller has sent */
        config_check_reason(end->errors, reason, sizeof reason);
    const char *place = strstr(reason, " in file \""); /* that is gone when somebody reads this */
    return err_set(err, ERR_CONFIG, "%.*s", place ? (int)(place - reason) : TEXT_SIZE, reason);
}

static int parameter_read(struct action *action, struct err *err)
{
    (void)err;
    return action_read_setting_of(action, parameter_trial_path(action->ctx).text, "data_directory", parameter_judge);
}

static void parameter_tried(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;

    (void)file_remove(parameter_trial_path(pg).text, NULL);
    pg->callbacks.tried_parameter(pg->callbacks.ctx, result->text);
}

/* PostgreSQL loads its certificate only when it runs. */
static int parameter_check_tls(const struct pg *pg, const struct shared_parameter *row, struct err *err)
{
    bool on = text_is_same(row->value, "on") || (row->value[0] && strchr("1tTyY", row->value[0]));

    if (!text_is_same(row->name, "ssl") || !on || tls_files_check(&pg->config, err) == 0)
        return 0;
    return err_wrap(err, "no server would start without its certificate and key");
}

static int parameter_try_all(struct pg *pg, struct err *err)
{
    static const struct step steps[] = { { "reading the value", parameter_read, ALWAYS } };
    static const struct procedure procedure = { steps, ARRAY_LEN(steps), 0, NULL };
    struct shared_parameter row;

    for (const char *at = pg->upkeep.trial.text; (at = shared_next(at, &row)) != NULL;) {
        const char *refusal = shared_file_refusal(row.name, row.value);
        int failed = refusal ? err_set(err, ERR_REFUSED, "%s cannot be set for all nodes: %s", row.name, refusal)
                             : parameter_check_tls(pg, &row, err);
        if (failed) {
            (void)text_copy(pg->upkeep.suspect, sizeof pg->upkeep.suspect, row.name);
            return failed;
        }
    }
    int failed = parameter_trial_write(pg, parameter_trial_path(pg).text, err);
    if (!failed)
        (void)pg_begin_aside(pg, ASIDE_PARAMETER, &procedure, TRIAL_US, parameter_tried);
    return failed;
}

int pg_try_rows(struct pg *pg, const struct shared_parameters *rows, bool rules, struct err *err)
{
    shared_copy(&pg->upkeep.trial, rows);
    pg->upkeep.suspect[0] = '\0';
    pg->upkeep.hba_share.tried = pg->callbacks.tried_parameter;
    pg->upkeep.hba_share.tried_ctx = pg->callbacks.ctx;
    return rules ? hba_share_try(&pg->probe, err) : parameter_try_all(pg, err);
}

const char *pg_suspect_row(const struct pg *pg)
{
    return pg->upkeep.suspect;
}

int pg_try_parameter(struct pg *pg, const struct shared_parameters *agreed, const struct shared_parameter *row,
                     struct err *err)
{
    struct shared_parameters *rows = &pg->upkeep.trial;
    bool rules = shared_is_rule(row->name);
    const char *value = row->value;
    struct shared_parameter rule;

    shared_take(rows, rules ? shared_lend(agreed) : (struct borrowed){ 0 });
    if (strcmp(row->name, SHARED_RULES_STAYING) == 0) {
        for (const char *at = shared_next_rule(agreed->text, &rule); at && *value; at = shared_next_rule(at, &rule))
            if (*value++ == '0')
                (void)shared_set(rows, rule.name, NULL);
    } else if (!shared_set(rows, row->name, value[0] || !rules ? value : NULL)) {
        return err_set(err, ERR_REFUSED, "%s", SHARED_ROOM_TEXT);
    }
    return pg_try_rows(pg, rows, rules, err);
}
