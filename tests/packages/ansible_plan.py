#!/usr/bin/env python3
"""The plan of the Ansible role founds no second cluster, moves no data aside, and updates in order. This needs no Ansible."""
import datetime
import itertools
import json
import runpy
import unittest
from pathlib import Path

FILTERS = Path(__file__).resolve().parents[2] / "packaging/ansible/roles/raftmgr/filter_plugins"
PLAN = runpy.run_path(str(FILTERS / "raftmgr_plan.py"))
TEXT = runpy.run_path(str(FILTERS / "raftmgr_text.py"))
NODES = {"a": {"id": 1}, "b": {"id": 2}, "w": {"id": 3, "witness": True}}
KINDS = {"a": "data", "b": "data", "w": "witness"}


def seen(host, state, down):
    """What look.py says of a host in this state. b is the primary."""
    member = state in ("member", "stopped", "stranger")
    configured = member or state in ("invited", "invited with data")
    rows = [{"node_id": NODES[name]["id"], "node_name": name, "kind": KINDS[name], "role": role, "registered": True,
             "reachable": name not in down, "restart": None} for name, role in zip(NODES, ("standby", "primary", "witness"))]
    status = {"state": "member", "serves": True, "changing": False, "system": "7", "survivable": True, "members": rows,
              "format": 8, "compatibility": "0.6", "releases": ["0.9.0"] * 4}
    server = {"name": "shop", "major": "15", "directory": "/data", "runs": True, "debian_starts": False, "standby": member,
              "content": "fresh" if state in ("empty", "invited") else "data", "system": "7" if member else "8",
              "of_cluster": member or state == "old disk", "sized": False}
    return {"configured": configured, "identity": [NODES[host]["id"], host, KINDS[host]], "joins": configured and not member,
            "source": {"host": host}, "has_block": False, "removed": False, "cloning": False, "stale": False, "durability": {},
            "cluster_id": "f" if state == "stranger" else "c" if member else "", "enabled": configured, "staging": False,
            "active": state == "member", "status": status if state == "member" else {}, "server": {} if host == "w" else server}


def plan(*states, older=False, status=None, **more):
    clusters = {"shop": {"postgresql": 15, "nodes": NODES, **more}}
    hosts = dict(zip(NODES, states))
    down = [host for host, state in hosts.items() if state != "member"]
    look = {"layout": PLAN["request"](clusters, "a", "", False)["layout"],
            "packages": {"raftmgr": {"present": True, "older": older, "unfinished": False, "wanted": "newest"}}}
    nodes = {host: seen(host, state, down) for host, state in hosts.items() if state != "unseen"}
    for node in nodes.values():
        node["status"] |= status or {}
    return PLAN["plan"](clusters, {host: json.dumps({**look, "nodes": {"shop": node}}) for host, node in nodes.items()})


def backup_plan(states, system="7", major="15", generation=0, foreign="", repository=True, archive=(None, "none"),
                second=None, numbers=(1,), **more):
    """The repository host r has a stanza of this system, without a backup. archive: the cluster's stanza and timeout."""
    clusters = {"shop": {"postgresql": 15, "nodes": NODES, "backup": {"host": "r"}, **more}}
    stanza = {"configured": True, "foreign": foreign, "servers": {"a": "/known"}, "numbers": numbers,
              "repositories": {number: {"system": each, "major": major, "backups": 0}
                               for number, each in (("1", system), ("2", second)) if each is not None}}
    looks = {}
    for host, state in {**dict(zip(NODES, states)), "r": "repository" if repository else "unseen"}.items():
        if state == "unseen":
            continue
        asked = PLAN["request"](clusters, host, "", False)
        archiving = {"archives_to": archive[0], "archive_timeout": archive[1], "archives_always": False}
        nodes = {"shop": seen(host, state, []) | archiving} if asked["nodes"] else {}
        if state == "member":
            nodes["shop"]["status"] |= {"generation": generation, "archiving": False, "drilled": False}
        looks[host] = json.dumps({"layout": asked["layout"], "packages": {}, "nodes": nodes, "pgbackrest": {
            "key": f"key of {host}", "host_key": "x", "timers": [], "stanzas": dict.fromkeys(asked["stanzas"], stanza)}})
    return PLAN["plan"](clusters, looks)


