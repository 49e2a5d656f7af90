/*
 * clients.h - the two clients of a rehearsal: one commits rows, and the other looks for them and removes the table.
 *
 * Each has a thread, because its calls may hang, and the command must still report that and end. The check has its own
 * connection, so it delays no commit.
 */
#ifndef RAFTMGR_CLI_REHEARSE_CLIENTS_H
#define RAFTMGR_CLI_REHEARSE_CLIENTS_H

#include <pthread.h>

#include "cli/rehearse/ledger.h"

enum writer_step { WRITER_RESTS, WRITER_CONNECTS, WRITER_COMMITS };

/* What the command reads of the clients. */
struct client_state {
    enum writer_step step;
    int64_t step_since_us;
    bool has_committed, writer_has_ended;
    struct err failure; /* why the writer has ended by itself */
    struct path table;  /* "": there is none, or it has been dropped */
    struct label synchronous_commit;
    unsigned checks_done;
    struct row_check check; /* the newest one */
    bool check_is_final;
    struct err check_error; /* of the checker's last attempt */
};

struct clients {
    pthread_mutex_t lock; /* for all that follows */
    const char *conninfo;
    struct ledger ledger;
    struct client_state state;
    int writer_socket; /* a copy of it, or -1 */
    /* The stages of the end, in their order. */
    bool writer_stops, is_closed, checker_finishes, checker_stops, checker_has_ended;
};

/* `clients` must live until the process ends, because a thread that hangs is left behind. */
int clients_start(struct clients *clients, const char *conninfo, int64_t long_us, struct err *err);
struct client_state clients_look(struct clients *clients);
/* Copies an outage that has ended. False: there is no such outage yet. */
bool clients_outage(struct clients *clients, size_t index, struct outage *ret);
/* Ends the writer, and closes the ledger. The checker then makes its final check, and drops the table. */
void clients_stop_writing(struct clients *clients);
/* Lets the checker give up. Afterwards the ledger can be read without the lock. */
void clients_end(struct clients *clients);

#endif
