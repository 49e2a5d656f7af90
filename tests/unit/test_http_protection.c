/*
 * test_http_protection.c - a new node never opens the cluster's HTTP port with less protection than the others, and no
 * other node loses its port to that rule.
 */
#include "core/trust/http_protection.h"

#include <stdlib.h>

#include "base/text.h"
#include "unit.h"

enum {
    UNHEARD = 0,
    PLAIN = HTTP_KNOWN,
    TLS = HTTP_KNOWN | HTTP_TLS,
    LOGIN = HTTP_KNOWN | HTTP_LOGIN,
    FULL = TLS | LOGIN,
    OFF = HTTP_KNOWN | HTTP_NO_PORT,
    NEW = HTTP_KNOWN | HTTP_NEW,
};

static struct settings settings;

static void put(const char *name, const char *value)
{
    struct settings_reader *reader = calloc(1, sizeof *reader);
    struct err err;

    CU_ASSERT_PTR_NOT_NULL_FATAL(reader);
    reader->settings = &settings;
    CU_ASSERT_EQUAL(settings_accept(reader, &(struct ini_entry){ name, value, "raftmgr.conf", 1 }, &err), 0);
    free(reader);
}

/* A node whose port is the cluster's, beside two data nodes and a witness. */
static struct http_comparison beside(uint32_t own, uint32_t first, uint32_t second, uint32_t witness)
{
    memset(&settings, 0, sizeof settings);
    (void)text_copy(settings.http_listen, sizeof settings.http_listen, "*:8008");
    if (own & HTTP_TLS)
        put("http_cert_file", "/http.crt");
    if (own & HTTP_LOGIN)
        put("http_password_file", "/http.password");
    return (struct http_comparison){
        .settings = &settings,
        .is_new = true,
        .is_current = true,
        .has_waited = true,
        .peer_count = 3,
        .peers = { { "db1", false, first }, { "db2", false, second }, { "db3", true, witness } },
    };
}

/* problem and note: a part of each text; NULL: there is none. */
static void expect(const struct http_comparison *comparison, bool closes, const char *problem, const char *note)
{
    const struct http_verdict verdict = http_protection_judge(comparison);

    CU_ASSERT_EQUAL(verdict.closes, closes);
    CU_ASSERT(problem ? strstr(verdict.problem, problem) != NULL : !verdict.problem[0]);
    CU_ASSERT(note ? strstr(verdict.note, note) != NULL : !verdict.note[0]);
    CU_ASSERT(verdict.is_new || !verdict.closes);
    CU_ASSERT_EQUAL(verdict.locks, strstr(verdict.problem, "refuses all logins") != NULL);
}

