"""A refusal of rmctl names a command only if that command would help on this host."""

import named_problems
from checks import expect, hold
from trial import scenario


@scenario(fresh=True)
def hints_fit(trial):
    """a clone advises a rebuild only on a standby, and a stop of the daemon advises a switchover only on the primary"""
    cluster, primary, standby = trial.cluster, trial.primary, trial.standbys[0]
    expect(cluster.clone(standby, primary, "--force", check=False).stderr, f"rmctl node reinit {standby.name}")
    said = cluster.clone(primary, standby, "--force", check=False).stderr
    hold(f"the primary is not to be rebuilt: {said}", "reinit" not in said and "this node is the primary" in said)

    expect(primary.rmctl("daemon", "stop", check=False).stderr, "rmctl switchover")
    witness = cluster.witnesses[0]
    witness.stop_daemon()
    named_problems.wait(standby, "no_heartbeat", witness)
    said = standby.rmctl("daemon", "stop", check=False).stderr
    hold(f"a switchover would not give a majority: {said}", "not a majority" in said and "switchover" not in said)
    witness.start_daemon()
