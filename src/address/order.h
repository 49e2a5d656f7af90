/*
 * order.h - what raftmgrd and raftmgr-address say to each other, by datagrams of text.
 *
 * An order is "UNTIL ADDRESSES". UNTIL is a result of node_address_until_us(), and ADDRESSES is the daemon's setting
 * virtual_address. The answer is "HELD PROBLEM": HELD is 1 while the host has all addresses, and PROBLEM may be empty.
 * The two programs may be of different releases, so these texts stay as they are.
 */
#ifndef RAFTMGR_ADDRESS_ORDER_H
#define RAFTMGR_ADDRESS_ORDER_H

#include <sys/socket.h>
#include <sys/un.h>

#include "base/base.h"

#define ORDER_SIZE 1100

/* False if the path is too long. */
static inline bool order_socket(const char *runtime_directory, struct sockaddr_un *ret)
{
    *ret = (struct sockaddr_un){ .sun_family = AF_UNIX };
    return text_copy(ret->sun_path, sizeof ret->sun_path, runtime_directory) &&
           text_append(ret->sun_path, sizeof ret->sun_path, "/address.sock");
}

#endif
