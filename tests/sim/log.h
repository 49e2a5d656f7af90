/* log.h - the log of one Raft node: the interface between group.c (elections) and log.c (replication). */
#ifndef RAFTMGR_SIM_LOG_H
#define RAFTMGR_SIM_LOG_H

#include "group.h"

/* Tells the manager what changed and cranks it; never from inside a port. */
void group_tell(struct host *host);

uint64_t log_term(const struct host *host, uint64_t index);
enum raft_role log_role(const struct host *host, uint64_t raft_id);
void log_open(struct host *host);
/* The state after all entries of its log, agreed or not: what a daemon reads at its start (struct status_facts). */
void log_read(const struct host *host, struct cluster *ret_cluster);
/* Proposals under way end without a known outcome. */
void log_forget_pending(struct host *host);
/* Leader: sends what each server lacks; heartbeats too where wanted. */
void log_send_all(struct host *host, bool heartbeat);
void log_receive(struct host *host, const struct raft_message *message);
/* Entries from an untrusted witness. True: they have made this log a later one. */
bool log_take_back(struct host *host, const struct raft_message *message);
void log_reply(struct host *host, const struct raft_message *message, uint32_t from);
/* Leader: the next step of a membership change. */
void log_watch_change(struct host *host);

#endif
