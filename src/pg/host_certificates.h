/* host_certificates.h - of the certificates of pg_hosts.conf, status watches the one that ends first. */
#ifndef RAFTMGR_PG_HOST_CERTIFICATES_H
#define RAFTMGR_PG_HOST_CERTIFICATES_H

#include "base/path.h"
#include "pg/files/config.h"

struct host_certificates {
    struct path certificate;
    struct path authority; /* of the same entry, or "" */
};

/* Returns false if the server uses ssl_cert_file. */
bool host_certificates_find_first(const struct pg_config *config, struct host_certificates *ret);

#endif
