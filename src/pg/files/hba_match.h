/* hba_match.h - how pg_hba.conf would treat a login of raftmgr from another host. It blocks, to resolve host names. */
#ifndef RAFTMGR_PG_FILES_HBA_MATCH_H
#define RAFTMGR_PG_FILES_HBA_MATCH_H

#include "core/trust/protection.h"

struct hba_login {
    const char *database; /* NULL: a replication connection */
    const char *user;
    const char *host; /* from which it comes; NULL: any other host */
    bool has_certificate;
};

struct hba_verdict {
    enum protection possible; /* the lowest that a rule allows */
    char method[NAME_SIZE];   /* of the rule that has lowered it; "": no rule admits it with TLS */
    bool by_md5;              /* one of the rules has that method, which uses SCRAM only if the password's hash does */
    bool unresolved;          /* the address of a host is not known, so its rules have not counted */
};

/*
 * Lowers the verdict to what the first rule for this login allows. A rule that may match counts too, such as one for a
 * group or a host name. rules: the text of hba_read().
 */
void hba_match_login(const char *rules, bool continues, const struct hba_login *login, struct hba_verdict *verdict);

/* Some rule is only for connections with TLS, or only for those without. */
[[nodiscard]] bool hba_depends_on_tls(const char *rules, bool continues);

/* A rule of the operator refuses some client without TLS that it would otherwise admit. has_tls: the server offers it.
 */
[[nodiscard]] bool hba_demands_tls(const char *rules, bool continues, bool has_tls);

#endif
