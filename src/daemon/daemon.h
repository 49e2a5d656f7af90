/*
 * daemon.h - raftmgrd: the shell around the manager. One loop; the parts hang on this one struct.
 *
 * main.c reads the command line, daemon.c opens and closes the parts and turns the crank, ports_live.c makes the
 * manager's ports out of them. The other files are parts with a struct of their own, which get only what they need.
 */
#ifndef RAFTMGR_DAEMON_H
#define RAFTMGR_DAEMON_H

#include <uv.h>

#include "consensus/consensus.h"
#include "control/socket.h"
#include "core/settings/settings.h"
#include "daemon/common/refusals.h"
#include "daemon/common/unreadable.h"
#include "daemon/departure.h"
#include "daemon/hooks/hook.h"
#include "daemon/hooks/job_runner.h"
#include "daemon/hooks/post_promote.h"
#include "daemon/hooks/preparation.h"
#include "daemon/hooks/role_change.h"
#include "daemon/keepers/address_keeper.h"
#include "daemon/keepers/backup_keeper.h"
#include "daemon/keepers/bridge_keeper.h"
#include "daemon/keepers/certificate_keeper.h"
#include "daemon/keepers/data_keeper.h"
#include "daemon/keepers/fitness_keeper.h"
#include "daemon/keepers/guard_keeper.h"
#include "daemon/keepers/history_keeper.h"
#include "daemon/keepers/http_keeper.h"
#include "daemon/keepers/inspector.h"
#include "daemon/keepers/knocker.h"
#include "daemon/keepers/password_keeper.h"
#include "daemon/keepers/protection_keeper.h"
#include "daemon/keepers/proxy_keeper.h"
#include "daemon/keepers/publisher.h"
#include "daemon/keepers/settings_keeper.h"
#include "daemon/keepers/sharer.h"
#include "daemon/keepers/warm_keeper.h"
#include "daemon/keepers/work_keeper.h"
#include "daemon/membership/addresses.h"
#include "daemon/membership/admission.h"
#include "daemon/membership/copies.h"
#include "daemon/membership/founding.h"
#include "daemon/membership/http_parity.h"
#include "daemon/membership/identity.h"
#include "daemon/membership/identity_copy.h"
#include "daemon/membership/join.h"
#include "daemon/membership/keys.h"
#include "daemon/membership/older_peers.h"
#include "daemon/relays.h"
#include "member/manager.h"
#include "net/net.h"
#include "pg/pg.h"
#include "view/status.h"

