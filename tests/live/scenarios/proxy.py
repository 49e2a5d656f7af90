"""raftmgr-proxy: what its clients see of failovers, planned work, and restarts of daemons and of the proxy itself."""

import contextlib
import hashlib
import os
import signal
import subprocess
import time

from checks import expect, failed, hold, wait_says
from helpers.poolers import PROGRAM as PGBOUNCER
from helpers.proxy import POOLED_PORT, READ_PORT, READY_S, WRITE_PORT, Proxy, Requests, SlowLogin, Through, invitation, later
from helpers.routes import HTTP_PORT, get
from injectors import filter_between, lose_host
from shell import Failure, now_us, read_file, stays, wait_for, write_file
from trial import FAILOVER_S, scenario

SWITCHOVER_S = 90


def switch_over(trial):
    trial.primary.rmctl("switchover", timeout_s=SWITCHOVER_S)
    trial.primary = trial.cluster.wait_settled()


def fails(future):
    """Returns the message with which it has failed."""
    try:
        future.result(READY_S)
    except Failure as error:
        return str(error)
    raise Failure("a statement has succeeded that should have failed")


def wait_sleeping(nodes, count):
    query = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND usename = 'writer'"
    wait_for(f"{count} sleeping sessions", lambda: sum(int(node.value(query)) for node in nodes) == count, READY_S)


def refuse_mistakes(cluster):
    client, rmctl = cluster.client, cluster.program("rmctl")
    word = cluster.primary().rmctl("proxy", "invite").stdout.strip()
    failed(client.run([rmctl, "proxy", "setup", word[:-9]], check=False), "incomplete or damaged")
    failed(client.run([rmctl, "proxy", "setup", word, "--listen", "a' b"], check=False), "--listen must be")
    failed(client.run([rmctl, "proxy", "setup", word], check=False), "only root")
    failed(client.run([rmctl, "proxy", "remove", "--name", "../x"], check=False), "--name must have")
    write_file(client.path("cut.conf"), f"cluster = '{word[:-9]}'\n")
    failed(client.run([cluster.program("raftmgr-proxy"), "-f", client.path("cut.conf")], check=False), "cut.conf:1", "damaged")


@scenario(quick=True, root=True)
def proxy_follows(trial):
    """A request loses nothing in a switchover. A frozen primary's session ends, and a connection that it accepted moves."""
    refuse_mistakes(trial.cluster)
    with Proxy(trial.cluster).wait_ready() as proxy:
        trial.fault(now_us())
        with Requests(proxy) as requests:
            switch_over(trial)
            requests.go_on()
        hold(f"no request fails: {requests.errors}", not requests.errors)
        with proxy.session() as kept:
            proxy.reload()
            hold("the session outlasts the proxy's restart", kept.server() == trial.primary.host.address)
            wait_says(trial.primary, f"Proxies: {proxy.name} (1 writing, 0 reading)")
            trial.fault(trial.primary.host.freeze())
            hanging, connecting = later(kept.sql, "SELECT 1"), later(proxy.server)
            successor = trial.failover()
            hold("the new connection has waited for the successor", connecting.result(READY_S) == successor.host.address)
            fails(hanging)
        trial.thawed_us = trial.primary.host.thaw()


@scenario(root=True)
def proxy_planned(trial):
    """No request fails in a restart, a rolling restart or a shutdown, and a frozen proxy delays none of them for long."""
    cluster = trial.cluster
    with Proxy(cluster).wait_ready() as proxy, Proxy(cluster, write_listen="127.0.0.1:7500", read_listen="") as other:
        other.wait_ready()
        trial.fault(now_us())
        with Requests(proxy) as requests, Requests(proxy, READ_PORT) as reads:
            trial.primary.rmctl("restart", timeout_s=SWITCHOVER_S)
            requests.go_on()
            trial.primary.rmctl("restart", "--all", timeout_s=2 * SWITCHOVER_S)
            trial.primary = cluster.wait_settled()
            standby = cluster.others(trial.primary)[0]
            standby.stop_daemon(signal.SIGPWR)
            standby.boot()
            cluster.wait_settled()
            other.process.send_signal(signal.SIGSTOP)
            leaving = trial.primary
            leaving.stop_daemon(signal.SIGPWR)
            requests.go_on()
        hold(f"no request fails: {requests.errors + reads.errors}", not requests.errors + reads.errors)
        held = [line for line in leaving.log_tail(300).splitlines() if "proxy.held" in line][-1]
        hold(f"the stop has waited at most its second: {held}", int(held.split(" ms=")[1].split()[0]) < 2000)


