/* server_signal.c - signals to a server, by the processes that the guard would find. See server_signal.h. */
#include "pg/connections/server_signal.h"

#include "guard/instance.h"

int server_signal(const char *data_directory, int signal, struct err *err)
{
    AUTO(instance) instance = { 0 };
    int sent = 0;

    int result = instance_open(&instance, data_directory, err);
    if (result == 0)
        result =
            signal ? instance_signal(&instance, INSTANCE_HEADS, signal, &sent, err) : instance_count(&instance, err);
    if (result > 0 && signal && sent == 0)
        return err_set(err, ERR_SYSTEM, "could not signal PostgreSQL in '%s': run this command as its user, or as root",
                       data_directory);
    return result;
}

pid_t server_postmaster(const char *data_directory)
{
    AUTO(instance) instance = { 0 };

    return instance_open(&instance, data_directory, NULL) == 0 ? instance_postmaster_pid(&instance) : 0;
}
