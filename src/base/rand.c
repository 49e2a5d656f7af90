/* rand.c - unpredictable identities. See rand.h. */
#include "base/rand.h"

#include <sys/random.h>

uint64_t rand_identity(void)
{
    uint64_t identity = 0;

    while (identity == 0) {
        ssize_t got = getrandom(&identity, sizeof identity, 0);
        assert(got == (ssize_t)sizeof identity);
        (void)got;
    }
    return identity;
}
