/* clients.c - see clients.h. */
#include "cli/rehearse/clients.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"

#define COMMIT_PAUSE_MS 10 /* these two pauses add to each outage that is measured */
#define RETRY_PAUSE_MS 25
#define CHECKER_PAUSE_MS 100
#define LAST_ANSWER_MS 1000 /* at the end, a client gets so long for its present call */

static void clients_unlock(struct clients *const *clients)
{
    (void)pthread_mutex_unlock(&(*clients)->lock);
}

/* Holds the lock until the end of the scope. */
#define LOCK(clients)                                                                                                  \
    __attribute__((cleanup(clients_unlock), unused)) struct clients *const locked =                                    \
        ((void)pthread_mutex_lock(&(clients)->lock), (clients))

static void clients_set(struct clients *clients, bool *flag)
{
    LOCK(clients);
    *flag = true;
}

/* -- the writer --------------------------------------------------------------------------------------------------- */

/* Returns false if the writer has to end. The socket is a copy, because libpq may close its own at any time. */
static bool writer_enter(struct clients *clients, enum writer_step step, const struct application *application)
{
    LOCK(clients);

    if (clients->writer_socket >= 0)
        (void)close(clients->writer_socket);
    clients->writer_socket = step == WRITER_COMMITS ? fcntl(application_socket(application), F_DUPFD_CLOEXEC, 0) : -1;
    clients->state.step = step;
    clients->state.step_since_us = clock_boot_us();
    return !clients->writer_stops;
}

static int writer_create_table(struct clients *clients, struct application *application, struct err *err)
{
    struct label synchronous_commit = { "" };
    int failed = writer_enter(clients, WRITER_CONNECTS, application) ? application_connect(application, err) : 0;

    if (failed || !writer_enter(clients, WRITER_COMMITS, application))
        return failed;
    failed = application_create_table(application, &synchronous_commit, err);
    LOCK(clients);
    clients->state.table = application->table;
    clients->state.synchronous_commit = synchronous_commit;
    return failed ? err_wrap(err, "could not create the table for the rehearsal") : 0;
}

static uint64_t writer_send(struct clients *clients)
{
    LOCK(clients);
    return clients->is_closed ? 0 : ledger_send(&clients->ledger);
}

/* Makes one attempt. Returns the pause before the next one, or a negative code if the writer cannot go on. */
static int writer_try(struct clients *clients, struct application *application, struct err *err)
{
    struct answering_server server;
    enum commit_outcome outcome = COMMIT_REFUSED;
    uint64_t id = 0;

    if (application_connect(application, err) == 0) {
        if (!writer_enter(clients, WRITER_COMMITS, application))
            return 0;
        id = writer_send(clients);
        if (id == 0)
            return err_set(err, ERR_MEMORY, "the rehearsal has ended early, because it cannot remember more rows");
        outcome = application_commit(application, id, &server, err);
    }
    const int64_t now_us = clock_boot_us();
    LOCK(clients);
    if (clients->is_closed)
        return 0;
    if (id != 0)
        ledger_answer(&clients->ledger, outcome, &server, now_us);
    clients->state.has_committed = clients->ledger.acknowledged > 0;
    if (outcome == COMMIT_ACKNOWLEDGED)
        return COMMIT_PAUSE_MS;
    ledger_note_error(&clients->ledger, err->text);
    return clients->state.has_committed ? RETRY_PAUSE_MS : err_wrap(err, "the first commit has failed");
}

static void *writer_run(void *argument)
{
    struct clients *clients = argument;
    struct application application = { .conninfo = clients->conninfo };
    struct err err = { 0 };
    int result = writer_create_table(clients, &application, &err);

    while (result >= 0 && writer_enter(clients, WRITER_CONNECTS, &application)) {
        result = writer_try(clients, &application, &err);
        if (result > 0 && writer_enter(clients, WRITER_RESTS, &application))
            (void)poll(NULL, 0, result);
    }
    application_disconnect(&application);
    (void)writer_enter(clients, WRITER_RESTS, &application);
    LOCK(clients);
    if (result < 0 && !clients->is_closed)
        clients->state.failure = err;
    clients->state.writer_has_ended = true;
    return NULL;
}

/* -- the checker -------------------------------------------------------------------------------------------------- */

struct search {
    size_t outages; /* that had ended when it began */
    uint64_t rows;  /* whose outcome was known by then */
    bool is_final;
    uint8_t *present;
};

static void checker_take_run(void *ctx, uint64_t first, uint64_t last)
{
    const struct search *search = ctx;

    for (uint64_t id = first; id <= last && id <= search->rows; id++)
        search->present[id - 1] = 1;
}

