"""An operator does what raftmgr advises, or makes an ordinary mistake: nothing is lost silently, and there is a way on."""

import re
import shutil

import named_problems
from helpers.emergencies import PROMOTE_S, REGISTER_S, code_of, rejoin
from helpers.members import wait_votes
from shell import Failure, now_us, wait_for
from trial import scenario

TOLD_S = 30
UNREACHED_S = 8  # a node that starts alone does so in less time


def said(done):
    """What a command has printed, in one line."""
    return " ".join((done.stdout + done.stderr).split())


def expect_refusal(node, words, text):
    """Holds that the command fails with this text."""
    done = node.rmctl(*words, check=False)
    if done.returncode == 0 or text not in said(done):
        raise Failure(f"rmctl {' '.join(words)} on {node.name} was to fail with '{text}': {said(done)}")


def expect_problem(node, name):
    """Waits until status names this problem, and holds that it does not end with 0."""
    named_problems.wait(node, name)
    if node.rmctl("status", check=False).returncode == 0:
        raise Failure(f"status ends with 0, although it names {name}")


@scenario(root=True, data=2, witnesses=0)
def start_alone_once(trial):
    """the advice to start alone is followed; after a later promotion, the node boots without a network, and waits"""
    cluster, old, other = trial.cluster, trial.primary, trial.standbys[0]
    wait_votes(cluster, old)
    for node in cluster.nodes:
        trial.fault(node.host.kill())
    old.boot()
    named_problems.follow(old, "waits_alone")
    trial.writes_again()
    other.boot()
    cluster.wait_settled()
    trial.fault(old.host.kill())
    wait_for("the survivor to miss the majority", lambda: "This node waits for" in other.status_text(), TOLD_S)
    other.rmctl("standby", "promote", f"--confirm={code_of(other, trial)}", timeout_s=PROMOTE_S)
    trial.failover()
    old.host.link(False)
    old.boot()
    trial.silence(UNREACHED_S)
    if old.in_recovery() is False:
        raise Failure(f"{old.name} has started as a second primary")
    if "may have been promoted" not in (shown := old.status_text()):
        raise Failure(f"{other.name} accepts writes, and {old.name} says: {shown}")
    other.host.kill()
    other.boot()
    old.host.link(True)
    rejoin(old)


@scenario(root=True, data=2, witnesses=0)
def start_alone_risks(trial):
    """a node that has lost its state is told the way on; start_alone = yes is a problem, also for standby promote"""
    cluster, old, other = trial.cluster, trial.primary, trial.standbys[0]
    wait_votes(cluster, old)
    expect_refusal(old, ["failover", "start-alone"], "does not wait")
    for node in cluster.nodes:
        trial.fault(node.host.kill())
    shutil.rmtree(other.host.path("state"))
    other.configure(join=[old])
    for node in cluster.nodes:
        node.boot()
        cluster.wait_control(node)
    expect_problem(old, "waits_alone")
    expect_refusal(other, ["standby", "register", "--force"], "rmctl failover start-alone")
    named_problems.follow(old, "waits_alone")
    trial.writes_again()
    other.rmctl("standby", "register", "--force", timeout_s=REGISTER_S)
    cluster.wait_settled()

    old.rmctl("config", "set", "start_alone", "yes")
    expect_problem(other, "start_alone_risk")
    old.host.kill()
    wait_for("standby promote to name the risk",
             lambda: "start_alone is yes" in said(other.rmctl("standby", "promote", check=False)), TOLD_S, 0.5)
    old.boot()
    trial.writes_again()
    named_problems.follow(old, "start_alone_risk")


@scenario(root=True, data=2, witnesses=0, durability=("strict",))
def strict_after_promote(trial):
    """standby promote says that strict is suspended, and status calls that a problem until a standby is back"""
    cluster, old, survivor = trial.cluster, trial.primary, trial.standbys[0]
    wait_votes(cluster, old)
    trial.fault(old.host.kill())
    wait_for("standby promote to speak of strict",
             lambda: "strict is suspended" in said(survivor.rmctl("standby", "promote", check=False)), TOLD_S, 0.5)
    survivor.rmctl("standby", "promote", f"--confirm={code_of(survivor, trial)}", timeout_s=PROMOTE_S)
    expect_problem(survivor, "strict_suspended")
    old.boot()
    rejoin(old)
    wait_for("the end of the problem", lambda: "strict is suspended" not in survivor.status_text(), TOLD_S)
    if not survivor.value("SHOW synchronous_standby_names"):
        raise Failure("commits wait for no standby")


def offered(done):
    """The commands that rmctl has printed on lines of their own, ready to paste."""
    return re.findall(r"^ +(rmctl .*)", done.stdout + done.stderr, re.M)


