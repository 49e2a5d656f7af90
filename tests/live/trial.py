"""One scenario on one cluster: the load, the fault, what must hold, and what to print."""

import functools
import re
import signal
import time

from acks import Load, acknowledged, longest_gap, lost_rows, outcomes, overlap_us
from async_loss import Receipts, check_lost_rows
from patience import check_timeouts
from shell import Failure, ms, now_us, wait_for

FAILOVER_S = 20     # far above what is measured: a failover that takes longer has gone wrong
LEASE_S = 2.5       # the default of lease_ttl
SETTLE_S = 60       # the promise: so long after a fault's end all is as it was
CLAIM_S = 45        # a whole cluster says "survivable" by then: a standby that has flapped is not synchronous for 30 s
THAW_OVERLAP_US = 500_000   # asynchronous: a thawed server may acknowledge until its guard is scheduled

SCENARIOS = {}
BOTH = ("quorum", "async")


class Scenario:
    """What `run` knows of a scenario."""

    def __init__(self, function, quick, long, durability, data, witnesses, fresh, root, majors, repmgr, program,
                 bare, lived_in, unfenced, patient, pg_range, settings):
        self.name = function.__name__.replace("_", "-")
        self.function = function
        self.quick = quick
        self.long = long            # it runs only by its name
        self.durability = durability
        self.patient = patient      # the Patience that gives it longer timeouts
        self.timeouts = patient.timeouts if patient else {}
        check_timeouts(settings, {})
        self.shape = (data, witnesses, tuple(sorted({**self.timeouts, **settings}.items())))
        self.fresh = fresh
        self.root = root
        self.majors = majors        # so many major versions of PostgreSQL have to be there
        self.repmgr = repmgr        # it needs repmgr's own client
        self.program = program      # it needs these programs, with spaces between; {major} stands for the version of PostgreSQL
        self.pg_range = pg_range    # the major versions of PostgreSQL that it can run on
        self.bare = bare            # why it cannot run on the lived-in installation
        self.lived_in = lived_in    # it cannot run on a bare cluster
        self.unfenced = unfenced    # why its servers do not get the fence module
        self.brief = (function.__doc__ or "").strip().splitlines()[0]


def scenario(quick=False, long=False, durability=("quorum",), data=2, witnesses=1, fresh=False, root=False, majors=1,
             repmgr=False, program=None, bare=None, lived_in=False, unfenced=None, patient=None, min_pg=0, max_pg=99,
             **settings):
    """Makes a function a scenario. Without `durability` it gets the stage, not a trial, and founds what it needs.

    If the PostgreSQL under test is older than min_pg or newer than max_pg, the scenario gets the nearest one that fits.
    """
    options = {"long": long, "durability": durability, "data": data, "witnesses": witnesses, "fresh": fresh, "root": root,
               "majors": majors, "repmgr": repmgr, "program": program, "bare": bare, "lived_in": lived_in,
               "unfenced": unfenced, "patient": patient, "min_pg": min_pg, "max_pg": max_pg, **settings}

    def register(function):
        function.options = options
        entry = Scenario(function, quick, long, durability, data, witnesses, fresh, root, majors, repmgr,
                         program, bare, lived_in, unfenced, patient, range(min_pg, max_pg + 1), settings)
        if not all(isinstance(why, str) and why for why in (bare, unfenced) if why is not None) or \
                settings.get("fence_module", "on") != "on":
            raise ValueError(f'{entry.name} must say why it does without: bare="the reason", unfenced="the reason"')
        if entry.name in SCENARIOS:
            raise ValueError(f"{SCENARIOS[entry.name].function.__module__} and {function.__module__} both define the "
                             f"scenario {entry.name}: rename one")
        SCENARIOS[entry.name] = entry
        return function
    return register


def variant(name, difference, given=None, **options):
    """Above @scenario: the same under another name, with other options, or with more arguments (given)."""
    def register(function):
        other = functools.update_wrapper(functools.partial(function, **given or {}), function)
        other.__name__, other.__doc__ = name, f"{function.__name__.replace('_', '-')} {difference}"
        scenario(**{**function.options, **options})(other)
        return function
    return register


def must_survive(cluster, status):
    """Whether this is a whole cluster with three voters, in which no setting or fault of a member prevents a failover."""
    members = status.get("members") or []
    data = [member for member in members if member["kind"] == "data"]
    if len(data) < 2 or len(status["raft"]["voters"]) < 3 or status["paused"] or status["operation"]:
        return False
    if any(member["problems"] or not member["reachable"] or not member["registered"] for member in members):
        return False
    if any(not member["priority"] or member.get("nosync") or member.get("apply_delay_ms") or member.get("cascaded") or
           not (member["streaming"] or member["role"] == "primary") for member in data):
        return False
    return not any("manual" in (candidate["why"] or "") for candidate in status["candidates"]) and \
        not re.search(r"durability\b.*\bstrict", cluster.node(status["seen_by"]).rmctl("config", "show", check=False).stdout)


