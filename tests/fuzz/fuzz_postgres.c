/* fuzz_postgres.c - the files of PostgreSQL that raftmgr reads or changes, and what its programs print. */
#include "fuzz.h"

#include <stdlib.h>

#include "core/wal/history.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/refusal.h"
#include "pg/files/hba.h"
#include "pg/files/hba_line.h"
#include "pg/files/hba_rules.h"
#include "pg/files/host_settings.h"
#include "pg/files/settings_text.h"
#include "pg/files/wal.h"
#include "pg/status/client_errors.h"
#include "pg/status/failure_lines.h"
#include "pg/status/log_formats.h"
#include "pg/status/wal_end.h"

#define RESULT_MAX ((size_t)64 * FUZZ_BYTES_MAX)

enum form { FORM_CONF, FORM_HBA, FORM_HISTORY, FORM_CONTROL, FORM_PID, FORM_LOG, FORM_OUTPUT, FORMS };

static const struct hba_owner owner = { .cluster_id = 77, .user = "repmgr", .continues = true };

/* PostgreSQL writes these, so the project has no encoder for them. */
static const struct {
    enum form form;
    const char *text;
} samples[] = {
    { FORM_CONF, "port 5432 # a\nWork_Mem='4''\\101MB'\ninclude_dir = conf.d\nhot_standby = off\n" },
    { FORM_HBA, "local all \"po st\",+admins peer\nhost repmgr,replication \\\n repmgr 10.0.0.0/8 md5 # a\n" },
    { FORM_HBA, "hostssl @names /^rep ::1 ffff:: cert map=\"a,b\"\ninclude_dir rules\nhost all all all reject\n" },
    { FORM_HISTORY, "1\t0/3000000\tno recovery target specified\n\n# a\n3\tA/50000A0\tbefore 2026\n" },
    { FORM_PID, "4711\n/data\n1769862896\n5432\n/run/postgresql\n*\n  5432001  32768\nready   \n" },
    { FORM_LOG, "2026-01-31 12:00:00.000 UTC,,,7,,a.b,1,,2026-01-31 12:00:00 UTC,,0,FATAL,XX000,\"a \"\"b\"\"\nc\","
                "\"detail\",,,,,,,,\"\",\"postmaster\",,0\n" },
    { FORM_LOG, "{\"timestamp\":\"2026\",\"error_severity\":\"FATAL\",\"message\":\"a\\\"\\n\\u00e4\",\"detail\":\"d\","
                "\"backend_type\":\"startup\"}\n" },
    { FORM_OUTPUT, "Latest checkpoint location:  0/3000060\nLatest checkpoint's REDO location:    0/3000028\n"
                   "Latest checkpoint's TimeLineID:       2\nMinimum recovery ending location:     0/4000000\n"
                   "Min recovery ending loc's timeline:   3\n" },
    { FORM_OUTPUT, "3\t10\t20\t0\t2\t58P01\t617070\tmdopenfork\tcould not open file \"%s\": %m\n" },
    { FORM_OUTPUT, "pg_waldump: error: error in WAL record at 0/3000110: invalid record length at 0/3000148\n" },
    { FORM_OUTPUT, "connection failed: FATAL:  28000: role \"a\" is not permitted to log in\n"
                   "LOCATION:  InitializeSessionUserId, x\n" },
};

static void share_rules(struct shared_parameters *ret)
{
    *ret = (struct shared_parameters){ 0 };
    assert(shared_set(ret, "raftmgr.hba_1", "host app app 10.0.0.0/8 scram-sha-256") &&
           shared_set(ret, "raftmgr.hba_2", "host all all 10.1.0.0/16 scram-sha-256"));
}

static void make_seeds(void)
{
    static const struct pg_conf conf = { .upstream = 2 };
    static const struct settings_extra extra = { .latch = "/run/latch",
                                                 .primary_conninfo = "host='a b'",
                                                 .written = 7 };
    static struct shared_parameters shared;
    static struct host_settings own;
    static const uint32_t control[74] = { [2] = 1300, [4] = CONTROL_IN_PRODUCTION, [8] = 0x3000060, [12] = 1 };
    struct buf texts[4];

    for (size_t i = 0; i < ARRAY_LEN(samples); i++)
        fuzz_seed_for(samples[i].form, samples[i].text, strlen(samples[i].text));
    fuzz_seed_for(FORM_CONTROL, control, sizeof control);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        buf_init(&texts[i], FUZZ_BYTES_MAX);
    share_rules(&shared);
    host_settings_add(&own, "port", "5433");
    hba_rules_render(&owner, samples[1].text, &shared, &texts[0]);
    settings_text_write(&conf, &extra, &texts[1]);
    (void)settings_text_include(samples[0].text, "/data/", true, &texts[2]);
    host_settings_write(&own, samples[0].text, &texts[3]);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        fuzz_seed_for(i == 0 ? FORM_HBA : FORM_CONF, texts[i].bytes, texts[i].length);
        buf_release(&texts[i]);
    }
}

