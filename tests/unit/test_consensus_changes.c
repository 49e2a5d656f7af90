/* test_consensus_changes.c - when a change of the members is taken back, the change before it stays
 * (consensus/guard.c). */
#include "raft_drive.h"

#include "consensus/private.h"

#define ENTRY_BYTES 512

/* A leader appends entries behind `index`. Each is a group of so many members; 0: an entry that changes nothing. */
static void receive_entries(struct member *to, raft_term term, raft_index index, raft_term index_term,
                            const unsigned *sizes, unsigned count)
{
    struct raft_entry *entries = raft_calloc(count, sizeof *entries);
    char *batch = raft_calloc(count, ENTRY_BYTES);

    for (unsigned i = 0; i < count; i++) {
        struct raft_configuration group;
        struct raft_buffer bytes;
        char address[32];
        entries[i] = (struct raft_entry){
            .term = term, .type = RAFT_BARRIER, .buf = { batch + i * ENTRY_BYTES, 8 }, .batch = batch
        };
        if (sizes[i] == 0)
            continue;
        raft_configuration_init(&group);
        for (unsigned id = 1; id <= sizes[i]; id++) {
            (void)snprintf(address, sizeof address, "127.0.0.1:%u", id);
            CU_ASSERT_EQUAL(raft_configuration_add(&group, id, address, id == 1 ? RAFT_VOTER : RAFT_STANDBY), 0);
        }
        CU_ASSERT_EQUAL_FATAL(raft_configuration_encode(&group, &bytes), 0);
        entries[i].type = RAFT_CHANGE;
        entries[i].buf.len = bytes.len;
        memcpy(entries[i].buf.base, bytes.base, bytes.len);
        raft_free(bytes.base);
        raft_configuration_close(&group);
    }
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = 1,
        .server_address = members[0].address,
        .append_entries = { .term = term,
                            .prev_log_index = index,
                            .prev_log_term = index_term,
                            .entries = entries,
                            .n_entries = count },
    };
    guard_receive(&to->consensus->io, &message);
    RUN_UNTIL(to->consensus->raft.last_stored == index + count);
}

static void only_the_last_change_is_taken_back(void)
{
    static const unsigned sizes[] = { 3, 4, 0 };
    struct member *learner = &members[1];

    for (unsigned together = 1; together <= 2; together++) {
        open_group(1);
        open_member(learner, 2);
        add_member(&members[0], learner, CONSENSUS_LEARNER);
        propose_many(&members[0], 1, "a");
        RUN_UNTIL(same_log(&members[0], learner));
        close_consensus(&members[0]);
        raft_term term = status_of(learner).term;
        raft_index last = raft_last_index(&learner->consensus->raft);
        for (unsigned i = 0; i < 2; i += together)
            receive_entries(learner, term, last + i, term, sizes + i, together);
        CU_ASSERT_EQUAL(status_of(learner).member_count, 4);
        receive_entries(learner, term + 1, last + 1, term, sizes + 2, 1);
        CU_ASSERT_EQUAL(status_of(learner).member_count, 3);
        end_all();
    }
}

static const struct unit_test tests[] = {
    { "only the last change is taken back", only_the_last_change_is_taken_back },
};
const struct unit_suite suite_consensus_changes = UNIT_SUITE("consensus_changes", tests);
