/* pem_end.h - when the certificates and revocation lists in a file end. Times are in seconds since 1970. */
#ifndef RAFTMGR_NET_PEM_END_H
#define RAFTMGR_NET_PEM_END_H

#include "base/base.h"

/* Zero: the file is missing, or has nothing of that kind. */
struct pem_life {
    int64_t begins_s, ends_s;
};

/* Of the certificate in the file that ends first, unless the file has a later one for the same subject. */
struct pem_life pem_end_of_chain(const char *file);
/* The same for the authorities in `file` that the certificate in `leaf_file` depends on. If it depends on none of them,
 * the one that ends last: a bundle may have old ones that nobody uses. */
struct pem_life pem_end_of_authorities(const char *file, const char *leaf_file);
/* Of the first certificate in a PEM text and of the issuers there that clients need: the one that ends first. */
struct pem_life pem_end_of_path(const char *text, int64_t now_s);
/* Of the list that is due first, unless the file has a later one of the same issuer. */
struct pem_life pem_end_of_lists(const char *file);

#endif
