/* protection_look.c - see protection_look.h. */
#include "pg/protection_look.h"

#include <signal.h>

#include "base/background.h"
#include "base/clock.h"
#include "base/crc.h"
#include "base/file.h"
#include "base/text.h"
#include "pg/actions/prepare.h"
#include "pg/adapter.h"
#include "pg/connections/known_servers.h"
#include "pg/connections/login_trial.h"
#include "pg/files/hba_match.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "pg/server_tls.h"

#define EVERY_US INT64_C(1000000)
#define UNSETTLED_EVERY_US INT64_C(200000)
#define QUICK_TRIALS 5 /* after these, a failure is reported, and the logins wait for news */
#define RETRY_US INT64_C(3000000)

struct protection_job {
    struct pg_config config;
    char bindir[PATH_SIZE];
    struct path rules_file;
    struct protection_clients clients;
    bool runs;         /* the server does */
    bool may_try;      /* it runs, and raftmgrd logs in to it */
    bool is_refused;   /* it runs, and raftmgrd does not */
    int64_t loaded_us; /* when it has last loaded its files */

    bool is_judged; /* the configuration could be read */
    bool has_changed;
    struct own_protection facts;
    char lack[TEXT_SIZE];
};

/* --- the thread --- */

static void protection_note_rules_file(void *context, const char *setting, const char *path)
{
    if (strcmp(setting, "hba_file") == 0 && strcmp(path_name(path), HBA_FILE) != 0)
        *(struct path *)context = path_of("%s", path);
}

static void protection_match(const struct protection_job *job, const char *rules, const char *host,
                             struct hba_verdict *verdict)
{
    const bool continues = hba_continues(&job->config);
    char user[NAME_SIZE] = "";
    char database[NAME_SIZE];
    char certificate[PATH_SIZE];

    (void)hba_find_user(&job->config, user, NULL);
    conninfo_value(job->config.conninfo, "dbname", database, sizeof database);
    const char *replication_user = job->config.replication_user[0] ? job->config.replication_user : user;
    conninfo_value(job->config.conninfo, "sslcert", certificate, sizeof certificate);
    const struct hba_login session = { database[0] ? database : user, user, host, certificate[0] != '\0' };
    const struct hba_login stream = { NULL, replication_user, host, session.has_certificate };
    hba_match_login(rules, continues, &session, verdict);
    hba_match_login(rules, continues, &stream, verdict);
}

/* A name that does not resolve, as that of a stopped container, keeps the level from rising, but never lowers it. */
static void protection_judge_rules(struct protection_job *job, const char *rules)
{
    struct hba_verdict verdict = { .possible = PROTECTION_PROVED };
    struct conninfo_facts client;

    for (uint32_t i = 0; i <= job->clients.count; i++) {
        const char *conninfo = i < job->clients.count ? job->clients.conninfos[i] : job->config.conninfo;
        if (conninfo_read(conninfo, &client, NULL) == 0)
            protection_match(job, rules, client.hostaddr[0] ? client.hostaddr : client.host, &verdict);
    }
    if (verdict.unresolved && job->facts.recorded < verdict.possible)
        protection_match(job, rules, NULL, &verdict);
    job->facts.possible = verdict.possible;
    job->facts.by_md5_rule = verdict.by_md5;
    if (verdict.possible == PROTECTION_PLAIN && !verdict.method[0])
        (void)text_copy(job->lack, sizeof job->lack,
                        "pg_hba.conf admits a member only without TLS: change that rule to 'host', and reload");
    else if (verdict.possible < PROTECTION_PROVED)
        (void)text_print(job->lack, sizeof job->lack,
                         "pg_hba.conf admits a member by '%s': use scram-sha-256 there, or add sslmode=verify-full to "
                         "conninfo",
                         verdict.method);
}