def copy_plan(state, facts=None, status=None, backups=1, hosts="abr", **more):
    """The cluster `shop` has the node b, which is in this state, and the new node a. It copies `live` from the host r."""
    clusters = {"live": {"postgresql": 15, "nodes": {"x": {"id": 1}}, "backup": {"host": "r"}},
                "shop": {"postgresql": 15, "nodes": {name: NODES[name] for name in "ba"}, "backup": {"host": "r"},
                         "users": {"app": None}, "restore_from": {"cluster": "live", "to": "latest"}, **more}}
    clusters["shop"] = {key: value for key, value in clusters["shop"].items() if value is not None}
    stanzas = {name: {"configured": True, "foreign": "", "servers": {}, "numbers": [1],
                      "repositories": {"1": {"system": system, "major": "15", "backups": count}}}
               for name, system, count in (("live", "7", backups), ("shop", "", 0))}
    looks = {}
    for host in hosts:
        asked = PLAN["request"](clusters, host, "", False)
        nodes = {"shop": seen(host, state if host == "b" else "empty", []) | {"empty": True}} if asked["nodes"] else {}
        if host == "b" and state == "member":
            node = nodes["shop"] = nodes["shop"] | {"archives_to": None, **(facts or {})}
            node["status"] |= {"members": node["status"]["members"][1:2], "generation": 0, "archiving": False, **(status or {})}
        looks[host] = json.dumps({"layout": asked["layout"], "packages": {}, "nodes": nodes, "pgbackrest": {
            "key": "key", "host_key": "x", "timers": [], "stanzas": {name: stanzas[name] for name in asked["stanzas"]}}})
    return PLAN["plan"](clusters, looks)


def tls_facts(host, kind):
    """old: self-signed. announced: the node has the authority too. signed: by it. keyless: signed, but the authority is lost."""
    certificate = f"<{host}>" if kind != "none" else ""
    signed = kind in ("signed", "unloaded", "keyless")
    return {"certificate": certificate, "anchor": "<ca>" if signed else certificate, "unloaded": kind == "unloaded",
            "authority": "<ca>" if kind in ("announced", "signed", "unloaded") else "",
            "trusted": "<ca>" if signed else {"none": "", "old": "<a><b>", "announced": "<a><b><ca>"}[kind],
            "names": [f"DNS:{host}"] * bool(certificate) + ["DNS:localhost", "IP:127.0.0.1", "IP:::1"] * signed}


def tls_plan(states, kinds=("old", "old"), active=True, foreign=False, proxy_file="", **more):
    """With the key proxy, the host p is in the run unless `proxy_file`, its trusted.crt, is None."""
    clusters = {"shop": {"postgresql": 15, "nodes": NODES, "tls": True, **more}}
    looks, down = {}, [host for host, state in zip(NODES, states) if state != "member"]
    layout = PLAN["request"](clusters, "a", "", False)["layout"]
    for host, state, kind in zip(NODES, states, (*kinds, "none")):
        tls = tls_facts(host, kind) | {"foreign": foreign, "active": active and state == "member",
                                       "login": {"user": "keeper"} if state == "member" else {}}
        if state != "unseen":
            looks[host] = {"layout": layout, "packages": {}, "nodes": {"shop": seen(host, state, down) | {"tls": tls}}}
    if "proxy" in more and proxy_file is not None:
        packages = {name: {"present": bool(proxy_file), "older": False, "unfinished": False, "wanted": wanted}
                    for name, wanted in PLAN["request"](clusters, "p", "", False)["packages"].items()}
        looks["p"] = {"layout": layout, "packages": packages, "nodes": {},
                      "proxies": {"shop": {"configured": bool(proxy_file), "trusted": proxy_file, "runs": bool(proxy_file),
                                           "addresses": [["127.0.0.1", "7432"], ["127.0.0.1", "7433"]]}}}
    return PLAN["plan"](clusters, {host: json.dumps(look) for host, look in looks.items()})


def tls_steps(made):
    return {step: "".join(sorted(made[step])) for step in ("authorize", "share", "certify", "trust", "disown") if made[step]}