static int visit(void *ctx, const char *name, const char *value, struct err *err)
{
    (void)err;
    *(size_t *)ctx += strlen(name) + strlen(value);
    return 0;
}

/* A file that raftmgr has changed needs no second change, and none of raftmgr's settings survives their removal. */
static void read_conf(const char *text)
{
    static struct pg_conf conf;
    struct host_settings own = { .count = 0 };
    AUTO(buf) first = { .max = RESULT_MAX };
    AUTO(buf) second = { .max = RESULT_MAX };
    char value[NAME_SIZE];
    uint64_t written;
    size_t bytes = 0;

    (void)settings_text_each(text, visit, &bytes, NULL);
    (void)settings_text_read(text, &conf, &written);
    settings_text_find(text, "primary_conninfo", value, sizeof value);
    (void)settings_text_include(text, "/data/", true, &first);
    buf_put_u8(&first, 0);
    assert(!settings_text_include((const char *)first.bytes, "/data/", true, &second));
    first.length = second.length = 0;
    (void)settings_text_remove(text, settings_text_owns_any, NULL, &first);
    buf_put_u8(&first, 0);
    assert(settings_text_remove((const char *)first.bytes, settings_text_owns_any, NULL, &second) == 0);
    host_settings_add(&own, "port", "5433");
    host_settings_write(&own, text, &second);
    (void)host_settings_strip(&own, text, &second);
    (void)host_settings_in_block(text, "port");
}

/* The daemon compares the file with its rendering every few seconds, so a second rendering must change nothing. */
static void read_hba(const char *text)
{
    static struct shared_parameters shared;
    static struct login_rules rules;
    AUTO(buf) first = { .max = RESULT_MAX };
    AUTO(buf) second = { .max = RESULT_MAX };
    char path[PATH_SIZE];
    size_t bytes = 0;

    share_rules(&shared);
    hba_rules_render(&owner, text, &shared, &first);
    buf_put_u8(&first, 0);
    hba_rules_render(&owner, (const char *)first.bytes, &shared, &second);
    fuzz_expect_same(&second, first.bytes, first.length - 1);
    (void)hba_rules_lose_access(&owner, text, (const char *)first.bytes);
    (void)hba_rules_locks_out(&owner, text);
    (void)hba_each_file(text, visit, &bytes, NULL);
    (void)hba_find_source(text, path, sizeof path);
    rules.count = 0;
    hba_rules_list(&owner, text, HBA_CLIENTS, &rules);
    hba_rules_list(&owner, text, HBA_IDENT, &rules);
    if (!strchr(text, '@')) /* it would open that file */
        (void)hba_narrow(text, owner.user, "+admins\n/^rep", true, &second);
}

static void read_others(enum form form, const char *text, const uint8_t *bytes, size_t length)
{
    static struct history history;
    static struct postmaster_file postmaster;
    static struct client_errors errors;
    static struct server_failures failures;
    AUTO(buf) lines = { .max = RESULT_MAX };
    char reason[TEXT_SIZE];
    struct control control;
    struct timeline timeline = { 9 };
    struct lsn lsn = { 0x4000000 };
    struct err err;

    if (form == FORM_HISTORY && history_parse((const char *)bytes, length, timeline, &history, &err) == 0) {
        assert(!history_fork((struct lineage){ &history, timeline, lsn }, (struct lineage){ &history, timeline, { 0 } })
                    .diverged);
    } else if (form == FORM_CONTROL) {
        (void)control_parse(bytes, length, &control, &err);
    } else if (form == FORM_PID) {
        assert(!postmaster_parse(text, &postmaster) || postmaster.pid > 0); /* others would signal a group */
    } else if (form == FORM_LOG) {
        log_formats_from_csv(text, &lines);
        log_formats_from_json(text, &lines);
    } else if (form == FORM_OUTPUT) {
        (void)wal_end_parse(text, &lsn);
        client_errors_parse(text, &errors);
        failure_lines_parse(text, &failures);
        refusal_text(text, "role", "database", reason, sizeof reason);
    }
}

static void run(const uint8_t *bytes, size_t length)
{
    if (length-- == 0)
        return;
    enum form form = *bytes++ % FORMS;
    char *text = fuzz_text(bytes, length);
    if (form == FORM_CONF)
        read_conf(text);
    else if (form == FORM_HBA)
        read_hba(text);
    else
        read_others(form, text, bytes, length);
    free(text);
}

const struct fuzz_target target_postgres = { make_seeds, run };