def expect_offers(cases):
    """Each case has a name, what rmctl has printed, and a pattern for all the commands that it may offer."""
    wrong = [f"{name} offers {offered(done)}" for name, done, pattern in cases
             if not re.fullmatch(pattern, "\n".join(offered(done)))]
    if wrong:
        raise Failure("; ".join(wrong))


@scenario(durability=(), data=2, witnesses=0, bare="it reads what the first commands print")
def routine_offers_next_step(stage, _note):
    """standby register and config set offer no command, and status offers one restart for all nodes"""
    cluster = stage.new_cluster(data=2, witnesses=0)
    cluster.found()
    primary, standby = cluster.data_nodes
    registered = standby.rmctl("standby", "register", "--force", timeout_s=REGISTER_S)
    changed = primary.rmctl("config", "set", "--postgresql", "work_mem", "8MB")
    primary.rmctl("config", "set", "--postgresql", "shared_buffers", "20MB")
    wait_for("both nodes to need a restart", lambda: primary.status_text().count("needs a restart") == 2, TOLD_S)
    expect_offers([("standby register", registered, ""), ("config set", changed, ""),
                   ("status", primary.rmctl("status", check=False), "rmctl restart --pending")])
    if {(one["command"], one["run_on"]) for one in primary.status()["advice"]} != {("rmctl restart --pending", None)}:
        raise Failure(f"the JSON has other advice: {primary.status()['advice']}")


@scenario(root=True, data=2, witnesses=0)
def promotion_offers_next_step(trial):
    """standby promote offers only its confirmation, with its host; a returned host is offered no way past the question"""
    cluster, old, survivor = trial.cluster, trial.primary, trial.standbys[0]
    wait_votes(cluster, old)
    trial.fault(old.host.kill())
    wait_for("the survivor to miss the majority", lambda: "This node waits for" in survivor.status_text(), TOLD_S)
    asked = survivor.rmctl("standby", "promote", check=False)
    survivor.rmctl("standby", "promote", f"--confirm={code_of(survivor, trial)}", timeout_s=PROMOTE_S)
    trial.failover()
    old.boot()
    wait_for("the host to learn its fate", lambda: "member take-back" in old.status_text(), TOLD_S)
    wait_for("the survivor to see it", lambda: "member take-back" in survivor.status_text(), TOLD_S)
    slot = "(\nrmctl slot forget reports)?"    # a forced promotion puts the consumer of a failover slot in doubt
    expect_offers([("standby promote", asked, r"rmctl standby promote --confirm=\w+"),
                   ("the returned host", old.rmctl("status", check=False), "(rmctl member take-back)?"),
                   ("the survivor", survivor.rmctl("status", check=False), f"rmctl member take-back{slot}")])
    if f"run on {survivor.name}:" not in asked.stderr:
        raise Failure(f"the confirmation does not name its host: {asked.stderr}")
    rejoin(old)


def detach(node):
    """Both runs of rmctl detach."""
    node.rmctl("detach")
    node.stop_daemon()
    node.rmctl("detach")


def detach_others(cluster, primary):
    """Detaches standby and witness. The standby has to stream afterwards."""
    for node in cluster.others(primary):
        detach(node)
    mark = f"detached_{now_us()}"
    primary.sql(f"CREATE TABLE {mark} ()")
    for node in cluster.data_nodes:
        wait_for(f"{node.name} to have the new table",
                 lambda node=node: node.value(f"SELECT to_regclass('{mark}') IS NOT NULL") == "t", TOLD_S)
    cluster.claim_tested = True  # no cluster is left


@scenario(root=True, durability=(), bare="it ends without a cluster")
def unpause_after_detach(stage, _note):
    """after the primary was detached, unpause is refused, and status names the way on"""
    cluster = stage.new_cluster()
    cluster.found()
    primary, standby = cluster.data_nodes
    primary.rmctl("pause")
    detach(primary)
    expect_refusal(standby, ["unpause"], "was detached")
    expect_problem(standby, "primary_detached")
    detach_others(cluster, primary)


@scenario(root=True, durability=(), bare="it ends without a cluster")
def fenced_after_detach(stage, _note):
    """unpause follows a detach that the others missed: host-off is refused, and the fenced standby can be detached"""
    cluster = stage.new_cluster()
    cluster.found()
    primary, standby = cluster.data_nodes
    primary.rmctl("pause")
    primary.host.cut([node.host for node in cluster.others(primary)])
    wait_for("the primary to miss the Raft leader", lambda: not primary.status()["raft"]["leader"], TOLD_S)
    detach(primary)
    primary.host.heal()
    standby.rmctl("unpause")
    wait_for("the standby to be fenced", lambda: standby.value("SELECT current_setting('primary_conninfo') = ''") == "t", TOLD_S)
    expect_refusal(standby, ["failover", "host-off", primary.name], "accepts writes: its host is not off")
    detach_others(cluster, primary)