def all_plans():
    witness = ("unseen", "empty", "invited", "member", "stopped", "stranger")
    data = (*witness, "data", "old disk", "invited with data")
    return {states: plan(*states) for states in itertools.product(data, data, witness)}


class Plan(unittest.TestCase):
    def test_founds_only_without_any_sign_of_a_cluster(self):
        self.assertEqual({states: list(made["found"]) for states, made in all_plans().items() if made["found"]},
                         {("empty", "empty", "empty"): ["a"], ("data", "empty", "empty"): ["a"],
                          ("empty", "data", "empty"): ["b"]})

    def test_clones_only_over_a_server_without_data_and_never_the_primary(self):
        self.assertEqual({(host, *states[:2]) for states, made in all_plans().items()
                          for host, steps in made["join"].items() if steps[0]["clone"]},
                         {("a", "empty", "member"), ("a", "invited", "member")})

    def test_a_witness_changes_nothing(self):
        for made in all_plans().values():
            self.assertNotIn("w", [*made["manage"], *(steps[0]["contact"] for steps in made["join"].values())])

    def test_members_of_two_clusters(self):
        made = plan("stranger", "member", "empty")
        self.assertIn("different clusters", made["refused"][0])
        self.assertFalse(made["todo"] or made["manage"])

    def test_updates_the_primary_last_and_only_in_a_complete_cluster(self):
        self.assertEqual([turn["host"] for turn in plan("member", "member", "member", older=True)["update"]], ["w", "a", "b"])
        made = plan("unseen", "member", "member", older=True)
        self.assertTrue(made["refused"] and not made["update"])

    def test_updates_no_host_of_a_cluster_that_cannot_roll(self):
        for status, step in (({"releases": ["0.9.0", "0.7.0"]}, "0.9.0 first"), ({"format": None}, "0.9.0 first"),
                             ({"format": 6}, "format_max none"), ({"compatibility": "0.4"}, "compatibility 0.6")):
            made = plan("member", "member", "member", older=True, status=status)
            self.assertFalse(made["update"] or made["install"])
            self.assertIn(step, made["refused"][0])
            self.assertFalse(plan("member", "member", "member", status=status)["refused"])
        made = plan("member", "member", "member", older=True, status={"format": 7, "releases": ["0.8.0", None, "0.10.0"]})
        self.assertEqual((len(made["update"]), made["refused"]), (3, []))

    def test_removes_a_lost_node_but_none_that_is_only_left_out(self):
        made = plan("unseen", "member", "member", nodes={**NODES, "a": {"id": 1, "state": "absent"}})
        self.assertEqual(made["remove"]["b"][0]["name"], "a")
        made = plan("unseen", "member", "member", nodes={"b": NODES["b"], "w": NODES["w"]})
        self.assertTrue(made["notes"] and not made["remove"])

    def test_mistakes_in_the_variables(self):
        for wrong, words in (({"postgresql": 15.20}, "quotes"), ({"paramters": {}}, "unknown"), ({"hba": "host"}, "hba"),
                             ({"nodes": {"a": None}}, "needs id"), ({"nodes": {"a": {"id": 1}, "b": {"id": 1}}}, "same id"),
                             ({"nodes": {"w": NODES["w"]}}, "with data"), ({"node_settings": {"node_id": 4}}, "node_id")):
            with self.assertRaisesRegex(ValueError, words):
                plan(**wrong)

    def test_founds_on_the_preferred_node(self):
        made = plan("empty", "empty", "empty", nodes={**NODES, "a": {"id": 1, "settings": {"priority": 50}}})
        self.assertEqual(list(made["found"]), ["b"])

    def test_each_cluster_that_serves_is_asked_for_its_problems(self):
        self.assertEqual(list(plan("stopped", "member", "member")["report"]), ["b"])
        self.assertEqual(list(plan("unseen", "unseen", "member")["report"]), ["w"])
        rows = [{"node_name": "a", "problems": ["needs a restart", "rewind: {{ x }}"]}]
        status = {"writable": True, "problems": [], "members": rows,
                  "named_problems": [{"name": "restart_pending", "text": "needs a restart"}]}
        result = {"item": {"cluster": "shop"}, "stdout": json.dumps(status)}
        self.assertEqual(PLAN["problems"](result, False), ["shop: a: rewind: (( x }}"])
        self.assertEqual(len(PLAN["problems"](result, True)), 2)

    def test_odd_names_from_a_host_reach_no_command(self):
        for key, value, refused in (("name", "--foreground", True), ("directory", "/data\nrepo1-path=/x", True),
                                    ("name", "shop-2.old", False), ("directory", "/my data/größer", False)):
            node = seen("a", "empty", []) | PLAN["read_node"]("shop", {"postgresql": 15, "nodes": NODES}, "a")
            node["server"][key] = value
            cluster = PLAN["Cluster"]([node], [], imports=False, backup={})
            PLAN["plan_cluster"](cluster, {})
            self.assertEqual((bool(cluster.refused), bool(cluster.steps)), (refused, not refused))

    def test_a_value_stays_one_line(self):
        self.assertEqual(TEXT["manifest"]({"parameters": {"jit": False, "a.b": "'\n\\", "c.d": ["x", 1]}}, {}).splitlines(),
                         ["postgresql.jit = 'off'", r"postgresql.a.b = '\047\012\134'", "postgresql.c.d = 'x, 1'",
                          "end = 'of settings'"])

    def test_errors_have_no_values(self):
        cluster = {"nodes": NODES, "hba": ['host all all all ldap ldapbindpasswd="a$b#c"'], "parameters": {"x": "longsecret"}}
        self.assertEqual(TEXT["hide"]('rule "a$b#c", x = longsec...', cluster), 'rule "***", x = ***...')