static void a_new_node_needs_what_the_data_nodes_share(void)
{
    static const struct {
        uint32_t own, first, second, witness;
        const char *problem, *note;
    } rows[] = {
        { PLAIN, FULL, FULL, FULL, "stays closed, because it has no TLS and no login, unlike", NULL },
        { PLAIN, LOGIN, LOGIN, LOGIN, "refuses all logins, because it has no login, unlike", NULL },
        { TLS, FULL, FULL, FULL, "refuses all logins, because it has no login, unlike", NULL },
        { LOGIN, FULL, FULL, PLAIN, "stays closed, because it has no TLS, unlike", NULL },
        { PLAIN, TLS, UNHEARD, UNHEARD, "stays closed, because it has no TLS, unlike", NULL },
        { PLAIN, TLS, OFF, PLAIN, "stays closed, because it has no TLS, unlike", NULL },
        { PLAIN, UNHEARD, UNHEARD, FULL, "stays closed, because it has no TLS and no login", NULL },
        { PLAIN, UNHEARD, UNHEARD, UNHEARD, "refuses all logins until an older member reports", NULL },
        { PLAIN, FULL, NEW, NEW, "stays closed", NULL },
        { PLAIN, UNHEARD, NEW, NEW, "refuses all logins until an older member reports", NULL },
        { LOGIN, UNHEARD, NEW, NEW, NULL, NULL },
        { PLAIN, NEW, NEW, NEW, NULL, NULL },                      /* all older members have been removed */
        { PLAIN, FULL, PLAIN, PLAIN, NULL, "unlike that of db1" }, /* halfway */
        { PLAIN, PLAIN, PLAIN, FULL, NULL, "unlike that of db3" },
        { PLAIN, PLAIN, UNHEARD, UNHEARD, NULL, NULL },
        { PLAIN, UNHEARD, UNHEARD, PLAIN, NULL, NULL },
        { PLAIN, OFF | HTTP_TLS, OFF, OFF, NULL, NULL },
        { PLAIN, OFF, UNHEARD, UNHEARD, NULL, NULL },
        { TLS, TLS, TLS, TLS, NULL, NULL },
        { FULL, UNHEARD, UNHEARD, UNHEARD, NULL, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct http_comparison comparison = beside(rows[i].own, rows[i].first, rows[i].second, rows[i].witness);
        expect(&comparison, rows[i].problem && strstr(rows[i].problem, "stays closed"), rows[i].problem, rows[i].note);
    }
}

static void it_waits_for_the_present_state(void)
{
    struct http_comparison comparison = beside(PLAIN, UNHEARD, UNHEARD, PLAIN);

    comparison.has_waited = false;
    expect(&comparison, true, NULL, NULL);
    comparison.peer_count = 0;
    expect(&comparison, false, NULL, NULL);
    comparison.is_current = false; /* the log begins with the founder alone */
    expect(&comparison, true, NULL, NULL);
}

static void an_established_node_keeps_its_port(void)
{
    struct http_comparison comparison = beside(PLAIN, FULL, FULL, FULL);

    comparison.is_new = false;
    expect(&comparison, false, NULL, "has no TLS and no login, unlike that of db1");
    settings.http_listen[0] = '\0';
    expect(&comparison, false, NULL, NULL);
}

static void a_port_that_is_turned_on_later_stays_closed(void)
{
    const struct http_comparison comparison = beside(PLAIN, FULL, FULL, FULL);

    settings.http_listen[0] = '\0';
    expect(&comparison, true, NULL, NULL);
}

static void the_own_file_has_the_last_word(void)
{
    const struct http_comparison comparison = beside(PLAIN, FULL, FULL, FULL);

    put("http_listen", "127.0.0.1:8008");
    expect(&comparison, false, "its HTTP port has no TLS and no login", NULL);
    put("http_cert_file", "");
    expect(&comparison, false, "its HTTP port has no login", NULL);
    put("http_password_file", "");
    expect(&comparison, false, NULL, "has no TLS and no login");
    put("http_listen", "");
    CU_ASSERT_EQUAL(http_protection_of(&settings), OFF);
}

static void a_node_without_peers_waits_for_nobody(void)
{
    struct http_comparison comparison = beside(PLAIN, UNHEARD, UNHEARD, UNHEARD);

    comparison.has_waited = false;
    comparison.peer_count = 0;
    expect(&comparison, false, NULL, NULL);
}

static void the_first_wait_locks_logins_without_an_alarm(void)
{
    struct http_comparison comparison = beside(TLS, UNHEARD, UNHEARD, UNHEARD);

    comparison.has_waited = false;
    const struct http_verdict verdict = http_protection_judge(&comparison);
    CU_ASSERT(verdict.locks && !verdict.closes && !verdict.problem[0]);
}

static void a_node_reports_what_its_settings_ask_for(void)
{
    memset(&settings, 0, sizeof settings); /* it would take a port that the cluster gets later */
    CU_ASSERT_EQUAL(http_protection_of(&settings), PLAIN);
    put("http_listen", "127.0.0.1:8008");
    CU_ASSERT_EQUAL(http_protection_of(&settings), PLAIN);
    put("http_key_file", "/http.key");
    CU_ASSERT_EQUAL(http_protection_of(&settings), TLS);
}

static const struct unit_test tests[] = {
    { "a new node needs what the data nodes share", a_new_node_needs_what_the_data_nodes_share },
    { "it waits for the log and the reports, but not for an earlier release", it_waits_for_the_present_state },
    { "an established node keeps its port, and gets a note", an_established_node_keeps_its_port },
    { "a port that is turned on later stays closed too", a_port_that_is_turned_on_later_stays_closed },
    { "what the node's own file says is obeyed", the_own_file_has_the_last_word },
    { "a node without peers waits for nobody", a_node_without_peers_waits_for_nobody },
    { "the first wait locks logins without an alarm", the_first_wait_locks_logins_without_an_alarm },
    { "a node reports what its settings ask for", a_node_reports_what_its_settings_ask_for },
};

const struct unit_suite suite_http_protection = UNIT_SUITE("http_protection", tests);
