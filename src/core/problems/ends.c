/* ends.c - see ends.h. */
#include "core/problems/ends.h"

#include "base/text.h"

#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define CERTIFICATE_S (30 * DAY_S)
#define PASSWORD_S (14 * DAY_S)
#define MILLION INT64_C(1000000)
#define IDS (INT64_C(2147483647) - 3 * MILLION)
#define MEMBER_IDS (INT64_C(4294967295) - 52352) /* PostgreSQL leaves those of one file unused */
#define IDS_WARNED (1000 * MILLION)
#define VACUUM_NEEDS (200 * MILLION) /* IDs are used while it runs */
#define IDS_LAST (100 * MILLION)

#define RELOAD "renew it, and reload PostgreSQL"
#define RECONNECT "renew it"

static const struct {
    const char *label, *what, *remedy;
} kinds[END_KINDS] = {
    [END_SERVER_CERTIFICATE] = { "server_certificate", "PostgreSQL's certificate", RELOAD },
    [END_SERVER_AUTHORITY] = { "server_authority", "a CA certificate in PostgreSQL's ssl_ca_file", RELOAD },
    [END_SERVER_LIST] = { "server_revocation_list", "PostgreSQL's revocation list", RELOAD },
    [END_CLIENT_CERTIFICATE] = { "client_certificate", "raftmgr's client certificate", RECONNECT },
    [END_CLIENT_AUTHORITY] = { "client_authority", "a CA certificate in raftmgr's sslrootcert", RECONNECT },
    [END_CLIENT_LIST] = { "client_revocation_list", "the revocation list of raftmgr's connections", RECONNECT },
    /* The daemon names these two itself, since it verifies the chain. */
    [END_MEMBER_CERTIFICATE] = { "member_certificate", NULL, NULL },
    [END_MEMBER_AUTHORITY] = { "member_authority", NULL, NULL },
    [END_MEMBER_LIST] = { "member_revocation_list", "the members' revocation list",
                          "renew it, and run 'systemctl reload raftmgrd'" },
    [END_HTTP_CERTIFICATE] = { "http_certificate", "the HTTP port's certificate",
                               "renew it or its intermediate certificate, and run 'systemctl reload raftmgrd'" },
    [END_PASSWORD] = { "password", NULL, NULL },
    [END_REPLICATION_PASSWORD] = { "replication_password", NULL, NULL },
};

const char *end_label(enum end_kind kind)
{
    return kinds[kind].label;
}

const char *id_label(enum id_kind kind)
{
    return kind == ID_TRANSACTION ? "transaction" : kind == ID_MULTIXACT ? "multixact" : "multixact_member";
}

void end_note(struct end *end, const char *path, int64_t begins_s, int64_t ends_s)
{
    size_t length = strlen(path);
    bool fits = length < sizeof end->name;

    *end = (struct end){ .begins_s = begins_s, .ends_s = ends_s };
    (void)text_print(end->name, sizeof end->name, "%s%s", fits ? "" : "...",
                     fits ? path : path + length - (sizeof end->name - sizeof "..."));
}

/* An authority that renews its certificates by itself may give them a life of days. */
bool end_is_near(const struct end *end, int64_t now_s)
{
    int64_t quarter_s = (end->ends_s - end->begins_s) / 4;
    int64_t soon_s = quarter_s < CERTIFICATE_S ? quarter_s : CERTIFICATE_S;

    return end->ends_s != 0 && end->ends_s - now_s <= (end->begins_s == 0 ? PASSWORD_S : soon_s > 0 ? soon_s : 0);
}

int64_t ids_left(enum id_kind kind, const struct id_use *use)
{
    int64_t left = (kind == ID_MEMBER ? MEMBER_IDS : IDS) - use->used;

    return left > 0 ? left : 0;
}

/* An operator may let autovacuum wait for long. A warning means that it has not done its work. */
bool ids_are_short(enum id_kind kind, const struct id_use *use)
{
    if (kind == ID_MEMBER) /* autovacuum begins at half of them */
        return use->known && ids_left(kind, use) < MEMBER_IDS / 4;
    return use->known &&
           (ids_left(kind, use) < IDS_LAST || (use->used >= IDS_WARNED && use->used >= use->vacuum_at + VACUUM_NEEDS));
}

