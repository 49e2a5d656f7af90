/* certificate_keeper.c - see certificate_keeper.h. */
#include "daemon/keepers/certificate_keeper.h"

#include "base/text.h"
#include "daemon/common/event_log.h"

#define EVERY_US (3600 * 1000000LL)

static void certificate_keeper_load(struct certificate_keeper *keeper, struct net *net)
{
    struct err err = { 0 };
    char text[TEXT_SIZE] = "";
    char quoted[2 * TEXT_SIZE];

    if (net_load_certificate(net, &keeper->config, &err) < 0)
        (void)text_print(text, sizeof text,
                         "%s. The earlier TLS certificate stays in use until you correct this and run 'systemctl "
                         "reload raftmgrd'",
                         err.text);
    else if (net_check_certificate(net, &keeper->config, &err) < 0)
        (void)text_print(text, sizeof text, "%s: put a new one in its place, and run 'systemctl reload raftmgrd'",
                         err.text);
    if (text[0] && strcmp(text, keeper->problem) != 0)
        event_log(EVENT_CONFIG_NOTICE, "text=%s", log_quoted(quoted, sizeof quoted, text));
    (void)text_copy(keeper->problem, sizeof keeper->problem, text);
}

void certificate_keeper_turn(struct certificate_keeper *keeper, struct net *net, int64_t now_us)
{
    if (!keeper->config.cert_file)
        return;
    if (keeper->loaded_at_us == 0 || now_us - keeper->loaded_at_us >= EVERY_US) {
        keeper->loaded_at_us = now_us;
        certificate_keeper_load(keeper, net);
    }
    manager_problem(keeper->manager, SOURCE_CERTIFICATE, keeper->problem);
}
