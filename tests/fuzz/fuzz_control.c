/*
 * fuzz_control.c - lines of the control socket: each is parsed, and its request runs to its answer on a member that
 * leads. The first byte chooses the node, and whether the line came from any local user.
 */
#include "fuzz.h"

#include <stdlib.h>

#include "control/request.h"
#include "core/log/check.h"
#include "core/log/codec.h"
#include "core/server/server_details.h"
#include "unit/status_world.h"
#include "view/proxy_view.h"

#define EVERYONE 0x80
#define LINES_MAX 4
#define QUICK_TURNS 3
#define TURNS_MAX 12
#define DAY_US (INT64_C(24) * 3600 * 1000000)

static const int32_t nodes[] = { W, A, B };
static struct world world;
static unsigned answers;
static bool changed;

static void propose(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    static struct command command;

    (void)ctx;
    (void)ticket;
    assert(command_decode(bytes, length, &command, NULL) == 0);
    (void)cluster_apply(&world.manager.cluster, &command, NULL);
    changed = true;
}

static int64_t wall_us(void *ctx)
{
    (void)ctx;
    return WORLD_WALL_US;
}

static void ask_nobody(void *ctx, const char *inviter, bool force)
{
    (void)ctx;
    (void)inviter;
    (void)force;
}

static void do_nothing(void *ctx)
{
    (void)ctx;
}

static int refuse(void *ctx, struct err *err)
{
    (void)ctx;
    changed = true;
    return err_set(err, ERR_REFUSED, "there is no daemon");
}

static int refuse_key(void *ctx, const struct key *recorded, struct key *ret_key, struct err *err)
{
    (void)recorded;
    (void)ret_key;
    return refuse(ctx, err);
}

static int refuse_found(void *ctx, const struct source_link *link, struct err *err)
{
    (void)link;
    return refuse(ctx, err);
}

static void look_nowhere(void *ctx, const struct source_question *question)
{
    (void)ctx;
    assert(source_tag_is_valid(question->link.tag));
}

static int refuse_anew(void *ctx, const struct stays *stays, struct err *err)
{
    (void)stays;
    return refuse(ctx, err);
}

static const char *list_returned(void *ctx, uint64_t confirmed, uint64_t *ret_version)
{
    (void)ctx;
    changed = changed || confirmed != 0;
    *ret_version = 1;
    return "a host\n";
}

static int refuse_join(void *ctx, const char *inviter, bool old_copy, struct err *err)
{
    (void)inviter;
    (void)old_copy;
    return refuse(ctx, err);
}

static void offer_password(void *ctx, const char *user, const char *password)
{
    (void)ctx;
    assert(strlen(user) < NAME_SIZE && password[0]);
}

static void user_of(const char *conninfo, char *ret_user)
{
    (void)conninfo;
    (void)text_copy(ret_user, NAME_SIZE, "repmgr");
}

static void facts(void *ctx, int64_t now_us, struct status_facts *ret_facts)
{
    (void)ctx;
    *ret_facts = world.facts;
    ret_facts->now_us = now_us;
}

static const struct server_details *server_details(void *ctx, bool with_size, int64_t now_us)
{
    static const struct server_details details = { .archive_mode = "off" };

    (void)ctx;
    (void)with_size;
    (void)now_us;
    return &details;
}

static const char *try_parameter(void *ctx, const struct shared_parameter *row)
{
    (void)ctx;
    (void)row;
    return "";
}

static const struct inheritance *replaced(void *ctx)
{
    static const struct inheritance found = { .shared.text = "raftmgr.hba_0=local a b peer\nwork_mem=1MB\n",
                                              .members = "db2 priority 7\n" };

    (void)ctx;
    return &found;
}

static int inheritance(void *ctx, struct inheritance *ret, struct err *err)
{
    (void)err;
    *ret = *replaced(ctx);
    return 0;
}

static uint32_t rule_digest(const char *rule)
{
    return (uint32_t)strlen(rule);
}

static void expect_nothing(void *ctx, bool expected, int64_t now_us)
{
    (void)ctx;
    (void)expected;
    (void)now_us;
}

static bool schema_written(void *ctx, const char **ret_problem)
{
    (void)ctx;
    *ret_problem = "";
    return true;
}

static bool proxy_map(void *ctx, struct proxy_map *ret_map)
{
    (void)ctx;
    proxy_view_map(manager_snapshot(world.facts.manager).cluster, ret_map);
    return true;
}

