/* address_keeper.c - see address_keeper.h. */
#include "daemon/keepers/address_keeper.h"

#include <unistd.h>

#include "address/order.h"
#include "base/text.h"
#include "core/node/facts/address.h"

#define AGAIN_US 500000     /* a raftmgr-address that has just started needs an order before the addresses run out */
#define PATIENCE_US 3000000 /* it may only restart */
#define SILENT_TEXT "raftmgr-address does not answer: as root, run 'systemctl restart raftmgr-address'"
#define IDLE_TEXT "raftmgr-address does not add it: as root, run 'systemctl restart raftmgr-address'"

/* The kernel gives the socket a name, so that it can get answers. */
static bool address_keeper_open(struct address_keeper *keeper)
{
    const sa_family_t any = AF_UNIX;

    if (keeper->socket > 0)
        return true;
    keeper->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (keeper->socket > 0 && bind(keeper->socket, (const struct sockaddr *)&any, sizeof any) < 0) {
        (void)close(keeper->socket);
        keeper->socket = 0;
    }
    return keeper->socket > 0;
}

/* The socket is connected, so that nobody else can answer. It is connected anew, since the other end may be new. */
static void address_keeper_send(struct address_keeper *keeper)
{
    struct sockaddr_un name;
    char text[ORDER_SIZE];

    size_t length =
        text_print(text, sizeof text, "%" PRId64 " %s", keeper->until_us, keeper->settings->virtual_address);
    if (order_socket(keeper->settings->runtime_directory, &name) && address_keeper_open(keeper) &&
        connect(keeper->socket, (struct sockaddr *)&name, sizeof name) == 0)
        (void)send(keeper->socket, text, length, 0);
}

void address_keeper_order(struct address_keeper *keeper, int64_t now_us)
{
    struct manager_snapshot member = manager_snapshot(keeper->manager);
    int64_t until_us = node_address_until_us(member.node, member.cluster, now_us);

    if (!keeper->settings->virtual_address[0] ||
        (until_us == keeper->until_us && now_us < keeper->sent_at_us + AGAIN_US))
        return;
    keeper->until_us = until_us;
    keeper->sent_at_us = now_us;
    if (keeper->waiting_since_us == 0)
        keeper->waiting_since_us = now_us;
    address_keeper_send(keeper);
}

static void address_keeper_listen(struct address_keeper *keeper, int64_t now_us)
{
    char text[ORDER_SIZE];
    ssize_t length;

    while (keeper->socket > 0 && (length = recv(keeper->socket, text, sizeof text - 1, 0)) >= 2) {
        text[length] = '\0';
        keeper->waiting_since_us = 0;
        (void)text_print(keeper->problem, sizeof keeper->problem, "%s", text + 2);
        if (text[0] == '1' || keeper->until_us <= now_us)
            keeper->missing_since_us = 0;
        else if (keeper->missing_since_us == 0)
            keeper->missing_since_us = now_us;
        else if (!keeper->problem[0] && now_us - keeper->missing_since_us >= PATIENCE_US)
            (void)text_copy(keeper->problem, sizeof keeper->problem, IDLE_TEXT);
    }
}

/* The setting is removed. The last order says so. */
static void address_keeper_end(struct address_keeper *keeper)
{
    if (keeper->socket > 0) {
        keeper->until_us = ADDRESS_NOT;
        address_keeper_send(keeper);
        (void)close(keeper->socket);
    }
    *keeper = (struct address_keeper){ .settings = keeper->settings, .manager = keeper->manager };
}

void address_keeper_turn(struct address_keeper *keeper, int64_t now_us)
{
    char text[TEXT_SIZE] = "";

    if (!keeper->settings->virtual_address[0])
        address_keeper_end(keeper);
    address_keeper_listen(keeper, now_us);
    bool silent = keeper->waiting_since_us != 0 && now_us - keeper->waiting_since_us >= PATIENCE_US;
    if (silent || keeper->problem[0])
        (void)text_print(text, sizeof text, "cannot have the virtual address: %s",
                         silent ? SILENT_TEXT : keeper->problem);
    manager_hindrance(keeper->manager, HINDRANCE_ADDRESS, text);
    manager_has_address(keeper->manager, keeper->settings->virtual_address[0] != '\0');
    address_keeper_order(keeper, now_us);
}
