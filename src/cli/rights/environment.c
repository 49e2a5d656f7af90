/* environment.c - see environment.h. */
#include "cli/rights/environment.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/path.h"

#define OF_SESSION "@(SSH_*|SUDO_*|XDG_*|DBUS_*|DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|TMUX*|STY|GPG_*|MAIL)"
#define SECRETS "*@(SECRET|TOKEN|PASSW|PASSPHRASE|CREDENTIAL|_KEY|APIKEY)*"
#define MEANT_FOR_US "@(PG|POSTGRES|RAFTMGR_|REPMGR_|OPENSSL|SSL_|KRB5|*PKCS11|*HSM|TPM2)*"

static bool environment_matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_EXTMATCH) == 0;
}

bool environment_is_roots(const char *name, bool keeps_secrets)
{
    return environment_matches(OF_SESSION, name) ||
           (!keeps_secrets && environment_matches(SECRETS, name) && !environment_matches(MEANT_FOR_US, name));
}

/* Also overwrites each value, because it would stay in the memory of the process. */
void environment_forget_root(bool keeps_secrets)
{
    char **kept = environ;

    for (char **variable = environ; variable && *variable; variable++) {
        if (environment_is_roots(text_of("%.*s", (int)strcspn(*variable, "="), *variable).text, keeps_secrets))
            explicit_bzero(*variable, strlen(*variable));
        else
            *kept++ = *variable;
    }
    if (kept)
        *kept = NULL;
}
