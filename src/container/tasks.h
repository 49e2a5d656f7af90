/*
 * tasks.h - the tasks of raftmgr-container. The supervisor runs each of the others in a process of its own, so they may
 * block, and it can end them at any moment.
 */
#ifndef RAFTMGR_CONTAINER_TASKS_H
#define RAFTMGR_CONTAINER_TASKS_H

#include "container/node.h"

/* supervisor.c: the first process of the container. It returns when the container is to end. */
int supervisor_run(const struct container_node *node, struct err *err);

/* first_start.c: waits until this node may found a cluster or can join one, and gives it its data. */
int first_start_prepare(const struct container_node *node, struct err *err);
/* Registers the node when its raftmgrd runs. */
int first_start_register(const struct container_node *node, struct err *err);
/* The server that the entry point has started for the founding has not been replaced or stopped yet. */
bool first_start_server_runs(const struct container_node *node);

/* password.c: chooses between the password in the volume and that of the variable. *ret_task is the task that has to
 * continue the comparison, or NULL. */
int password_choose(const struct container_node *node, const char **ret_task, struct err *err);
int password_await_primary(const struct container_node *node, struct err *err);
int password_await_altered_role(const struct container_node *node, struct err *err);

/* correction.c: ends the container when its configuration has an error, and another one is waiting. */
int correction_await(const struct container_node *node, struct err *err);

/* server_output.c: copies PostgreSQL's log to the container's, until SIGTERM. */
int server_output_follow(const struct container_node *node, struct err *err);

/* data_use.c: ERR_REFUSED if a process of this host, in whichever container, has a file of the server open. */
int data_use_check(const struct container_node *node, struct err *err);

/* inviter.c: while this node is the primary, invites each witness that waits with RAFTMGR_WITNESS_SECRET. */
int inviter_run(const struct container_node *node, struct err *err);

/* creation.c: lets the node `self` found a cluster, and returns when there is one. */
int creation_request(const struct container_node *node, struct err *err);

/* way_back.c: sets MARK_LEAVES if "rmctl detach" has announced this stop to the members. */
void way_back_note_stop(const struct container_node *node);
int way_back_keep_barrier(const struct container_node *node, struct err *err);

/* client_rules.c: prints the rules of `hba` so that they mean the same in any directory. */
int client_rules_print(const struct container_node *node, struct err *err);
/* Prints the kind of the nodes' own rule for a server with TLS: "hostssl" if these demand it of others, or "host". */
int client_rules_print_kind(const struct container_node *node, struct err *err);
/* Prints those that may treat a client in another way when it comes through the proxy. */
int client_rules_print_by_address(const struct container_node *node, struct err *err);

#endif