@scenario(root=True, http_listen=f"0.0.0.0:{HTTP_PORT}")
def proxy_keeps_sessions(trial):
    """Sessions outlast a lost standby, a lost witness and all daemons. Without daemons, a new proxy knows the last primary."""
    cluster, primary = trial.cluster, trial.primary
    with Proxy(cluster).wait_ready() as proxy, proxy.session() as kept:
        wanted = f'proxy="{proxy.name}",host="{cluster.client.address}",state="writing"}} 1\n'
        wait_for("the metric", lambda: wanted in get(trial, primary, "/metrics")[1], READY_S, 0.2)
        trial.fault(now_us())
        with Requests(proxy) as requests:
            for node in cluster.others(primary):
                node.host.kill()
                requests.go_on()
                node.boot()
                cluster.wait_settled()
            primary.rmctl("pause")
            for node in cluster.nodes:
                node.stop_daemon(signal.SIGKILL)
            proxy.wait_status("no raftmgrd answers")
            proxy.reload()
            requests.go_on()
        hold(f"no request fails: {requests.errors}", not requests.errors)
        hold("the session is open", kept.is_open())
        proxy.restart(signal.SIGKILL)
        hold("the proxy remembers the primary", proxy.server() == primary.host.address)
        trial.heal()
        cluster.wait_primary().rmctl("unpause")


@scenario(root=True, fresh=True)
def proxy_finds_paused_primary(trial):
    """A new proxy finds a primary whose daemon has restarted without a majority, but only while it serves in a pause."""
    cluster, primary = trial.cluster, trial.primary
    word = invitation(cluster)
    primary.rmctl("pause")
    wait_for("the pause on each node", lambda: all(node.status()["paused"] for node in cluster.nodes), READY_S)
    trial.fault(now_us())
    for node in cluster.nodes:
        node.stop_daemon()
    primary.start_daemon()
    with Proxy(cluster, cluster=word).wait_ready() as proxy, proxy.session() as kept:
        trial.heal()
        proxy.wait_reads_at(*trial.standbys)
        hold("its session outlasts the return of the majority", kept.server() == primary.host.address)
        for node in cluster.nodes:
            node.stop_daemon()
        primary.start_daemon()
        proxy.wait_status("the primary is")
        primary.pg_ctl("-m", "fast", "stop")
        proxy.wait_status("has not read its log yet")
        hold("no news are damaged", not proxy.logged("damaged"))
    trial.heal()
    wait_for("the end of the pause", lambda: primary.rmctl("unpause"), READY_S, 0.5)


@scenario(root=True)
def proxy_daemon_returns(trial):
    """While the primary's daemon is away beyond the lease, requests wait. A firewall before that daemon holds none for long."""
    primary = trial.primary
    with Proxy(trial.cluster).wait_ready() as proxy, Requests(proxy) as requests:
        trial.fault(now_us())
        primary.stop_daemon(signal.SIGKILL)
        proxy.wait_log("proxy.link_down")
        slow = later(SlowLogin, proxy.host, ("127.0.0.1", WRITE_PORT))  # it would begin within the lease, and end after it
        trial.fenced(primary)
        stays("the slow login's wait", lambda: not slow.done(), 0.3)
        primary.start_daemon()
        slow.result().close()
        requests.go_on()
        filter_between(primary.host, [trial.cluster.client], f"tcp dport {primary.peer_port} reject with tcp reset")
        trial.silence(5)
        requests.go_on()
        hold(f"no request fails: {requests.errors}", not requests.errors)
    trial.no_failover()


