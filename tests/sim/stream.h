/* stream.h - the replication connections of the fake PostgreSQL (server.h). */
#ifndef RAFTMGR_SIM_STREAM_H
#define RAFTMGR_SIM_STREAM_H

#include "server.h"

void stream_attach(struct host *host, const struct moment *moment);
/* Replay waits: it is paused, or it applies commits later. Then no new WAL receiver starts (R4). */
bool stream_replay_held(const struct host *host);
/* This host's server could stream from that one now. */
bool stream_may_connect(struct host *host, const struct host *upstream);
void stream_want(struct host *host); /* the startup process wants WAL, if it does */
void stream_wal(struct host *host, const struct moment *moment);
void stream_ack(struct host *host, const struct moment *moment);
void stream_senders(struct host *host, const struct moment *moment);
void stream_receiver(struct host *host, const struct moment *moment);
void stream_hangup(struct host *host, const struct moment *moment);
void stream_reconnect(struct host *host, const struct moment *moment);
void stream_view(struct host *host, const struct moment *moment);
void stream_pump(struct host *host);
void stream_end_receiver(struct host *host);
/* ACT_RECEIVE. False: the upstream cannot be reached, or the slot is in use. */
bool stream_begin_beside(struct host *host);
void stream_end_beside(struct host *host);
void stream_end_all(struct host *host);
void stream_end_sender(struct host *host, struct sender *sender);
bool stream_is_close(const struct world *world, uint64_t end, uint64_t of); /* no more is missing than is under way */
/* This walsender's own copy of the settings names its client. */
bool stream_named(const struct world *world, const struct sender *sender);
void stream_release(struct host *host, const struct sender *by);

#endif