static void ends_tell_time(int64_t left_s, char *text, size_t size)
{
    if (left_s <= 0)
        (void)text_copy(text, size, "has expired");
    else if (left_s < 2 * HOUR_S)
        (void)text_print(text, size, "expires in %" PRId64 " min", left_s / 60);
    else if (left_s < 2 * DAY_S)
        (void)text_print(text, size, "expires in %" PRId64 " hours", left_s / HOUR_S);
    else
        (void)text_print(text, size, "expires in %" PRId64 " days", left_s / DAY_S);
}

/* One file may serve two purposes. */
static bool ends_is_told(const struct ends *ends, enum end_kind kind)
{
    for (enum end_kind other = END_SERVER_CERTIFICATE; other < kind; other++)
        if (kinds[other].what && strcmp(ends->list[other].name, ends->list[kind].name) == 0 &&
            end_is_near(&ends->list[other], ends->now_s))
            return true;
    return false;
}

static void ends_list_times(const struct ends *ends, bool primary, struct problems *problems)
{
    char when[32];

    for (enum end_kind kind = END_SERVER_CERTIFICATE; kind < END_KINDS; kind++) {
        const struct end *end = &ends->list[kind];
        bool over = end->ends_s <= ends->now_s;
        if (!end_is_near(end, ends->now_s) || ends_is_told(ends, kind) || (kind == END_MEMBER_LIST && over))
            continue;
        ends_tell_time(end->ends_s - ends->now_s, when, sizeof when);
        if (kinds[kind].what)
            problems_add(problems, PROBLEM_EXPIRES_SOON, "%s '%s' %s: %s", kinds[kind].what, end->name, when,
                         end->renewed ? "the file is new, so run \"rmctl node service --action=reload\" there"
                                      : kinds[kind].remedy);
        else if (kind >= END_PASSWORD && primary)
            problems_add(problems, PROBLEM_EXPIRES_SOON,
                         "the password of the role %s %s: as a superuser, run \"SET synchronous_commit = local; ALTER "
                         "ROLE %s VALID UNTIL 'infinity'\"",
                         end->name, when, end->name);
    }
}

/* A slot keeps no multixact. */
static void ends_tell_holder(const struct ends *ends, enum id_kind kind, char *text, size_t size)
{
    const struct id_holder *holder = &ends->holder;
    bool holds = kind == ID_TRANSACTION ? holder->age >= ends->ids[kind].used / 2 : holder->age_s >= HOUR_S;

    text[0] = '\0';
    if (holds && holder->kind == HELD_BY_SESSION)
        (void)text_print(text, size, "end the session that holds them by \"SELECT pg_terminate_backend(%s)\", and ",
                         holder->name);
    else if (holds && holder->kind == HELD_BY_PREPARED)
        (void)text_print(text, size, "end the transaction that holds them by COMMIT or ROLLBACK PREPARED %s, and ",
                         holder->name);
    else if (holds && holder->kind == HELD_BY_SLOT)
        (void)text_print(text, size, "advance or drop the slot %s, which holds them, and ", holder->name);
}

void ends_list_problems(const struct ends *ends, bool primary, struct problems *problems)
{
    static const char *const names[ID_KINDS] = { "transaction IDs", "multixact IDs", "multixact members" };
    char holder[TEXT_SIZE];

    ends_list_times(ends, primary, problems);
    for (enum id_kind kind = ID_TRANSACTION; primary && kind < ID_KINDS; kind++) {
        const struct id_use *use = &ends->ids[kind];
        if (!ids_are_short(kind, use))
            continue;
        ends_tell_holder(ends, kind, holder, sizeof holder);
        /* ALTER DATABASE needs a transaction ID. */
        const bool opens = use->closed && !holder[0] && (kind != ID_TRANSACTION || ids_left(kind, use) > 0);
        problems_add(problems, PROBLEM_IDS_RUN_OUT,
                     "writes end after %" PRId64 " more %s, because of database %s: %s%srun \"vacuumdb --all%s\"",
                     ids_left(kind, use), names[kind], use->database, holder,
                     opens ? "turn its ALLOW_CONNECTIONS on while you " : "", kind == ID_MEMBER ? " --freeze" : "");
    }
}