@scenario(root=True)
def proxy_without_primary(trial):
    """Without a majority a new connection waits up to the limit, and the proxy is not ready. A longer wait is served."""
    cluster = trial.cluster
    with Proxy(cluster, wait_limit="1s").wait_ready() as proxy:
        trial.fault(now_us())
        for node in (*cluster.witnesses, trial.primary):
            node.host.kill()
        begun = time.monotonic()
        fails(later(proxy.server))
        hold("it has waited", time.monotonic() - begun >= 0.9)
        proxy.wait_log("proxy.wait_limit")
        wait_for("the end of readiness", lambda: not proxy.is_ready(), READY_S)
        proxy.configure(wait_limit="2min")
        proxy.reload()
        waiting = later(proxy.server)
        stays("the connection's wait", lambda: not waiting.done(), 1)
        proxy.reload()
        trial.heal()
        hold("it gets the primary", waiting.result(2 * FAILOVER_S) == cluster.wait_primary().host.address)


@scenario(root=True, data=3, witnesses=0)
def proxy_reads(trial):
    """Reads are spread, each cancel request finds its session, and a drained or lost standby loses only its own sessions."""
    cluster, (first, second) = trial.cluster, trial.standbys
    with Proxy(cluster).wait_ready() as proxy, contextlib.ExitStack() as stack:
        proxy.wait_reads_at(first, second)
        sessions = [stack.enter_context(proxy.session(READ_PORT)) for _ in range(6)]
        at = {node: [each for each in sessions if each.server() == node.host.address] for node in trial.standbys}
        hold("the standbys share the sessions", abs(len(at[first]) - len(at[second])) <= 2 and all(at.values()))
        sleeps = [later(session.sql, "SELECT pg_sleep(60)") for session in sessions]
        for done, (session, sleep) in enumerate(reversed(list(zip(sessions, sleeps)))):
            wait_sleeping(trial.standbys, len(sessions) - done)
            session.cancel()
            fails(sleep)

        trial.fault(now_us())
        trial.primary.rmctl("member", "set", first.name, "noloadbalance", "yes")
        proxy.wait_reads_at(second)
        hold("the drained standby has no session", not any(session.is_open() for session in at[first]))
        second.stop_daemon(signal.SIGKILL)
        proxy.wait_reads_at(trial.primary)
        stays("the sessions of a standby without its daemon", lambda: all(each.is_open() for each in at[second]), 5, 0.2)
        second.start_daemon()
        proxy.wait_reads_at(second)
        second.host.freeze()
        hanging, connecting = later(at[second][0].sql, "SELECT 1"), later(proxy.server, READ_PORT)
        hold("a new session moves to the primary", connecting.result(READY_S) == trial.primary.host.address)
        fails(hanging)
        second.host.thaw()
        trial.primary.rmctl("member", "set", first.name, "noloadbalance", "no")


@scenario(root=True)
def proxy_passes_bytes(trial):
    """TLS with channel binding, and a large result for a slow reader, pass unchanged, also through restarts of the proxy."""
    cluster, client = trial.cluster, trial.cluster.client
    psql = [os.path.join(cluster.pg, "psql"), "-XAt"]
    copy = "COPY (SELECT md5(n::text) FROM generate_series(1, 1000000) n) TO STDOUT"
    wanted = hashlib.md5("".join(hashlib.md5(str(n).encode()).hexdigest() + "\n" for n in range(1, 1000001)).encode())
    with Proxy(cluster, write_listen=f"127.0.0.1:7432 {client.path('.s.PGSQL.7432')}").wait_ready() as proxy:
        bound = f"host=127.0.0.1 port=7432 user=repmgr password={cluster.password} sslmode=require channel_binding=require"
        with subprocess.Popen(client.wrap([*psql, bound, "-c", copy]), stdout=subprocess.PIPE, cwd="/",
                              env=client.environment()) as reader:
            got = hashlib.md5()
            for _ in range(5):
                got.update(reader.stdout.read(1 << 20))
                time.sleep(0.3)     # the buffers fill meanwhile
                proxy.reload()
            got.update(reader.stdout.read())
        hold("the result is whole", reader.returncode == 0 and got.digest() == wanted.digest())
        local = [*psql, f"host={client.directory} port=7432 user=writer dbname=app", "-c", "SELECT 1"]
        hold("the Unix socket works", client.run(local).stdout == "1\n")
        os.remove(client.path(".s.PGSQL.7432"))     # as the cleaning of /tmp at a boot does
        wait_for("a new socket", lambda: client.run(local, check=False).stdout == "1\n", 5, 0.2)

        with proxy.session() as kept:
            sleep = later(kept.sql, "SELECT pg_sleep(60)")
            wait_sleeping([trial.primary], 1)
            kept.cancel()
            fails(sleep)
            proxy.configure(wait_limit="soon")
            proxy.process.send_signal(signal.SIGHUP)
            proxy.wait_log("proxy.reload_failed")
            hold("a mistake in the file ends no session", kept.is_open())
            proxy.configure(wait_limit=None, max_sessions=1)
            proxy.reload()
            further = later(proxy.server)
            stays("the wait beyond max_sessions", lambda: not further.done(), 1)
        further.result(READY_S)


