"""Status tells what clients would meet, also where the daemon's own session does not."""

import named_problems
from shell import Failure, now_us, wait_for
from trial import LEASE_S, scenario

SHOWN_S = 15


@scenario()
def read_only_by_default(trial):
    """default_transaction_read_only on the primary: status names it and promises no writes, and nothing fails over"""
    cluster, primary = trial.cluster, trial.primary
    trial.load.stop()
    primary.sql("ALTER SYSTEM SET default_transaction_read_only = on")
    try:
        primary.sql("SELECT pg_reload_conf()")
        wait_for("status to name the setting", lambda: "default_transaction_read_only" in named_problems.text(cluster), SHOWN_S)
        trial.silence(2 * LEASE_S)
        shown = trial.standbys[0].rmctl("status", check=False)
        if shown.returncode == 0 or "ACCEPTS NO WRITES" not in shown.stdout:
            raise Failure(f"status promises writes: {shown.stdout}")
    finally:
        primary.sql("ALTER SYSTEM RESET default_transaction_read_only")
        primary.sql("SELECT pg_reload_conf()")
    wait_for("status to promise writes", lambda: (cluster.status() or {}).get("writable"), SHOWN_S)
    trial.begin_load()
    trial.fault(now_us())
    trial.no_failover()
