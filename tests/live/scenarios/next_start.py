"""Status says while a server still runs that PostgreSQL would refuse its data directory at the next start."""

import os
import re

import named_problems
from checks import hold
from shell import read_file, stays
from trial import scenario
from wal import is_well

SHOWN_S = 30
LOOK_S = 12     # longer than the time between two inspections of the data directory
WOULD_FAIL = "start_would_fail"


@scenario(durability=(), root=True, bare="it changes the modes that the checks of the hosts compare")
def next_start_would_fail(stage, note):
    """the data directory gets a mode that PostgreSQL refuses, or loses a file: a warning says so, but not for group access"""
    cluster = stage.new_cluster()
    cluster.found()
    primary, witness = cluster.wait_settled(), cluster.witnesses[0]
    standby, = cluster.others(primary, witness)

    os.chmod(primary.data, 0o2770)
    control = os.path.join(standby.data, "global", "pg_control")
    os.rename(control, f"{control}.away")
    row = named_problems.wait(witness, WOULD_FAIL, primary, SHOWN_S, quotes=["2770"])
    note(row["text"])
    named_problems.wait(witness, WOULD_FAIL, standby, SHOWN_S, quotes=["global/pg_control"])
    os.rename(f"{control}.away", control)
    primary.host.run(["sh", "-c", re.search(r'run "(.*)" there', row["text"])[1]])
    os.chmod(standby.data, 0o750)
    named_problems.wait_gone(witness, WOULD_FAIL, within_s=SHOWN_S)
    is_well(witness)

    primary.rmctl("restart", "--all", timeout_s=4 * SHOWN_S)
    cluster.wait_settled()
    stays("group access to be no problem", lambda: WOULD_FAIL not in named_problems.names(witness), LOOK_S, 0.5)

    standby, = cluster.others(cluster.wait_settled(), witness)
    os.chmod(standby.data, 0o770)
    standby.pg_ctl("stop", "-m", "fast")
    named_problems.wait(witness, "start_failed", standby, SHOWN_S)
    hold("the configuration was not blamed", "pg.config_error" not in read_file(standby.host.path("daemon.log")))
    os.chmod(standby.data, 0o700)
    cluster.wait_settled()