class Backups(unittest.TestCase):
    S3 = {"bucket": "b", "endpoint": "e", "region": "r", "secret": "word"}
    ALL = ("member", "member", "member")

    def test_archives_only_to_a_stanza_of_this_system(self):
        for facts, command, refused in (({"system": ""}, "stanza-create", False),
                                        ({"system": "6", "major": "13", "generation": 1}, "stanza-upgrade", False),
                                        ({"system": "6", "major": "13"}, None, True),
                                        ({"system": "6", "generation": 1}, None, True),
                                        ({"foreign": "/etc/pgbackrest.conf"}, None, True)):
            made = backup_plan(self.ALL, **facts)
            self.assertEqual((made["stanza"].get("r", [{}])[0].get("command"), bool(made["refused"])), (command, refused))
            self.assertFalse(made["archive"] or made["schedule"] or made["drill"])
        made = backup_plan(self.ALL)
        self.assertEqual([list(made[step]) for step in ("stanza", "archive", "schedule", "drill")],
                         [[], ["b"], ["r"], ["a", "b"]])
        self.assertFalse(made["manage"]["b"][0]["imports"])

    def test_sets_archive_timeout_only_together_with_archiving(self):
        for archive, sets, keeps in (((None, "none"), True, True), ((None, "other"), False, False),
                                     (("shop", "none"), False, False), (("shop", "role's"), False, True)):
            made = backup_plan(self.ALL, archive=archive)
            self.assertEqual((["archive_timeout", "60s"] in made["archive"].get("b", [{}])[0].get("parameters", []),
                              "postgresql.archive_timeout" in made["manage"]["b"][0]["kept"]), (sets, keeps))

    def test_the_witness_gets_no_access(self):
        made = backup_plan(self.ALL)
        self.assertEqual({host: [peer["host"] for peer in steps[0]["peers"]] for host, steps in made["access"].items()},
                         {"r": ["a", "b"], "a": ["r"], "b": ["r"]})

    def test_the_empty_server_of_a_new_node_is_not_in_the_stanza(self):
        for states, wanted in ((("empty",) * 3, ["a"]), (("empty", "member", "member"), ["b"]), (self.ALL, ["a", "b"])):
            self.assertEqual([server["address"] for server in backup_plan(states)["access"]["r"][0]["servers"]], wanted)

    def test_a_host_that_is_down_stays_in_the_stanza_and_a_removed_one_goes(self):
        step = backup_plan(("unseen", "member", "member"))["access"]["r"][0]
        self.assertEqual([server["path"] for server in step["servers"]], ["/known", "/data"])
        step = backup_plan(self.ALL, nodes={**NODES, "a": {"id": 1, "state": "absent"}})["access"]["r"][0]
        self.assertEqual(([server["address"] for server in step["servers"]], step["revoked"]), (["b"], ["a"]))

    def test_without_the_repository_host_nodes_keep_restore_command_and_none_joins(self):
        made = backup_plan(self.ALL, repository=False)
        self.assertIn("archive-get", made["configure"]["a"][0]["defaults"]["restore_command"])
        self.assertFalse(made["refused"] or made["access"] or made["archive"])
        made = backup_plan(("empty", "member", "member"), repository=False)
        self.assertTrue(made["refused"] and not made["join"])

    def test_only_the_repository_host_gets_its_secrets(self):
        cluster = {"backup": {"host": "r", "options": {"repo1-cipher-pass": "word", "repo2-path": "/word", "delta": True}}}
        made = backup_plan(self.ALL, **cluster)
        self.assertNotIn("word", json.dumps(made))
        texts = {host: TEXT["pgbackrest_lines"](cluster, steps[0]) for host, steps in made["access"].items()}
        self.assertEqual([host for host, text in texts.items() if "word" in text], ["r"])
        self.assertIn("delta=y\n", texts["a"])

    def test_a_second_repository_is_named_as_unused(self):
        for option, notes in (("repo2-type", 1), ("repo1-type", 0)):
            self.assertEqual(len(backup_plan(self.ALL, backup={"host": "r", "options": {option: "s3"}})["notes"]), notes)

    def test_nodes_push_to_a_second_repository_once_it_has_the_stanza(self):
        cluster = {"backup": {"host": "r", "second": {"s3": self.S3, "retention": 9}}}
        for second, numbers, pushes, grows in ((None, [1], False, False), ("7", [1], True, True), ("7", [1, 2], True, False),
                                               ("", [1, 2], True, False)):
            made = backup_plan(self.ALL, second=second, numbers=numbers, **cluster)
            node, host = (TEXT["pgbackrest_lines"](cluster, made["access"][name][0]) for name in "ar")
            self.assertEqual(("repo2-host=r" in node, made["access"]["a"][0]["grows"]), (pushes, grows))
            self.assertEqual(made["access"]["r"][0]["added"], [2] * (2 not in numbers))
            self.assertNotIn("word", node + json.dumps(made))
            self.assertIn("repo2-s3-key-secret=word\nrepo2-retention-full=9\n", host)
            self.assertEqual([step["first"] for step in made["schedule"].get("r", [])], [[1, 2]] if second else [])
            self.assertEqual((bool(made["stanza"]), made["notes"]), (not second, []))
        self.assertEqual(TEXT["hide"]("a word", {"nodes": {}, **cluster}), "a ***")

    def test_without_a_host_each_node_has_the_timers_and_the_primary_begins(self):
        made = backup_plan(self.ALL, repository=False, backup={"s3": self.S3})
        self.assertEqual({host: steps[0]["first"] for host, steps in made["schedule"].items()}, {"a": [], "b": [1]})
        self.assertEqual(list(made["access"]), ["a", "b"])
        self.assertFalse(backup_plan(("member", "unseen", "member"), repository=False, backup={"s3": self.S3})["schedule"])

    def test_mistakes_in_the_variables(self):
        for wrong, words in (({"backup": {}}, "needs host"), ({"backup": {"s3": {"bucket": "b"}}}, "endpoint"),
                             ({"backup": {"s3": self.S3, "host": "r"}}, "without"),
                             ({"backup": {"s3": self.S3, "second": {"path": "/x"}}}, "on the repository host"),
                             ({"backup": {"s3": self.S3, "second": {"s3": self.S3}}}, "same place"),
                             ({"backup": {"host": "r", "second": {"path": "/var/lib/pgbackrest/"}}}, "same place"),
                             ({"backup": {"host": "r", "second": {}}}, "either s3"),
                             ({"backup": {"host": "a"}}, "choose another"),
                             ({"backup": {"host": "r", "path": "here"}}, "absolute"),
                             ({"backup": {"host": "r", "options": {"pg1-path": "/"}}}, "set by the role"),
                             ({"parameters": {"archive_command": "true"}}, "remove archive_mode")):
            with self.assertRaisesRegex(ValueError, words):
                backup_plan(self.ALL, **wrong)