@scenario(root=True, fresh=True, bare="only its nodes know the name of the first one")
def proxy_on_a_node(trial):
    """A remote client does not come from loopback if the server's name means that on the proxy's host. A local one may."""
    primary = trial.primary
    primary.write_local_conf("listen_addresses = '*'\n")
    hba = os.path.join(primary.data, "pg_hba.conf")
    write_file(hba, "host all postgres,writer 127.0.0.0/8 trust\nhost all repmgr 127.0.0.0/8 scram-sha-256\n" + read_file(hba),
               0o600, trial.cluster.place.owner)
    primary.rmctl("restart", timeout_s=SWITCHOVER_S)
    for host in (*(node.host for node in trial.cluster.nodes), trial.cluster.client):
        host.use_hosts_file(f"{'127.0.1.1' if host is primary.host else primary.host.address} first\n")
    for node in trial.cluster.others(primary):
        node.host.kill()
        node.boot()
        trial.cluster.wait_settled()
    primary.configure(conninfo=primary.conninfo.replace(primary.host.address, "first"))
    primary.stop_daemon()
    primary.start_daemon()
    trial.cluster.wait_control(primary)
    with Proxy(trial.cluster, primary.host, write_listen="0.0.0.0:7432").wait_ready() as proxy:
        proxy.wait_status("at first:")
        with proxy.session(user="postgres") as local:
            hold("a local client is trusted", local.value("SELECT host(inet_client_addr())").startswith("127."))
        target = (primary.host.address, 7432)
        with Through(trial.cluster.client, target) as remote:
            hold("a remote one has the host's address", remote.value("SELECT host(inet_client_addr())") == target[0])
        expect(fails(later(lambda: Through(trial.cluster.client, target, user="postgres"))), "pg_hba.conf")


@scenario(root=True, program=PGBOUNCER, pgbouncer_pause_timeout="3s")
def proxy_pgbouncer(trial):
    """Kept sessions see no error in planned work, and one at most in a failover. No pause outlasts the proxy that made it."""
    cluster = trial.cluster
    users, more = cluster.client.path("users"), cluster.client.path("more.ini")
    write_file(users, '"writer" ""\n')
    write_file(more, "auth_type = trust\n")
    with Proxy(cluster, pgbouncer_listen="127.0.0.1", pgbouncer_users=users, pgbouncer_include=more).wait_ready() as proxy:
        pooler = proxy.start("--pgbouncer")
        wait_for("PgBouncer", lambda: proxy.server(POOLED_PORT), READY_S)
        trial.fault(now_us())
        with Requests(proxy, POOLED_PORT, kept=True) as kept, Requests(proxy, POOLED_PORT) as requests:
            switch_over(trial)
            trial.primary.rmctl("restart", timeout_s=SWITCHOVER_S)
            proxy.reload()
            kept.go_on()
            hold(f"no request fails: {kept.errors + requests.errors}", not kept.errors + requests.errors)

            with proxy.session(POOLED_PORT) as long:
                long.sql("BEGIN")
                pauses = proxy.logged("PAUSE command issued")
                switching = later(switch_over, trial)
                proxy.wait_log("PAUSE command issued", pauses)
                proxy.restart(signal.SIGKILL)
                switching.result(2 * SWITCHOVER_S)
            kept.go_on()

            kept.errors.clear()
            trial.fault(now_us())
            plug_in = lose_host(trial.primary.host)
            trial.failover()
            plug_in()
            kept.go_on()
            requests.go_on()
            hold(f"a kept session gets one error at most: {kept.errors}", len(kept.errors) <= 1)
        hold("PgBouncer has survived", pooler.poll() is None)