struct daemon {
    uv_loop_t loop;
    char config_path[PATH_SIZE];
    struct settings settings;
    struct identity identity;
    struct identity_copy identity_copy;
    struct net *net;
    struct keys keys;
    struct certificate_keeper certificate_keeper;
    struct consensus *consensus; /* NULL until founded or admitted */
    struct pg *pg;               /* NULL on a witness */
    char step[TEXT_SIZE];        /* of its running action; "": none */
    int64_t step_begun_us;
    struct guard_keeper guard_keeper;
    struct departure departure;
    struct manager *manager;
    struct pg_status seen; /* newest PostgreSQL status, also before this node is a member */
    uv_prepare_t prepare;
    uv_timer_t timer;
    uv_signal_t sigterm, sigint, sighup, sigpwr;
    struct crank crank;
    bool stopping; /* daemon_stop() was called, and leadership is handed over */
    bool closing;
    bool takes_message;  /* of a peer: no other one may be delivered meanwhile (disk_calls.h) */
    unsigned open_parts; /* that a closing daemon waits for */
    int exit_status;
    bool has_led;           /* until it switched to other data, and executed itself again */
    unsigned restart_count; /* failed starts in a row before this one (restart.h) */
    int64_t begun_us;       /* time of this start */
    bool again;             /* the daemon executes itself again at its end (restart.h) */
    bool planned;           /* it does so although nothing has failed */
    bool is_copy;           /* its state is another member's, so it stays out until `register --force` */
    bool joins_anew;        /* it starts again after this turn, for `register --force` */
    struct control control;
    struct control_socket *control_socket;
    struct control_socket *status_socket; /* NULL: only the owner may read the status */
    struct settings_keeper settings_keeper;
    struct password_keeper password_keeper;
    struct address_keeper address_keeper;
    struct http_keeper http_keeper;
    struct http_parity http_parity;
    struct knocker knocker;
    struct hook *hook;
    struct post_promote *post_promote; /* NULL on a witness */
    struct role_change *role_change;   /* likewise */
    struct preparation *preparation;   /* likewise */
    struct founding founding;
    struct join join;
    struct copies copies;
    struct admission admission;
    struct addresses addresses;
    uint64_t peers[ADDRESSES_MAX]; /* raft ids that have a peer connection */
    uint64_t peers_version;        /* cluster version that the peer connections were made for */
    struct cluster logged;         /* what the Raft log said when it was opened, committed or not: for people only */
    bool flush_wanted;             /* the leader sends the commit index to its followers at once */
    unsigned paced_by_ms;          /* the failure_timeout that sets the interval of status queries */
    struct publisher publisher;
    struct inspector inspector;
    struct sharer sharer;
    struct fitness_keeper fitness_keeper;
    struct protection_keeper protection_keeper;
    struct unreadable unreadable;
    struct refusals refusals;
    struct data_keeper data_keeper;
    struct history_keeper history_keeper;
    struct bridge_keeper bridge_keeper;
    struct proxy_keeper proxy_keeper;
    struct warm_keeper warm_keeper;
    struct backup_keeper backup_keeper;
    struct drilled_backup drilled;
    struct job_runner job_runner;
    struct work_keeper work_keeper;    /* not open on a witness */
    struct relays relays;              /* not open on a witness */
    char policy_notice[2 * TEXT_SIZE]; /* how the file's cluster settings differ, as last logged */
    uint64_t detach_checked;           /* the state for which the note of `rmctl detach` was removed */
    bool member_compared;              /* this node's settings too */
    uint64_t policy_compared;          /* policy_version of the last comparison; the file's settings do not change */
};

/* The manager runs: this node is a member, or was one and still has a server to stop. */
static inline bool daemon_is_managed(const struct daemon *daemon)
{
    return daemon->consensus || daemon->identity.removed;
}

static inline void daemon_wake(struct daemon *daemon)
{
    crank_wake(&daemon->crank);
}

/* The daemon cannot continue: logs the error, and ends with exit status 1 or err's. PostgreSQL and the guard go on. */
void daemon_fail(struct daemon *daemon, const struct err *err);
/* Ends the daemon if it has lost its Raft log, or another daemon has taken over its guard. True if it ends. */
bool daemon_end_if_broken(struct daemon *daemon);

/* Ends in good order: hands leadership over, closes everything, leaves PostgreSQL and guard alone. */
void daemon_stop(struct daemon *daemon);

/* Opens everything that a member has: consensus, manager. identity must be complete. */
int daemon_become_member(struct daemon *daemon, struct err *err);

/* ports_live.c and peers_live.c: the ports of the manager over net, consensus, pg and guard. */
/* An earlier daemon has left the note of ports.note_pause(). */
bool live_pause_is_noted(const struct daemon *daemon);
struct ports live_ports(struct daemon *daemon);
struct net_callbacks live_net_callbacks(struct daemon *daemon);
struct consensus_callbacks live_consensus_callbacks(struct daemon *daemon);
struct pg_callbacks live_pg_callbacks(struct daemon *daemon);
/* Sends the messages that have waited for a report. After a turn, and before anything that may take long. */
void live_send_gathered(struct daemon *daemon);
void live_look_at_source(void *ctx, const struct source_question *question);
/* Passes the status of consensus to the manager. */
void live_note_raft(struct daemon *daemon);
void live_open_relays(struct daemon *daemon);
/* Opens and drops peer connections to match the members. */
void live_keep_peers(struct daemon *daemon);

/* facts.c: the facts for the status. Borrows from daemon. */
void daemon_facts(const struct daemon *daemon, int64_t now_us, struct status_facts *ret_facts);

/* control_live.c: the daemon's functions for the requests of operators. */
void control_live(struct daemon *daemon, struct control *ret_control);

#endif
