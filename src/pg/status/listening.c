/*
 * listening.c - see listening.h.
 *
 * Two things must agree before the answer is no. The kernel has no listener at any address of the name, which a
 * firewall or a full server does not change. And nothing answers there: behind NAT or a proxy, a server is reached at
 * an address that it does not listen at.
 */
#include "pg/status/listening.h"

#include "base/link.h"
#include "base/text.h"
#include "pg/connections/postmaster.h"
#include "pg/status/status.h"

#define MS INT64_C(1000)

static void listening_stop_knocking(struct probe *probe)
{
    greeting_drop(probe->knock);
    probe->knock = NULL;
}

void listening_forget(struct probe *probe)
{
    listening_stop_knocking(probe);
    probe->status.listening = LISTENING_UNKNOWN;
    probe->knocked_at_us = 0;
}

static void listening_name_place(struct probe *probe)
{
    (void)text_print(probe->status.listening_at, sizeof probe->status.listening_at, "%s port %u",
                     probe->address.target.hostaddr, (unsigned)probe->address.port);
}

static void listening_knocked(void *ctx, bool answered)
{
    struct probe *probe = ctx;
    struct pg_status *status = &probe->status;
    enum listening before = status->listening;

    listening_stop_knocking(probe);
    status->listening = answered ? LISTENING_YES : server_address_find_listener(&probe->address);
    if (status->listening != before)
        pg_status_report(probe);
}

/* A session that was opened while the name did not resolve may go to localhost, and proves nothing. */
static bool listening_has_session(const struct probe *probe)
{
    const char *guessed = probe->address.guessed;
    const char *used = probe->conn ? PQhostaddr(conn_pq(probe->conn)) : NULL;

    return used && (!guessed[0] || strcmp(used, guessed) != 0);
}

void listening_watch(struct probe *probe, int64_t now_us)
{
    struct postmaster_file file;

    listening_name_place(probe);
    /* The host's own connections do not pass the card. */
    if (link_is_lost_at(probe->address.target.hostaddr)) {
        listening_stop_knocking(probe);
        probe->status.listening = LISTENING_NO_LINK;
        return;
    }
    if (listening_has_session(probe)) {
        listening_stop_knocking(probe);
        probe->status.listening = LISTENING_YES;
        return;
    }
    if (probe->knock || now_us - probe->knocked_at_us < probe->knock_ms * MS ||
        !postmaster_read(probe->config->data_directory, &file) || file.status != POSTMASTER_READY)
        return;
    probe->knocked_at_us = now_us;
    if (probe->conn && probe->address.known_count == 0)
        server_address_renew(&probe->address);
    enum listening found = server_address_find_listener(&probe->address);
    if (found == LISTENING_YES || found == LISTENING_UNKNOWN)
        probe->status.listening = found;
    else
        probe->knock = greeting_begin_at(probe->pool, probe->address.target.hostaddr, probe->address.port,
                                         probe->patience_ms / 2, listening_knocked, probe);
}