class Copies(unittest.TestCase):
    LATER = ("join", "manage", "stanza", "archive", "schedule", "provide", "configure")

    def test_a_new_copy_is_filled_before_all_else(self):
        made = copy_plan("empty")
        self.assertEqual((list(made["found"]), made["stage"]), (["b"], {}))
        self.assertIn("shop: restore the backup of live", made["todo"])
        made = copy_plan("member")
        self.assertEqual((list(made["stage"]), [step for step in self.LATER if made[step]]), (["b"], []))
        step = made["stage"]["b"][0]
        self.assertIn("--stanza=live", step["defaults"]["restore_command"])
        self.assertNotIn("live", json.dumps(step["afterwards"]))
        made = copy_plan("member", {"empty": False}, {"generation": 1})
        self.assertEqual((made["stage"], list(made["join"]), made["stanza"]["r"][0]["stanza"]), ({}, ["a"], "shop"))

    def test_data_is_never_replaced(self):
        self.assertIn("has data", "".join(copy_plan("data")["refused"]))
        made = copy_plan("member", {"staging": True, "empty": False})
        self.assertTrue("has got data" in "".join(made["refused"]) and not made["stage"])
        two = seen("b", "member", [])["status"]["members"][:2]
        for facts, status in (({"empty": False}, {}), ({}, {"archiving": True}), ({}, {"members": two}), ({}, {"generation": 1})):
            made = copy_plan("member", facts, status)
            self.assertFalse(made["stage"])
            self.assertEqual("no effect" in "".join(made["notes"]), "generation" not in status)

    def test_a_run_that_has_ended_half_way_is_finished_first(self):
        for empty, status in ((True, {"changing": True}), (False, {"generation": 1})):
            made = copy_plan("member", {"staging": True, "empty": empty}, status)
            self.assertEqual((list(made["stage"]), [step for step in self.LATER if made[step]]), (["b"], []))
        made = copy_plan("member", {"staging": True}, restore_from=None)
        self.assertTrue("put restore_from back" in "".join(made["refused"]) and not made["manage"])

    def test_without_a_backup_the_copy_waits(self):
        for more, words in (({"backups": 0}, "shows no backup"), ({"hosts": "ab", "backup": None}, "repository host r")):
            made = copy_plan("member", **more)
            self.assertIn(words, "".join(made["refused"]))
            self.assertEqual([step for step in ("stage", *self.LATER) if made[step]], [])

    def test_mistakes_in_the_variables(self):
        for wrong, words in (({"restore_from": {"cluster": "live"}}, "needs cluster and to"),
                             ({"restore_from": {"cluster": "shop", "to": "latest"}}, "another cluster"),
                             ({"restore_from": {"cluster": "live", "to": datetime.datetime(2026, 1, 31)}}, "quotes"),
                             ({"postgresql": 17}, "major version"), ({"nodes": {"x": {"id": 1}}, "port": 5433}, "other hosts"),
                             ({"nodes": {"r": {"id": 1}}, "backup": None}, "other hosts"),
                             ({"node_settings": {"restore_command": "x"}}, "take the place")):
            with self.assertRaisesRegex(ValueError, words):
                copy_plan("empty", **wrong)


