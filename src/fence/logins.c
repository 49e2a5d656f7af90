/*
 * logins.c - finds a role and a database whose logins have succeeded before, and now all fail.
 *
 * Only a success begins a row, so its names are those of the catalog. Anybody can make its logins fail with a wrong
 * password. So a failure is the server's fault only if blame.c says so, or if the service that has admitted the last
 * success is out of order.
 */
#include "fence/streak.h"

#include <libpq/auth.h>
#include <miscadmin.h>
#include <replication/walsender.h>

#define NEAR_ROWS 8      /* a key has one of so many places */
#define KEY_BUSY 1       /* the row is being written */
#define SHOWN_US 5000000 /* so long after the first failure, another client may still succeed */
#define NO_METHOD (-1)

/* What PostgreSQL logs if a service cannot judge a password. Some messages also report a wrong one, by their ending. */
static const struct {
    const char *format; /* its beginning */
    const char *ending; /* NULL: any */
} outages[] = {
    { "could not initialize LDAP", NULL },
    { "could not set LDAP", NULL },
    { "could not start LDAP TLS", NULL },
    { "could not perform initial LDAP bind", NULL },
    { "could not search LDAP", NULL },
    { "LDAP authentication could not find DNS", NULL },
    { "LDAP login failed", "Can't contact LDAP server" },
    { "LDAP login failed", "Connect error" },
    { "LDAP login failed", "Timed out" },
    { "LDAP login failed", "Server is unavailable" },
    { "LDAP login failed", "Server is busy" },
    { "LDAP login failed", "Confidentiality required" },
    { "LDAP login failed", "Strong(er) authentication required" },
    { "could not translate RADIUS server", NULL },
    { "could not create RADIUS socket", NULL },
    { "could not send RADIUS packet", NULL },
    { "timeout waiting for RADIUS", NULL },
    { "could not create PAM authenticator", NULL },
    { "pam_", "Authentication service cannot retrieve authentication info" },
    { "pam_", "Module is unknown" },
    { "pam_", "Error in service module" },
    { "internal error in OAuth validator", NULL },
};

static ClientAuthentication_hook_type next_authentication;
static int method = NO_METHOD;
static int services = 1; /* that the rule names, and that PostgreSQL asks in turn */
static bool is_authenticated;
static int outage_count;
static int outage_os_error;
static char outage_format[FENCE_FORMAT_SIZE];

static uint64 login_key(void)
{
    const uint64 key = fence_hash(fence_hash(1 + am_walsender, MyProcPort->user_name) + 1, MyProcPort->database_name);

    return Max(key, KEY_BUSY + 1);
}

static struct fence_login_row *row_near(uint64 key, unsigned step)
{
    return &fence_shared->logins[(key % FENCE_LOGIN_ROWS + step) % FENCE_LOGIN_ROWS];
}

static struct fence_login_row *row_find(uint64 key)
{
    for (unsigned step = 0; step < NEAR_ROWS; step++)
        if (row_near(key, step)->key == key)
            return row_near(key, step);
    return NULL;
}

static int64 row_used_us(const struct fence_login_row *row)
{
    return Max(row->passed_us, row->streak.last_us);
}

/* Takes the place that has been unused for the longest time. raftmgrd watches the logins of its role itself. */
static struct fence_login_row *row_begin(uint64 key)
{
    struct fence_login_row *row = row_near(key, 0);
    char own_role[NAMEDATALEN];

    if (fence_read_role(own_role) && strcmp(own_role, MyProcPort->user_name) == 0)
        return NULL;
    for (unsigned step = 1; step < NEAR_ROWS; step++)
        row = row_used_us(row_near(key, step)) < row_used_us(row) ? row_near(key, step) : row;
    if (atomic_exchange(&row->key, KEY_BUSY) == KEY_BUSY)
        return NULL;
    (void)snprintf(row->role, sizeof row->role, "%s", MyProcPort->user_name);
    (void)snprintf(row->database, sizeof row->database, "%s", MyProcPort->database_name);
    row->streak.count = 0;
    row->key = key;
    return row;
}

void fence_logins_note_success(void)
{
    if (fence_output_is_exempt())
        return;
    if (fence_shared->new_logins.count != 0 && fence_shared->new_logins_method == method)
        fence_shared->new_logins.count = 0;
    const uint64 key = login_key();
    struct fence_login_row *row = row_find(key);
    if (!row && !(row = row_begin(key)))
        return;
    row->passed_us = fence_now_us();
    row->method = method;
    row->streak.count = 0;
    row->waiting = 0;
}

