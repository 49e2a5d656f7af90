/* proxy_json.c - see proxy_json.h. */
#include "view/proxy_json.h"

#include "view/proxy_view.h"

json_t *proxy_json(const struct status_facts *facts)
{
    struct proxy_guest proxies[PROXIES_MAX];
    const uint32_t count = proxy_view_list(facts->proxies, proxies);
    json_t *list = json_array();

    for (const struct proxy_guest *proxy = proxies; proxy < proxies + count; proxy++) {
        const struct proxy_report *report = &proxy->report;
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:b, s:I, s:I, s:I}", "name", report->name, "host",
                                                    proxy->host, "pgbouncer", report->pgbouncer, "writing",
                                                    (json_int_t)report->writing, "reading", (json_int_t)report->reading,
                                                    "waiting", (json_int_t)report->waiting));
    }
    return list;
}