/* A rule with scram-sha-256 admits the replication user only with a hash that suits, so that needs no trial. */
static void protection_try(struct protection_job *job)
{
    const struct pg_config *config = &job->config;
    const struct login_trial session = { config->conninfo, config->passfile, NULL };
    const struct login_trial stream = { config->conninfo, config->passfile, config->replication_user };
    struct own_protection *facts = &job->facts;
    char reason[TEXT_SIZE] = "";
    char other[TEXT_SIZE];

    const bool doubts_hash = facts->recorded == PROTECTION_PROVED && facts->by_md5_rule && job->is_refused;
    if (facts->possible == PROTECTION_PROVED && (doubts_hash || (job->may_try && facts->recorded < facts->possible)))
        facts->proved = login_try(&session, PROTECTION_PROVED, reason);
    if (facts->proved == PROTECTION_WORKS && facts->by_md5_rule && config->replication_user[0] &&
        login_try(&stream, PROTECTION_PROVED, other) == PROTECTION_HASH_UNFIT)
        facts->proved = PROTECTION_HASH_UNFIT;
    const bool falls_short = facts->possible == PROTECTION_ENCRYPTED || facts->proved > PROTECTION_WORKS;
    if (job->may_try && falls_short && facts->recorded < PROTECTION_ENCRYPTED)
        facts->encrypted = login_try(&session, PROTECTION_ENCRYPTED, reason[0] ? other : reason);
    if (facts->proved == PROTECTION_HASH_UNFIT)
        (void)text_copy(job->lack, sizeof job->lack, "the password has an MD5 hash: run \"rmctl role password\"");
    else if (facts->proved == PROTECTION_FAILS)
        (void)text_print(job->lack, sizeof job->lack, "a login with channel_binding=require fails: %s", reason);
}

static void protection_run(void *context)
{
    struct protection_job *job = context;
    const struct path main_file = settings_file_main_path(&job->config);
    const bool is_exempt = known_server_is_exempt(job->config.conninfo);
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    if (!job->rules_file.text[0]) {
        job->rules_file = path_beside(main_file.text, "pg_hba.conf");
        named_paths_visit(&job->config, protection_note_rules_file, &job->rules_file);
    }
    const bool is_read = file_exists(main_file.text) && hba_read(job->rules_file.text, &text, NULL) == 0;
    buf_put_u8(&text, 0);
    job->is_judged = is_read && !text.failed;
    if (!job->is_judged)
        return;
    const char *rules = (const char *)text.bytes;
    char binding[NAME_SIZE];
    conninfo_value(job->config.conninfo, "channel_binding", binding, sizeof binding);
    const struct server_tls_facts facts = { .rules_differ = hba_depends_on_tls(rules, hba_continues(&job->config)),
                                            .is_wanted = !is_exempt || strcmp(binding, "require") == 0,
                                            .runs = job->runs };
    const struct server_tls tls = server_tls_keep(&job->config, job->bindir, facts);
    job->has_changed = tls.has_changed;
    job->facts.possible = PROTECTION_PLAIN;
    (void)text_copy(job->lack, sizeof job->lack, tls.obstacle);
    if (!tls.is_on || is_exempt)
        return;
    protection_judge_rules(job, rules);
    const bool is_loaded = file_changed_us(job->rules_file.text) <= job->loaded_us;
    /* A login from this host says nothing about the rule that the server still has for another one. */
    if (job->may_try && !is_loaded && job->facts.recorded >= PROTECTION_PLAIN &&
        job->facts.recorded < job->facts.possible) {
        job->facts.possible = job->facts.recorded;
        (void)text_copy(job->lack, sizeof job->lack, "the server has not loaded its changed pg_hba.conf: reload");
    }
    if (!tls.has_changed)
        protection_try(job);
    if (known_server_is_verified(job->config.conninfo))
        job->lack[0] = '\0';
    /* The reload must not bring an edit into force that the operator has not loaded yet. */
    if (job->may_try && job->facts.recorded >= PROTECTION_ENCRYPTED && is_loaded)
        job->has_changed = prepare_hba_follow_tls(job->rules_file.text, rules) || job->has_changed;
}

/* --- the loop --- */