static bool text_ends_with(const char *text, const char *ending)
{
    return strlen(text) >= strlen(ending) && strcmp(text + strlen(text) - strlen(ending), ending) == 0;
}

/* A known ending takes the place of the last value of the format string. */
static void outage_note(const struct fence_error *error)
{
    for (size_t i = 0; i < lengthof(outages); i++) {
        const char *ending = outages[i].ending;
        if (!fence_begins_with(error->format, outages[i].format) ||
            (ending && !(text_ends_with(error->message, ending) && text_ends_with(error->format, "%s"))))
            continue;
        (void)snprintf(outage_format, sizeof outage_format, "%.*s%s",
                       (int)(strlen(error->format) - (ending ? strlen("%s") : 0)), error->format, ending ? ending : "");
        outage_os_error = error->os_error;
        outage_count++;
        return;
    }
}

void fence_logins_note(const struct fence_error *error)
{
    struct fence_error cause = *error;

    if (error->level < FATAL && !is_authenticated)
        outage_note(error);
    /* A server that starts, stops or has no lease refuses with this code, and status says so. */
    if (error->level < FATAL || error->code == ERRCODE_CANNOT_CONNECT_NOW || !MyProcPort->user_name ||
        !MyProcPort->database_name || (am_walsender && !am_db_walsender) ||
        (is_authenticated && fence_blames_options(error)))
        return;
    const bool is_outage = !is_authenticated && outage_count >= services;
    struct fence_login_row *row = row_find(login_key());
    if (is_outage) {
        cause.format = outage_format;
        cause.os_error = outage_os_error;
    }
    /* The service answers. Its earlier outages may have been signals, which make libldap give up its wait. */
    if (row && !is_outage && !is_authenticated && method == row->method && error->code == row->streak.code)
        row->streak.faults = 0;
    if (row) {
        fence_streak_add(&row->streak, &cause, is_outage ? method == row->method : fence_blames_server(error));
    } else if (is_outage) {
        fence_shared->new_logins_method = method;
        fence_streak_add(&fence_shared->new_logins, &cause, false);
    }
    fence_shared->login_failed_us = fence_now_us();
}

static void logins_print_rows(struct fence_lines *lines, bool faults, int64 now_us)
{
    for (const struct fence_login_row *row = fence_shared->logins; row < fence_shared->logins + FENCE_LOGIN_ROWS;
         row++) {
        if (row->key <= KEY_BUSY)
            continue;
        const bool fails = fence_streak_goes_on(&row->streak, now_us) && now_us - row->streak.first_us >= SHOWN_US;
        if (fails && (row->streak.faults >= FENCE_STREAK_MIN) == faults)
            fence_streak_print(lines, faults ? FENCE_LOGINS_FAIL : FENCE_LOGINS_REFUSED, &row->streak, row->role,
                               row->database);
        else if (!fails && !faults && row->waiting > 0)
            fence_streak_print(lines, FENCE_LOGINS_WAIT, &(struct fence_streak){ .count = row->waiting }, row->role,
                               row->database);
    }
}

void fence_logins_print(struct fence_lines *lines, int64 now_us)
{
    fence_waiting_logins_count(now_us);
    if (fence_shared->login_failed_us == 0 ||
        now_us - fence_shared->login_failed_us >= FENCE_ERRORS_QUIET_S * INT64_C(1000000))
        return;
    logins_print_rows(lines, true, now_us);
    if (fence_streak_goes_on(&fence_shared->new_logins, now_us))
        fence_streak_print(lines, FENCE_LOGINS_REFUSED, &fence_shared->new_logins, "", "");
    logins_print_rows(lines, false, now_us);
}

/* The rule is freed before the login ends. */
static void logins_note_rule(Port *port, int status)
{
    method = (int)port->hba->auth_method;
#if PG_VERSION_NUM < 190000
    services = port->hba->auth_method == uaRADIUS ? Max(list_length(port->hba->radiusservers), 1) : 1;
#endif
    is_authenticated = status == STATUS_OK;
    if (next_authentication)
        next_authentication(port, status);
}

void fence_logins_begin(void)
{
    next_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = logins_note_rule;
}
