/* move.c - waits, and other small services for the steps of the move. See move.h. */
#include "cli/patroni/move.h"

#include <poll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "cli/patroni/pins.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

#define PAUSE_MS 500
#define PERSON_S 1800

/* Asks systemd until the move has changed the unit. From then on it relies on what root has put into the record. */
void move_leave_root(struct move *move)
{
    static struct move_pins pins; /* root's process uses it */

    if (!rights_must_drop())
        return;
    pins.owner = move->owner;
    pins.unit = text_of("%s", move->record.unit);
    pins.file = path_of("%s", move->record.file);
    pins.runtime_directory = text_of("%s", move->record.runtime_directory);
    pins.was_enabled = move->record.was_enabled;
    if (!move->has_begun || move_record_step(&move->record) == MOVE_PREPARE) {
        json_auto_t *unit = unit_read(pins.unit.text);
        pins.runtime_directory = text_of("%s", pick_text(unit, "RuntimeDirectory"));
        /* Disabling a unit that is linked from elsewhere would remove the link. */
        pins.was_enabled = pick_is(unit, "UnitFileState", "enabled") &&
                           !file_read_link(path_of(SYSTEM_UNITS "/%s", pins.unit.text).text).text[0];
    }
    rights_pin(host_cluster_config(move->cli->cluster).text, &pins);
    rights_drop(move->owner.uid);
}

void move_init(struct move *move)
{
    (void)move_record_decode(NULL, &move->store, &move->record, NULL);
    (void)patroni_server_decode(NULL, &move->store, &move->server, NULL);
    (void)patroni_answer_decode(NULL, &move->seen_store, &move->seen, NULL);
}

void move_release(struct move *move)
{
    facts_store_release(&move->store);
    facts_store_release(&move->seen_store);
    json_t *const parts[] = { move->unit, move->next_unit.properties, move->next_unit.variables, move->report,
                              move->environment };
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        json_decref(parts[i]);
    explicit_bzero(move, sizeof *move);
}

const char *move_keep(struct move *move, const char *text)
{
    return facts_keep_text(&move->store, text);
}

const struct plan_member *move_member(const struct move *move, const char *name)
{
    const struct plan_member *member = move->record.plan.members.at;

    while (member->given && !move_is(member->name, name))
        member++;
    return member;
}

const struct patroni_probe *move_probe(const struct move *move, const char *name)
{
    const struct patroni_probe *probe = move->seen.probes.at;

    while (probe->given && !move_is(probe->name, name))
        probe++;
    return probe;
}

const struct patroni_member *move_member_in_role(const struct move *move, const char *role)
{
    const struct patroni_member *member = move->seen.cluster.members.at;

    while (member->given && !move_is(member->role, role))
        member++;
    return member;
}

bool move_is_member_slot(const struct move *move, const char *slot)
{
    EACH (member, move->record.plan.members)
        if (move_is(member->slot, slot))
            return true;
    return false;
}

bool move_plan_is_published(const struct move *move)
{
    return move->seen.cluster.plan.given && move_is(move->seen.cluster.plan.id, move->record.plan.id);
}

int move_wait_for(struct move *move, const char *format, ...)
{
    TEXT_PRINT_ARGUMENTS(move->waiting, sizeof move->waiting, format);
    return MOVE_WAITS;
}

static int move_repeat(struct move *move, move_fn *attempt, int32_t limit_s, struct err *err)
{
    int64_t end_us = clock_boot_us() + limit_s * INT64_C(1000000);
    char said[HINT_SIZE] = "";
    int result;

    while ((result = attempt(move, err)) == MOVE_WAITS) {
        if (clock_boot_us() > end_us)
            return err_set(err, ERR_TIMEOUT, "timed out while waiting for %s", move->waiting);
        if (strcmp(said, move->waiting) != 0)
            say(SAY_INFO, "waiting for %s", move->waiting);
        (void)text_copy(said, sizeof said, move->waiting);
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return result;
}

int move_await(struct move *move, move_fn *attempt, struct err *err)
{
    return move_repeat(move, attempt, move->cli->options.timeout_s, err);
}

int move_await_others(struct move *move, move_fn *attempt, struct err *err)
{
    const struct options *options = &move->cli->options;
    bool has_person = isatty(STDIN_FILENO) && !options->given[OPTION_TIMEOUT];

    if (options->no_wait)
        return attempt(move, err);
    return move_repeat(move, attempt, has_person ? PERSON_S : options->timeout_s, err);
}

bool move_accepts(const struct move *move, const char *name)
{
    const char *const *given = move->cli->options.accept;

    for (size_t i = 0; i < OPTION_LIST_MAX && given[i]; i++)
        if (strstr(text_of(",%s,", given[i]).text, text_of(",%s,", name).text))
            return true;
    /* What the operator has accepted for the move says nothing about the way back. */
    return !move->cli->options.undo && facts_has_text(&move->record.accepted, name);
}

int move_load_settings(struct move *move, struct err *err)
{
    static struct path path; /* the options keep the pointer */

    path = host_cluster_config(move->cli->cluster);
    move->cli->options.config_file = path.text;
    return cli_load_settings(move->cli, err);
}

bool move_is_member(const struct move *move)
{
    const struct cli *cli = move->cli;
    const struct path usual = host_cluster_state(cli->cluster);

    return file_exists(
        our_file_path(OUR_FILE_MEMBER, cli->config_path[0] ? cli->settings.state_directory : usual.text).text);
}