static void protection_begin(struct pg *pg, enum protection recorded, const struct protection_clients *clients)
{
    struct protection_look *look = &pg->protection;
    const struct probe *probe = &pg->probe;
    const bool runs = probe->postmaster.pid != 0 && !probe->status.misled && !look->owes_reload &&
                      (probe->status.state == PG_PRIMARY || probe->status.state == PG_STANDBY);
    const bool is_due = look->failures < QUICK_TRIALS || clock_boot_us() - look->tried_at_us >= RETRY_US;

    if (!look->job)
        look->job = background_new(sizeof *look->job, NULL);
    *look->job = (struct protection_job){
        .config = pg->config,
        .rules_file = path_of("%s", probe->hba.operators_file),
        .clients = *clients,
        .runs = runs,
        .may_try = runs && is_due && probe->status.answering && probe->status.conf_loaded,
        .is_refused = runs && is_due && probe->status.login_refused,
        .loaded_us = probe->answer.loaded_us,
        .facts = { .recorded = recorded },
    };
    (void)text_copy(look->job->bindir, sizeof look->job->bindir, pg->bindir);
    look->begun_at_us = clock_boot_us();
    look->is_awaited = true;
    background_start(look->job, protection_run);
}

/* The first failures say nothing, because the server may not have loaded its certificate yet. */
static void protection_end(struct protection_look *look)
{
    struct protection_job *job = look->job;
    struct own_protection *facts = &job->facts;

    look->is_awaited = look->is_unsettled = false;
    if (!job->is_judged)
        return;
    const bool was_tried = job->may_try && !job->has_changed && facts->recorded < facts->possible;
    look->failures = job->has_changed ? 0 : look->failures + was_tried;
    look->tried_at_us = was_tried || job->is_refused ? clock_boot_us() : look->tried_at_us;
    if (facts->proved == PROTECTION_FAILS && look->failures < QUICK_TRIALS)
        facts->proved = facts->encrypted = PROTECTION_UNTRIED;
    look->level = protection_of_own_server(facts);
    look->owes_reload = look->owes_reload || job->has_changed;
    if (look->level >= facts->possible)
        look->failures = 0;
    look->is_unsettled = look->level < facts->possible && look->failures < QUICK_TRIALS;
    if (look->level == PROTECTION_PROVED)
        look->lack[0] = '\0';
    else if (facts->possible < PROTECTION_PROVED || facts->proved != PROTECTION_UNTRIED || !look->failures)
        (void)text_copy(look->lack, sizeof look->lack, job->lack);
}

/* A server that starts now may have read the file a moment ago, so the reload waits until it runs. */
static void protection_reload(struct pg *pg)
{
    struct probe *probe = &pg->probe;
    const enum pg_state state = probe->status.state;

    if (state == PG_STOPPED && !pg->action.running)
        pg->protection.owes_reload = false;
    if ((state != PG_PRIMARY && state != PG_STANDBY) || !probe->status.conf_present || probe->away ||
        settings_file_include_tls(&pg->config) < 0)
        return;
    hba_renew(&probe->hba, probe->postmaster.pid, probe->status.conf.agent_only);
    pg->protection.owes_reload = !probe_signal_postmaster(probe, SIGHUP);
}

static uint32_t protection_digest(const struct protection_clients *clients)
{
    uint32_t digest = 0;

    for (uint32_t i = 0; i < clients->count; i++)
        digest = crc_add(digest, (const uint8_t *)clients->conninfos[i], strlen(clients->conninfos[i]) + 1);
    return digest;
}

const struct protection_look *pg_look_at_protection(struct pg *pg, enum protection recorded,
                                                    const struct protection_clients *clients)
{
    struct protection_look *look = &pg->protection;
    const uint32_t digest = protection_digest(clients);
    const int64_t idle_us = clock_boot_us() - look->begun_at_us;

    if (look->is_awaited && background_await(look->job, 0))
        protection_end(look);
    if (look->owes_reload)
        protection_reload(pg);
    if (look->is_awaited || pg->probe.away)
        return look;
    if (!look->job || digest != look->clients_digest ||
        (look->is_unsettled && pg->probe.status.answering && idle_us >= UNSETTLED_EVERY_US) ||
        (idle_us >= EVERY_US && config_watch_has_news(&pg->probe, look->begun_at_us))) {
        look->clients_digest = digest;
        protection_begin(pg, look->level ? look->level : recorded, clients);
    }
    return look;
}