static const char *schema_origin(void *ctx)
{
    (void)ctx;
    return "present";
}

static const struct control control = {
    .files = control_requests,
    .settings = &world.settings,
    .config_path = "raftmgr.conf",
    .manager = &world.manager,
    .pg_status = &world.manager.node.pg,
    .wake = do_nothing,
    .facts = facts,
    .proxy_map = proxy_map,
    .server_details = server_details,
    .try_parameter = try_parameter,
    .rule_digest = rule_digest,
    .inheritance = inheritance,
    .replaced = replaced,
    .found = refuse_found,
    .look_at_source = look_nowhere,
    .join = ask_nobody,
    .join_anew = refuse_join,
    .renew_key = refuse_key,
    .offer_password = offer_password,
    .user_of = user_of,
    .begin_anew = refuse_anew,
    .take_back = list_returned,
    .expect_stop = expect_nothing,
    .write_schema = do_nothing,
    .schema_written = schema_written,
    .schema_origin = schema_origin,
};

/* A line that could not be made is NULL: a text was no UTF-8, for example. */
static void hear(void *client, json_t *line)
{
    (void)client;
    assert(line);
    answers += json_object_get(line, "ok") != NULL;
    json_decref(line);
}

static json_t *sample_of(const struct argument *argument, size_t variant)
{
    static const char *const texts[] = { "node2", "work_mem", "3s", "host app app 10.0.0.0/8 md5", "lease_ttl", "3" };

    if (argument->kind == ARGUMENT_TEXT)
        return json_string(texts[(variant + strlen(argument->name)) % ARRAY_LEN(texts)]);
    return argument->kind == ARGUMENT_FLAG ? json_boolean(variant % 2) : json_integer((json_int_t)variant);
}

static void make_seeds(void)
{
    for (const struct request_kind *const *kind = control_requests; *kind; kind++) {
        for (size_t variant = 0; variant < 6; variant++) {
            json_t *line = json_pack("{s:s, s:i, s:i}", "command", (*kind)->name, "protocol", 1, "timeout_ms", 5000);
            for (const struct argument *argument = (*kind)->arguments; argument && argument->name; argument++)
                if (argument->needed || variant > 1)
                    (void)json_object_set_new(line, argument->name, sample_of(argument, variant));
            char *text = json_dumps(line, JSON_COMPACT);
            fuzz_seed_for(variant == 1 ? EVERYONE : (unsigned)variant, text, strlen(text));
            free(text);
            json_decref(line);
        }
    }
}

static void become(size_t index)
{
    static struct world worlds[ARRAY_LEN(nodes)];

    if (!worlds[index].facts.member) {
        if (nodes[index] == W)
            world_make(&world);
        else
            (void)world_be(&world, nodes[index]);
        world.settings.node_id = nodes[index];
        world.settings.node_kind = world.manager.node.kind;
        world.manager.ports = (struct ports){ .propose = propose, .wall_us = wall_us };
        world.manager.lead.raft.leader = true;
        worlds[index] = world;
    }
    world = worlds[index];
}

/* Each line gets one answer, at its deadline at the latest. */
static void serve(const uint8_t *line, size_t length, bool everyone)
{
    struct request request = { .control = &control, .everyone = everyone, .send = hear };
    int64_t now_us = WORLD_NOW_US;
    struct err err;

    answers = 0;
    if (request_begin(&request, (const char *)line, length, now_us, &err) < 0)
        request_fail(&request, &err, NULL);
    for (int turn = 0; request.open && turn < TURNS_MAX; turn++) {
        world_link(&world);
        request_turn(&request, now_us);
        now_us += turn < QUICK_TURNS ? 1000 : DAY_US;
    }
    request_release(&request);
    assert(answers == 1);
}

static void run(const uint8_t *bytes, size_t length)
{
    const uint8_t *end = bytes + length;

    if (length == 0)
        return;
    bool everyone = *bytes & EVERYONE;
    become(*bytes++ % ARRAY_LEN(nodes));
    changed = false;
    for (int i = 0; i < LINES_MAX && bytes < end; i++) {
        const uint8_t *newline = memchr(bytes, '\n', (size_t)(end - bytes));
        serve(bytes, (size_t)((newline ? newline : end) - bytes), everyone);
        bytes = newline ? newline + 1 : end;
    }
    assert(!(everyone && changed) && !cluster_check(&world.manager.cluster));
}

const struct fuzz_target target_control = { make_seeds, run };