class Tls(unittest.TestCase):
    ALL = ("member", "member", "member")

    def test_a_cluster_without_the_key_gets_nothing(self):
        for made in all_plans().values():
            self.assertFalse(made["certify"] or made["trust"] or made["encrypt"])
            self.assertFalse(any(steps[0]["defaults"] for steps in made["configure"].values()))

    def test_a_founder_verifies_only_after_its_server_has_the_certificate(self):
        made = tls_plan(("empty",) * 3, ("none", "none"))
        self.assertEqual((tls_steps(made), made["found"]["a"][0]["defaults"], made["encrypt"]), ({"authorize": "a"}, {}, {}))
        made = tls_plan(self.ALL, active=False)
        self.assertEqual(list(made["encrypt"]), ["b"])
        self.assertEqual([host for host, steps in made["configure"].items() if steps[0]["defaults"]], ["a", "b"])

    def test_a_new_node_logs_in_like_the_others(self):
        made = tls_plan(("empty", "member", "member"))
        self.assertIn("locked out", made["notes"][0])
        self.assertRegex(made["join"]["a"][0]["defaults"]["conninfo"], "^host=a .*user=keeper .*sslmode=verify-full")
        self.assertIn("sslmode=verify-full", made["join"]["a"][0]["clone"][-1])

    def test_a_node_that_is_down_stays_trusted_and_blocks_only_new_certificates(self):
        made = tls_plan(("unseen", "member", "member"))
        self.assertFalse(made["refused"] or made["trust"])
        self.assertIn("verify-full", made["configure"]["b"][0]["defaults"]["conninfo"])
        for facts in ({"active": False}, {"kinds": ("old", "none")}):
            made = tls_plan(("unseen", "member", "member"), **facts)
            self.assertTrue(made["refused"] and not made["encrypt"] and not made["configure"])

    def test_settings_of_the_operator_are_not_replaced(self):
        self.assertIn("would drop", tls_plan(self.ALL, foreign=True)["refused"][0])
        for wrong in ({"parameters": {"ssl_cert_file": "x"}}, {"node_settings": {"conninfo": "x"}}):
            with self.assertRaisesRegex(ValueError, "tls "):
                plan(tls=True, **wrong)

    def test_only_the_second_step_replaces_a_self_signed_certificate(self):
        for kinds, more, steps in ((("old", "old"), {}, {}),
                                   (("old", "old"), {"proxy": {"hosts": ["p"]}}, {"trust": "p"}),
                                   (("none", "old"), {}, {"certify": "a"}),
                                   (("old", "old"), {"authority": "announce"}, {"authorize": "a"}),
                                   (("announced", "old"), {"authority": "announce"}, {"share": "b", "trust": "b"}),
                                   (("announced", "announced"), {"authority": "announce"}, {}),
                                   (("announced", "announced"), {}, {}),
                                   (("announced", "announced"), {"authority": "sign"}, {"certify": "ab"}),
                                   (("unloaded", "signed"), {}, {"certify": "a"}),
                                   (("signed", "signed"), {"authority": "sign"}, {}),
                                   (("keyless", "keyless"), {}, {}),
                                   (("keyless", "keyless"), {"authority": "announce"}, {"authorize": "a"})):
            made = tls_plan(self.ALL, kinds, **more)
            self.assertEqual((tls_steps(made), made["refused"]), (steps, []), (kinds, more))

    def test_the_authority_signs_only_after_all_hosts_trust_it(self):
        proxy = {"proxy": {"hosts": ["p"]}}
        for kinds, more, refused in ((("old", "old"), {}, True), (("announced", "old"), {}, True),
                                     (("announced",) * 2, {**proxy, "proxy_file": "<a><b>"}, True),
                                     (("announced",) * 2, {**proxy, "proxy_file": None}, True),
                                     (("announced",) * 2, {**proxy, "proxy_file": "<a><b><ca>"}, False)):
            made = tls_plan(self.ALL, kinds, authority="sign", **more)
            self.assertEqual((bool(made["refused"]), bool(tls_steps(made))), (refused, not refused))

    def test_only_nodes_with_data_keep_the_authority(self):
        made = tls_plan(("empty", "member", "member"), ("none", "signed"), proxy={"hosts": ["p"]}, proxy_file="<ca>")
        self.assertEqual((tls_steps(made), made["share"]["a"][0]["holder"], made["notes"]),
                         ({"share": "a", "certify": "ab"}, "b", []))
        self.assertEqual(made["certify"]["a"][0]["names"], "DNS:a,DNS:localhost,IP:127.0.0.1,IP:::1,DNS:p")
        leaves = {**NODES, "a": {"id": 1, "state": "absent"}}
        self.assertEqual(tls_steps(tls_plan(self.ALL, ("signed", "signed"), nodes=leaves)), {"disown": "a"})
        self.assertEqual(tls_steps(tls_plan(self.ALL, ("signed", "keyless"), nodes=leaves)), {"share": "b"})


