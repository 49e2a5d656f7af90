"""The planted bugs, each of which must make a proof fail. The runner plants them in a copy of the source file.

The first five are the simulator's bugs of the same names (tests/sim/plant.h), written as changes of the source.
"""

import collections

# `old` must occur exactly once in the source. `claim` is a part of the text of the claim or check that must fail.
Plant = collections.namedtuple("Plant", "name source old new proof claim")

LEASE, RULE = "src/core/lease/lease.c", "src/guard/rule.c"

PLANTS = (
    Plant("lease-too-long", LEASE, "round->sent_us + round->length_us -", "round->sent_us + 2 * round->length_us -",
          "holder_takes", "counts from the first sending"),
    Plant("voter-forgets", LEASE, "return end_us > forgotten_us ? end_us : forgotten_us;", "return 0;",
          "voter_reports", "whole length"),
    Plant("long-lease-forgotten", LEASE, "granted_at_us + (int64_t)cluster->lease_max_ms",
          "granted_at_us + (int64_t)cluster->policy.lease_ttl_ms", "voter_reports", "whole length"),
    Plant("stale-start", LEASE, "!hello || ", "", "voter_answers", "before its HELLO"),
    Plant("no-guard", RULE, "    rule->stopping = true;\n", "    return RULE_WAIT;\n", "guard_acts", "from the deadline on"),

    Plant("no-drift", LEASE, " - round->length_us / LEASE_DRIFT", "", "holder_takes", "counts from the first sending"),
    Plant("small-drift", "src/core/lease/lease.h", "LEASE_DRIFT 100 ", "LEASE_DRIFT 102 ", "lease_ends_first", "has ended"),
    Plant("late-grant-counts-anew", LEASE, "end_us = round->sent_us +", "end_us = holder->sent_us +",
          "holder_takes", "counts from the first sending"),
    Plant("repetition-counts-anew", LEASE, "holder->repeated_us = now_us;", "holder->repeated_us = holder->sent_us = now_us;",
          "holder_renews", "invariant"),
    Plant("minority-is-enough", LEASE, "grants >= cluster_majority", "grants + 1 >= cluster_majority",
          "holder_takes", "a majority"),
    Plant("grant-counts-twice", LEASE, "if (grants[i] == node_id)", "if (false)", "holder_takes", "a majority"),
    Plant("learner-counts", LEASE, "member && member->voter", "member != NULL", "holder_takes", "a majority"),
    Plant("old-voters-count", LEASE, "return round->config_version == cluster->config_version && ", "return ",
          "holder_takes", "a majority"),
    Plant("earlier-start-counts", LEASE, " || reply->start_no != start_no", "", "holder_takes", "only a grant"),
    Plant("grants-stay", LEASE, "    holder->grant_count = 0;\n", "", "holder_renews", "invariant"),
    Plant("long-renewal-stays", LEASE, "lease_length_us(holder, cluster) < holder->length_us", "false",
          "holder_renews", "invariant"),
    Plant("lease-outlives-token", LEASE, "        lease_drop(holder);\n", "", "holder_renews", "a new token has no lease"),
    Plant("loser-has-lease", LEASE, "holder->candidate != 0 &&", "false &&", "holder_answers", "only the elected node"),
    Plant("deadline-at-end", LEASE, "holder->end_us - holder->held_kill_time_us", "holder->end_us",
          "holder_answers", "guard_kill_time before the end"),

    Plant("restart-forgets", LEASE, "{ .start_us = now_us }", "{ 0 }", "voter_starts", "invariant"),
    Plant("fenced-token-granted", LEASE, " && token_is(cluster->token, ask->token);", ";", "voter_answers", "current token"),
    Plant("short-grant-shortens", LEASE, "voter.advance_until_us > voter.granted_until_us", "true",
          "voter_answers", "invariant"),
    Plant("advance-never-counts", LEASE, " && token_is(cluster->token, voter.advance_token)", "",
          "voter_reports", "whole length"),
    Plant("any-length", LEASE, " || ask->length_us > (int64_t)cluster->lease_max_ms * 1000", "",
          "voter_answers", "now_us + ask->length_us"),

    Plant("kill-at-end", RULE, "rule->kill_time_us / 2", "rule->kill_time_us", "guard_acts", "repeats SIGKILL"),
    Plant("guard-oversleeps", RULE, "< rule->deadline_us ? now_us + RULE_WATCH_US : rule->deadline_us", "",
          "guard_acts", "wakes by its deadline"),
    Plant("kill-overslept", RULE, "at_us < hard_from(rule) ? at_us : hard_from(rule)", "at_us",
          "guard_acts", "in time for SIGKILL"),
    Plant("standby-disarms", RULE, "rule->standby_wanted = rule->deadline_us != RULE_NEVER;", "end_deadline(rule);",
          "guard_takes", "only a pause"),
    Plant("signal-disarms", RULE, "    if (rule->standby_wanted)\n", "", "guard_acts", "invariant"),
    Plant("successor-unarmed", RULE, ".deadline_us = deadline_us,", ".deadline_us = RULE_NEVER,", "guard_starts", "same lease"),
)
