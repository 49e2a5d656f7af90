"""The seeded search with two clusters, and the controls of its judges (docs/internals/soak.md)."""

import os

import named_problems
import two_judges
from acks import Writer
from checks import hold
from regions import FOLLOW_S, OWN, raftmgr_source, standby_cluster
from shell import Failure, now_us
from trial import scenario
from two_clusters import Pair, SearchedCluster, draw


@scenario(long=True, root=True, **OWN)
def source_search(stage, _note):
    """Plays the seeds of SOURCE_SEEDS, such as "1-10,17". The directory of each one that fails is kept."""
    failed = []
    for part in os.environ.get("SOURCE_SEEDS", "1-3").split(","):
        for seed in range(int(part.split("-")[0]), int(part.split("-")[-1]) + 1):
            begun_us, played, result = now_us(), [], "ok"
            try:
                pair = Pair(stage)
                for drawn in draw(seed):
                    played.append(drawn)
                    pair.play(*drawn)
                stage.place.cluster = pair.main    # the checks after a scenario need the side that has the primary
            except Failure as failure:
                failed.append(seed)
                result = f"FAILED: {failure} (kept in {stage.close(failed=True)})"
            print(f"seed {seed}, {(now_us() - begun_us) // 1000000} s, {played}: {result}", flush=True)
    hold(f"no seed fails: {failed}", not failed)


def objects(name, judge, *arguments):
    """This judge must fail."""
    try:
        judge(*arguments)
    except Failure as failure:
        hold(f"the failure is that of the judge: {failure}", str(failure).startswith(f"{name}: "))
    else:
        raise Failure(f"the judge of {name} has not noticed the damage")


@scenario(root=True, **OWN)
def source_search_control(stage, _note):
    """Each judge of the search fails after the damage that it looks for."""
    main = raftmgr_source(stage, 1, 0, SearchedCluster)
    copy = standby_cluster(main, 1, 0)
    primary, node = main.nodes[0], copy.nodes[0]
    two_judges.truth(node, primary)
    two_judges.no_harm(main, copy)
    two_judges.no_new_copy(main, copy)
    node.sql("SELECT pg_wal_replay_pause()")    # the node still streams, and its feedback stands still
    objects("truth", two_judges.truth, node, primary, 2)
    objects("harm", two_judges.no_harm, main, copy, 2)
    node.sql("SELECT pg_wal_replay_resume()")
    node.pg_ctl("-W", "promote")
    named_problems.wait(node, "follower_unusable", command=True)
    objects("copy", two_judges.no_new_copy, main, copy)
    objects("promotion", two_judges.promotion, node)
    writer = Writer(main, 1, main.data_nodes, pause_ms=100, limit_ms=2000)
    first = writer.wait_acks(3, 0, FOLLOW_S)
    writer.stop()
    two_judges.no_loss(primary, writer)
    primary.sql(f"DELETE FROM live_rows WHERE id = {first.id}", "app")
    objects("loss", two_judges.no_loss, primary, writer)