class Applications(unittest.TestCase):
    ALL = ("member", "member", "member")

    def test_the_host_of_a_proxy_gets_no_server(self):
        made = tls_plan(("empty",) * 3, ("none", "none"), proxy={"hosts": ["p"], "pgbouncer": ["app"]})
        self.assertEqual([each["name"] for each in made["install"]["p"]["apt"]], [["raftmgr"], ["pgbouncer"]])
        self.assertFalse(made["install"]["p"]["postgresql"] or made["proxy"])

    def test_the_address_has_a_mode_that_the_certificates_pass(self):
        for kind, mode in (("old", "verify-ca"), ("signed", "verify-full")):
            made = tls_plan(self.ALL, (kind, kind), proxy={"hosts": ["p"]}, proxy_file="<ca>")
            self.assertIn(f"host=127.0.0.1 port=7432 sslmode={mode} ", made["addresses"][0])

    def test_check_mode_names_a_proxy_that_would_change(self):
        for more, changes in (({}, False), ({"port": "7432"}, False), ({"listen": "*"}, True), ({"pgbouncer": ["app"]}, True)):
            made = tls_plan(self.ALL, proxy={"hosts": ["p"], **more}, proxy_file="<a><b>")
            self.assertEqual(made["todo"], ["shop: set up the proxy on p"] * changes)

    def test_a_proxy_is_removed_only_on_request_and_without_the_cluster(self):
        self.assertFalse(tls_plan(self.ALL, proxy={"hosts": ["p"]}, proxy_file="<ca>")["unproxy"])
        self.assertEqual(list(tls_plan(("unseen",) * 3, proxy={"absent": ["p"]}, proxy_file="<ca>")["unproxy"]), ["p"])

    def test_only_the_primary_creates_users(self):
        self.assertEqual(list(plan(*self.ALL, users={"app": {"password": "word"}})["provide"]), ["b"])
        self.assertFalse(plan("member", "unseen", "member", users={"app": None})["provide"])
        self.assertNotIn("word", json.dumps(plan(*self.ALL, users={"app": {"password": "word"}})))

    def test_a_new_server_is_sized_like_the_others_or_on_request(self):
        node = PLAN["read_node"]("shop", {"postgresql": 15, "nodes": NODES}, "a") | seen("a", "empty", []) | {"memory_mb": 4096}
        node["server"] |= {"name": None, "content": "none"}
        for others, asked, sized in (([], None, True), ([], False, False), ([False], None, False), ([False], True, True),
                                     ([True], None, True)):
            members = [{"cluster_id": "c", "server": {"sized": each}} for each in others]
            cluster = PLAN["Cluster"](members, [], False, {}, sizes=asked)
            self.assertEqual("--pgoption=shared_buffers=1024MB" in PLAN["setup"](cluster, node)["create"], sized)

    def test_mistakes_in_the_variables(self):
        for wrong, words in (({"proxy": {}}, "needs hosts"), ({"proxy": {"hosts": "p"}}, "wrong type"),
                             ({"proxy": {"hosts": ["p"], "absent": ["p"]}}, "twice"), ({"proxy": {"hosts": [1]}}, "names"),
                             ({"proxy": {"hosts": ["p"], "read_port": 7432}}, "same port"),
                             ({"proxy": {"hosts": ["a"], "port": 5432}}, "same port"),
                             ({"proxy": {"hosts": ["p"], "port": 80}}, "between"), ({"authority": "sign"}, "needs tls"),
                             ({"users": {"app": {"password": 1}}}, "wrong type"), ({"users": {"app": {"password": ""}}}, "empty"),
                             ({"users": {"repmgr": None}}, "role password"), ({"databases": {"x" * 64: None}}, "63 bytes")):
            with self.assertRaisesRegex(ValueError, words):
                plan(**wrong)
        self.assertFalse(plan(*self.ALL, proxy={"hosts": ["p"], "port": 5432})["refused"])


if __name__ == "__main__":
    unittest.main()
