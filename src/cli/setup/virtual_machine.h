/* virtual_machine.h - the notice of rmctl init about timeouts on a virtual machine. */
#ifndef RAFTMGR_CLI_SETUP_VIRTUAL_MACHINE_H
#define RAFTMGR_CLI_SETUP_VIRTUAL_MACHINE_H

#include <stdbool.h>

/* Mentions "timeouts vm" if systemd detects a virtual machine. A witness gets no notice, since it is never primary. */
void virtual_machine_mention_timeouts(bool is_witness);

#endif