static int checker_check(struct clients *clients, struct application *application, struct search *search,
                         struct err *err)
{
    search->present = calloc(search->rows + 1, 1);
    if (!search->present)
        return err_set(err, ERR_MEMORY, "out of memory");
    int failed = application_list_rows(application, checker_take_run, search, err);
    LOCK(clients);
    if (!failed) {
        clients->state.check = ledger_check(&clients->ledger, search->present, search->rows);
        clients->state.check_is_final = search->is_final;
        clients->state.checks_done++;
    }
    free(search->present);
    return failed;
}

/* Returns false if the checker has to end. The last row is left out while its commit may be under way. */
static bool checker_plan(struct clients *clients, struct application *application, struct search *ret)
{
    LOCK(clients);
    const uint64_t rows = clients->ledger.outcomes.length;

    application->table = clients->state.table;
    *ret = (struct search){ .outages = clients->ledger.outage_count,
                            .rows = clients->is_closed || rows == 0 ? rows : rows - 1,
                            .is_final = clients->checker_finishes };
    return !clients->checker_stops && (!ret->is_final || application->table.text[0]);
}

static void checker_note(struct clients *clients, const struct err *err, bool has_dropped)
{
    LOCK(clients);
    clients->state.check_error = *err;
    if (has_dropped)
        clients->state.table.text[0] = '\0';
}

static void *checker_run(void *argument)
{
    struct clients *clients = argument;
    struct application application = { .conninfo = clients->conninfo, .gives_up = true };
    struct search search;
    size_t checked_outages = 0;

    for (; checker_plan(clients, &application, &search); (void)poll(NULL, 0, CHECKER_PAUSE_MS)) {
        struct err err = { 0 };
        if (!search.is_final && search.outages == checked_outages)
            continue;
        int failed = application_connect(&application, &err);
        if (!failed && !clients_look(clients).check_is_final)
            failed = checker_check(clients, &application, &search, &err);
        checked_outages = failed ? checked_outages : search.outages;
        if (!failed && search.is_final)
            failed = application_drop_table(&application, &err);
        application_disconnect(&application);
        checker_note(clients, &err, !failed && search.is_final);
    }
    clients_set(clients, &clients->checker_has_ended);
    return NULL;
}

/* -- the command's side ------------------------------------------------------------------------------------------- */

static int clients_start_thread(struct clients *clients, void *(*run)(void *), struct err *err)
{
    pthread_t thread;
    int number = pthread_create(&thread, NULL, run, clients);

    if (number != 0)
        return err_set_errno(err, number, "could not start a thread");
    (void)pthread_detach(thread);
    return 0;
}

int clients_start(struct clients *clients, const char *conninfo, int64_t long_us, struct err *err)
{
    *clients = (struct clients){ .lock = PTHREAD_MUTEX_INITIALIZER, .conninfo = conninfo, .writer_socket = -1 };
    ledger_init(&clients->ledger, long_us);
    int failed = clients_start_thread(clients, checker_run, err);
    return failed ? failed : clients_start_thread(clients, writer_run, err);
}

struct client_state clients_look(struct clients *clients)
{
    LOCK(clients);
    return clients->state;
}

bool clients_outage(struct clients *clients, size_t index, struct outage *ret)
{
    LOCK(clients);
    const struct outage *outage = ledger_outage(&clients->ledger, index);

    if (outage)
        *ret = *outage;
    return outage != NULL;
}

static void clients_await(struct clients *clients, const bool *has_ended)
{
    for (int waited_ms = 0; waited_ms < LAST_ANSWER_MS; waited_ms += COMMIT_PAUSE_MS) {
        (void)poll(NULL, 0, COMMIT_PAUSE_MS);
        LOCK(clients);
        if (*has_ended)
            return;
    }
}

/* A statement that hangs is ended by closing its socket. The ledger is closed first, so that it lacks that error. */
static void clients_close(struct clients *clients, int64_t stopped_us)
{
    LOCK(clients);
    ledger_close(&clients->ledger, stopped_us);
    clients->is_closed = true;
    if (clients->writer_socket >= 0)
        (void)shutdown(clients->writer_socket, SHUT_RDWR);
}

void clients_stop_writing(struct clients *clients)
{
    const int64_t stopped_us = clock_boot_us();

    clients_set(clients, &clients->writer_stops);
    clients_await(clients, &clients->state.writer_has_ended);
    clients_close(clients, clients_look(clients).writer_has_ended ? stopped_us : clock_boot_us());
    if (clients_look(clients).step == WRITER_COMMITS)
        clients_await(clients, &clients->state.writer_has_ended);
    clients_set(clients, &clients->checker_finishes);
}

void clients_end(struct clients *clients)
{
    clients_set(clients, &clients->checker_stops);
    clients_await(clients, &clients->checker_has_ended);
}
