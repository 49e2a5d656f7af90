/* host_certificates.c - see host_certificates.h. */
#include "pg/host_certificates.h"

#include "net/certificate.h"
#include "pg/files/tls_files.h"

struct host_search {
    struct host_certificates *found;
    int64_t end_s;
    bool is_in_entry; /* of that certificate */
};

static void host_certificates_note(void *context, const char *what, const char *path)
{
    struct host_search *search = context;
    bool is_self_signed;

    if (strcmp(what, HOSTS_AUTHORITY) == 0 && search->is_in_entry)
        search->found->authority = path_of("%s", path);
    if (strcmp(what, HOSTS_CERTIFICATE) != 0)
        return;
    const int64_t end_s = certificate_file_end_s(path, &is_self_signed);
    search->is_in_entry = end_s != 0 && end_s < search->end_s;
    if (!search->is_in_entry)
        return;
    search->end_s = end_s;
    *search->found = (struct host_certificates){ .certificate = path_of("%s", path) };
}

bool host_certificates_find_first(const struct pg_config *config, struct host_certificates *ret)
{
    struct host_search search = { .found = ret, .end_s = INT64_MAX };

    *ret = (struct host_certificates){ 0 };
    return tls_files_visit_hosts(config, host_certificates_note, &search);
}
