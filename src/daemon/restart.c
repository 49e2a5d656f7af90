/* restart.c - the daemon executes itself. See restart.h. */
#include "daemon/restart.h"

#include "base/text.h"
#include "guard/launch.h"

#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define VARIABLE "RAFTMGRD_AGAIN"
#define LEAD_VARIABLE "RAFTMGRD_LED"
#define PROGRAM "raftmgrd"

unsigned restart_count(void)
{
    const char *text = getenv(VARIABLE);
    unsigned long count = text ? strtoul(text, NULL, 10) : 0;

    (void)unsetenv(VARIABLE);
    /* The kernel names a process by the last part of what it executes: "exe" here. Operators look for "raftmgrd". */
    if (text)
        (void)prctl(PR_SET_NAME, PROGRAM);
    while (waitpid(-1, NULL, WNOHANG) > 0)
        ;
    return count < UINT_MAX ? (unsigned)count : 0;
}

void restart_note_lead(void)
{
    (void)setenv(LEAD_VARIABLE, "1", 1);
}

bool restart_has_led(void)
{
    bool led = getenv(LEAD_VARIABLE) != NULL;

    (void)unsetenv(LEAD_VARIABLE);
    return led;
}

bool restart_after_start(unsigned count, enum err_code code)
{
    return count > 0 && (code == ERR_NO_SPACE || (code == ERR_SYSTEM && count < RESTART_MOST));
}

unsigned restart_counted(unsigned count, int64_t lasted_us)
{
    return lasted_us >= RESTART_SOUND_US ? 0 : count;
}

bool restart_after_life(unsigned count, int64_t lasted_us)
{
    return restart_counted(count, lasted_us) < RESTART_MOST;
}

unsigned restart_pause_ms(unsigned count)
{
    unsigned pause_ms = RESTART_PAUSE_MS;

    for (unsigned i = 0; i < count && pause_ms < RESTART_PAUSE_MAX_MS; i++)
        pause_ms *= 2;
    return pause_ms < RESTART_PAUSE_MAX_MS ? pause_ms : RESTART_PAUSE_MAX_MS;
}

void restart_execute(char *const *argv, unsigned count, unsigned pause_ms)
{
    (void)poll(NULL, 0, (int)pause_ms);
    const struct label text = label_of("%u", count + 1);
    launch_pass_privileges();
    if (setenv(VARIABLE, text.text, 1) == 0)
        (void)execv("/proc/self/exe", argv);
}
