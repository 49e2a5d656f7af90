/* control_protocol.h - the numbers by which rmctl and raftmgrd know which of them is older. */
#ifndef RAFTMGR_CORE_MESSAGES_CONTROL_PROTOCOL_H
#define RAFTMGR_CORE_MESSAGES_CONTROL_PROTOCOL_H

#include "base/base.h"

/* The form of the lines on the control socket. A daemon refuses each request with another number. */
#define CONTROL_PROTOCOL 1

/*
 * Grows with each release that adds requests or arguments. The status and each refusal name it. A
 * daemon passes over arguments that it does not know, so a new argument of an old request needs a row in
 * cli/revision.c.
 */
#define CONTROL_REVISION 7

/* In the state directory: `register --force` has found no daemon. One that finds its state damaged sets that aside. */
#define JOIN_ANEW_FILE "join-anew"

#endif