def claims_survivable(cluster, note):
    """What rmctl status says about one more failure. A whole cluster must say yes, and the caller puts a yes to the test."""
    def answer():
        status = cluster.status() or {}
        found = status.get("survivable") or {"why": "no cluster runs"}
        if found.get("one_more_failure") is False and must_survive(cluster, status):
            raise Failure(found["why"])
        return found
    claim = wait_for('the whole cluster to say "survivable"', answer, CLAIM_S, 0.3)
    cluster.claim_tested = True
    if not claim.get("one_more_failure"):
        note(f"one more failure: {claim['why'].split('. ')[0]}")
    return claim.get("one_more_failure")


def check_claim_without_load(cluster, note):
    """Like Trial.check_claim(), at the end of a scenario that runs no writer. The lost host does not come back."""
    if not claims_survivable(cluster, note):
        return
    lost = cluster.primary()
    lost.host.kill()
    primary = cluster.wait_primary(not_node=lost, deadline_s=FAILOVER_S)
    primary.sql("SELECT pg_logical_emit_message(true, 'live', 'a commit')", timeout_s=FAILOVER_S)
    note("one more failure was survivable")


class Trial:
    """A settled cluster under load. The scenario brings about a fault; finish() holds the records to the promises."""

    serial = 0

    def __init__(self, cluster, durability, note):
        self.cluster = cluster
        self.durability = durability
        self.note = note
        self.thawed_us = 0
        self.fault_us = 0
        self.keeps_all = False      # asynchronous: nothing may be lost either
        if cluster.durability != durability:
            cluster.config_set("durability", durability)
        self.primary = cluster.wait_settled()
        self.standbys = [node for node in cluster.data_nodes if node is not self.primary]
        self.token = self.primary_token()
        cluster.before_scenario()
        self.begin_load()
        self.main.wait_acks(100)
        self.receipts = Receipts(cluster)
        for node in self.standbys if durability == "async" else ():
            self.receipts.sample(node)

    def begin_load(self, **options):
        """Starts writers. Their rows are those that finish() looks for."""
        self.load = Load(self.cluster, Trial.serial, **options)
        Trial.serial += len(self.load.writers)
        self.main = self.load.main

    def renew_load(self):
        """Checks the records so far, and starts new writers. They know the present hosts."""
        self.check_records()
        self.keeps_all, self.thawed_us = False, 0
        self.begin_load()
        self.writes_again()
        self.fault(now_us())

    # --- what happens ---

    def primary_token(self):
        return ((self.cluster.status() or {}).get("primary") or {}).get("token")

    def fault(self, moment):
        """Notes the moment of the fault, from which the outage counts."""
        self.fault_us = moment
        return moment

    def diverge(self):
        """Kills the primary's daemon. Until the guard stops the server, it writes WAL that no standby receives.

        Without the second part, standbys receive everything up to the guard's signal, and mostly nothing is to be rewound.
        The session is open before, since the fence module leaves it less than a second.
        Returns the process IDs of the WAL senders, which stay suspended.
        """
        primary = self.primary
        senders = " ".join(pid for pid, in primary.sql("SELECT pid FROM pg_stat_replication"))
        self.fault(now_us())
        primary.host.run([*primary.psql("repmgr"), "-c", f"\\! kill -KILL {primary.daemon.pid}; kill -STOP {senders}", "-c",
                          "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'live', 'lost')"])
        primary.daemon.wait(FAILOVER_S)
        return senders.split()

    def failover(self, deadline_s=FAILOVER_S):
        """Waits until the writer is acknowledged by another node than the old primary; returns that node."""
        def other():
            return next((row.host for row in reversed(self.main.acks())
                         if row.host != self.primary.name and row.sent_us > self.fault_us), None)
        deadline_s += self.primary.spared_s()
        return self.cluster.node(wait_for(f"writes to go on elsewhere than on {self.primary.name}", other, deadline_s))

    def lose_primary(self, deadline_s=FAILOVER_S):
        """Cuts the power of the primary's host, and waits until the writer has another primary. Returns that node."""
        self.fault(self.primary.host.kill())
        return self.failover(deadline_s)

    def no_failover(self):
        """Holds that the primary is the same, under the same token."""
        now = self.cluster.wait_settled(SETTLE_S)
        if now is not self.primary or self.primary_token() != self.token:
            raise Failure(f"{self.primary.name} with token {self.token} should still be primary, but it is {now.name} "
                          f"with token {self.primary_token()}")

    def writes_again(self, count=20, deadline_s=FAILOVER_S):
        """Waits until rows sent from now on are acknowledged."""
        self.main.wait_acks(count, now_us(), deadline_s)

    def silence(self, duration_s):
        """Lets time pass under the fault: the condition of the test is that it lasts."""
        time.sleep(duration_s)

    def outage_below(self, limit_us):
        """Holds that the writer was never longer without an acknowledgement, from the fault to now."""
        gap = longest_gap(self.main.rows(), self.fault_us, now_us())[0]
        if gap > limit_us:
            raise Failure(f"the writer waited {ms(gap)} for an acknowledgement, more than {ms(limit_us)}")

    def heal(self):
        """Ends every fault that a scenario may have left: what an operator does who repairs hosts and network only."""
        self.check_crashes()
        for node in self.cluster.nodes:
            node.host.free_disk()
            node.host.relieve()
            if hasattr(node.host, "thaw"):
                node.host.thaw()
                node.host.heal()
                node.host.link(True)
                node.host.move_back()
            if node.daemon_runs():
                node.daemon.send_signal(signal.SIGCONT)
            elif node.host.pids():
                node.start_daemon()
            else:
                node.boot()
        return now_us()

    def check_crashes(self):
        """Holds that no daemon has ended but by our signals or by its own decision to end well."""
        for node in self.cluster.nodes:
            if node.daemon.poll() not in (None, 0, -signal.SIGKILL, -signal.SIGTERM):
                raise Failure(f"{node.name}'s daemon ended with {node.daemon.returncode}:\n{node.log_tail()}")

    def all_silent(self, node):
        """Holds that no PostgreSQL process of a node is left by a deadline that leaves lease and guard their time."""
        def nobody():
            left = node.postgres_pids()
            if left:
                raise Failure(f"{node.name} still runs {len(left)} PostgreSQL processes")
            return True
        wait_for(f"the end of {node.name}'s PostgreSQL", nobody, FAILOVER_S, 0.02)

    def fenced(self, node):
        """Checks that a primary without a lease has stopped, or refuses clients if it has the fence module."""
        def refuses():
            return not node.postgres_pids() or "has no lease" in node.host.run(
                [*node.psql("postgres"), "-c", "SELECT"], check=False).stderr
        wait_for(f"{node.name} to refuse its clients", refuses, FAILOVER_S, 0.1)

    # --- what must hold ---

    def finish(self, next_failure=True):
        """Settled within 60 s of the fault's end; nothing acknowledged is lost; never two that acknowledge.

        next_failure: also tests what status says about one more failure. Another node may be primary afterwards.
        """
        healed_us = self.heal()
        self.cluster.wait_settled(SETTLE_S)
        settled_s = (now_us() - healed_us) / 1e6
        self.writes_again()
        self.note(f"outage {ms(longest_gap(self.main.rows(), self.fault_us or None, now_us())[0])}")
        self.note(f"settled {settled_s:.1f} s after")
        if next_failure:
            self.check_claim()
        self.check_records()

    def check_records(self):
        """Stops the writers, and compares their records with the tables and with each other."""
        self.check_crashes()
        self.load.stop()
        self.check_loss()
        self.check_overlap()
        self.note(f"{outcomes(self.load.rows()).get('ok', 0)} acknowledged")

    def check_claim(self):
        """Holds rmctl status to its word: if one more failure is survivable, the loss of the primary's host is."""
        if self.durability == "async":
            self.renew_load()  # each failure may lose rows up to its own limit
        if not claims_survivable(self.cluster, self.note):
            return
        self.primary = self.cluster.primary()
        self.lose_primary()
        self.heal()
        self.cluster.wait_settled(SETTLE_S)
        self.note("one more failure was survivable")

    def check_loss(self):
        lost = lost_rows(self.cluster, self.load)
        count = max((len(ids) for ids in lost.values()), default=0)
        if self.durability != "async" or self.keeps_all:
            if lost:
                raise Failure(f"acknowledged rows are lost: { {name: ids[:5] for name, ids in lost.items()} }, "
                              f"at most {count} on a node")
            return
        self.note(f"lost {count} rows")
        check_lost_rows(self.cluster, acknowledged(self.load.rows()), set().union(*lost.values()), self.receipts)

    def check_overlap(self):
        certain, seen, witness = overlap_us(self.load.rows(), self.thawed_us)
        if certain and self.durability == "async" and self.thawed_us and certain < THAW_OVERLAP_US:
            self.note(f"two acknowledged for {ms(certain)} after the thaw")
        elif certain:
            raise Failure(f"two nodes acknowledged writes for {ms(certain)}: {witness}")
        elif seen:
            self.note(f"an answer was read {ms(seen)} late")

    def stop(self):
        """Ends the load, whatever happened."""
        self.receipts.stop()
        for node in self.cluster.nodes:
            if node.host.frozen:
                node.host.thaw()  # a frozen writer cannot end
        for writer in self.load.writers:
            if writer.process.poll() is None:
                writer.process.kill()
                writer.process.wait()

