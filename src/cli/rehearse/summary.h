/* summary.h - the outages and the result of a rehearsal, as text and as JSON. */
#ifndef RAFTMGR_CLI_REHEARSE_SUMMARY_H
#define RAFTMGR_CLI_REHEARSE_SUMMARY_H

#include "cli/rehearse/clients.h"

#define EXIT_COMMITS_LOST 30
#define EXIT_OUTAGE_TOO_LONG 31

struct summary {
    const char *conninfo; /* without its secrets */
    int64_t begun_us, ended_us;
    int64_t wall_offset_us; /* makes a time of the wall clock from one of these */
    int64_t max_outage_us;  /* 0: there is no limit */
    const struct ledger *ledger;
    struct client_state state;
};

void summary_print_outage(const struct summary *summary, size_t index, const struct outage *outage, FILE *out);
void summary_print_check(const struct row_check *check, FILE *out);
void summary_print(const struct summary *summary, bool as_json, FILE *out);
int summary_exit_status(const struct summary *summary);

#endif
