/*
 * flood.c - opens idle connections to a peer port of a test's cluster until it is killed. Each second it prints how
 * many it has opened in that second.
 *
 * usage: flood ADDRESS PORT CONNECTIONS_A_SECOND
 */
#include "base/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define KEPT_OPEN 500
#define TICK_US 2000
#define SECOND_US 1000000

/* Replaces the connection in *stream. False: none could be begun. */
static bool flood_renew(int *stream, const struct sockaddr_in *address)
{
    const struct linger reset = { .l_onoff = 1 }; /* frees its port at once */

    if (*stream > 0)
        (void)close(*stream);
    *stream = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return *stream >= 0 && setsockopt(*stream, SOL_SOCKET, SO_LINGER, &reset, sizeof reset) == 0 &&
           (connect(*stream, (const struct sockaddr *)address, sizeof *address) == 0 || errno == EINPROGRESS);
}

int main(int argc, char **argv)
{
    static int kept[KEPT_OPEN];
    struct sockaddr_in address = { .sin_family = AF_INET };
    size_t next = 0;

    if (argc != 4 || inet_pton(AF_INET, argv[1], &address.sin_addr) != 1) {
        (void)fprintf(stderr, "usage: flood ADDRESS PORT CONNECTIONS_A_SECOND\n");
        return 1;
    }
    address.sin_port = htons((uint16_t)strtoul(argv[2], NULL, 10));
    int64_t rate = strtol(argv[3], NULL, 10);
    for (;;) {
        int64_t begun_us = clock_boot_us();
        int64_t count = 0;
        int64_t passed_us = 0;
        for (; passed_us < SECOND_US; passed_us = clock_boot_us() - begun_us) {
            if (count * SECOND_US > passed_us * rate || !flood_renew(&kept[next++ % KEPT_OPEN], &address))
                (void)usleep(TICK_US);
            else
                count++;
        }
        (void)printf("%" PRId64 "\n", count * SECOND_US / passed_us);
        (void)fflush(stdout);
    }
}
