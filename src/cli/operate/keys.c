/* keys.c - rmctl member keys and member new-key. */
#include "cli/control.h"
#include "cli/say.h"
#include "cli/table.h"

static void keys_show_members(const json_t *members)
{
    AUTO(table) table;

    table_init(&table, (const char *const[]){ "ID", "Name", "Known by", "Key", "Has the secret", NULL });
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        table_put(&table, "%" PRId64, result_number(member, "node_id", 0));
        table_put(&table, "%s", result_text(member, "node_name"));
        table_put(&table, "%s%s", result_text(member, "proof"), result_true(member, "untrusted") ? ", untrusted" : "");
        table_put(&table, "%s", result_text(member, "key"));
        table_put(&table, "%s", result_true(member, "has_secret") ? "yes" : "no");
    }
    table_draw(&table, TABLE_TRIMMED, stdout);
}

static void keys_put_admitted(struct table *table, const json_t *invitation)
{
    int64_t node_id = result_number(invitation, "node_id", 0);
    bool witness = result_true(invitation, "witness");

    if (node_id != 0)
        table_put(table, "node %" PRId64 "%s", node_id,
                  result_true(invitation, "left_behind") ? ", by its former key" : "");
    else if (result_true(invitation, "untrusted"))
        table_put(table, "%s", "one untrusted witness");
    else if (result_true(invitation, "once"))
        table_put(table, "one new %s", witness ? "witness" : "node");
    else
        table_put(table, "new %s", witness ? "witnesses" : "nodes");
}

static void keys_show_invitations(const json_t *invitations)
{
    AUTO(table) table;

    table_init(&table, (const char *const[]){ "Invitation", "State", "Admits", "Expires", NULL });
    for (size_t i = 0; i < json_array_size(invitations); i++) {
        const json_t *invitation = json_array_get(invitations, i);
        table_put(&table, "%s", result_text(invitation, "id"));
        table_put(&table, "%s", result_text(invitation, "state"));
        keys_put_admitted(&table, invitation);
        table_put(&table, "%s", result_has(invitation, "expires") ? result_text(invitation, "expires") : "never");
    }
    if (json_array_size(invitations) == 0)
        return;
    (void)putchar('\n');
    table_draw(&table, TABLE_TRIMMED, stdout);
}

int run_member_keys(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = control_command(cli, "member_keys", NULL, CONTROL_WAIT_MS, &result, err);

    if (!failed && !cli->options.json) {
        keys_show_members(json_object_get(result, "members"));
        keys_show_invitations(json_object_get(result, "invitations"));
        (void)fflush(stdout);
        if (!result_true(result, "in_force"))
            say(SAY_WARNING,
                "a member that is known by \"secret\" or \"certificate\" can be impersonated by anyone who has one");
    }
    return failed;
}

int run_member_new_key(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = control_command(cli, "member_new_key", NULL, CONTROL_WAIT_MS, &result, err);

    if (!failed)
        say(SAY_NOTICE, "this node has the new key %s, and the former one is revoked", result_text(result, "key"));
    return failed;
}
