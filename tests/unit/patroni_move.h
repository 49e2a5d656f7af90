/* patroni_move.h - what the tests of the move from Patroni share. Their JSON has single quotes in place of double ones.
 */
#ifndef RAFTMGR_TESTS_PATRONI_MOVE_H
#define RAFTMGR_TESTS_PATRONI_MOVE_H

#include "unit.h"

#include "cli/patroni/move.h"

static inline json_t *parse(const char *members)
{
    struct path text = text_of("{%s}", members);

    for (char *at = text.text; (at = strchr(at, '\''));)
        *at = '"';
    json_t *value = json_loads(text.text, 0, NULL);
    CU_ASSERT_PTR_NOT_NULL(value);
    return value;
}

static inline void expect(const char *changes, const char *found, const char *wanted)
{
    if (strcmp(found, wanted) != 0)
        fprintf(stderr, "%s: '%s' instead of '%s'\n", changes, found, wanted);
    CU_ASSERT_STRING_EQUAL(found, wanted);
}

/* Gives an object the keys that it lacks. It takes the defaults over. */
static inline void complete(json_t *object, json_t *defaults)
{
    (void)json_object_update_missing(object, defaults);
    json_decref(defaults);
}

/* Gives an object, or each object of a list, the empty values of a part for the keys that a test leaves out. */
#define COMPLETE(part, json)                                                                                           \
    do {                                                                                                               \
        AUTO(facts_store) store = { 0 };                                                                               \
        struct part empty;                                                                                             \
        (void)part##_decode(NULL, &store, &empty, NULL);                                                               \
        complete(json, part##_encode(&empty));                                                                         \
        EACH_ITEM (item, json)                                                                                         \
            complete(item, part##_encode(&empty));                                                                     \
    } while (0)

static inline void complete_answer(json_t *answer)
{
    COMPLETE(patroni_member, pick(answer, "cluster.members"));
    COMPLETE(plan_member, pick(answer, "cluster.plan.members"));
    COMPLETE(move_plan, pick(answer, "cluster.plan"));
    COMPLETE(patroni_cluster, pick(answer, "cluster"));
    COMPLETE(patroni_probe, pick(answer, "probes"));
    COMPLETE(patroni_login, pick(answer, "next.logins"));
    COMPLETE(patroni_next, pick(answer, "next"));
    COMPLETE(patroni_answer, answer);
}

/* Replaces the move's facts. They are an answer of ask.py, with the further members "record" and "server". */
static inline void load(struct move *move, struct cli *cli, json_t *facts)
{
    struct err err = { 0 };

    move_release(move);
    move_init(move);
    move->cli = cli;
    move->report = report_new();
    complete_answer(facts);
    COMPLETE(plan_member, pick(facts, "record.plan.members"));
    COMPLETE(move_plan, pick(facts, "record.plan"));
    COMPLETE(move_record, pick(facts, "record"));
    COMPLETE(patroni_slot, pick(facts, "server.slots"));
    COMPLETE(patroni_sender, pick(facts, "server.senders"));
    COMPLETE(patroni_server, pick(facts, "server"));
    (void)process_take_answer(move, facts, &err);
    (void)move_record_decode(pick(facts, "record"), &move->store, &move->record, &err);
    (void)patroni_server_decode(pick(facts, "server"), &move->store, &move->server, &err);
    expect("the facts", err.text, "");
}

#endif
