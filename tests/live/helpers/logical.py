"""Helpers for scenarios that use logical replication."""

from cluster import Cluster, server_major

DYNAMIC_LEVEL_MAJOR = 19    # the first logical slot switches logical decoding on


class LogicalCluster(Cluster):
    """Its servers permit logical decoding."""

    def permit(self, node):
        node.write_local_conf("" if server_major() >= DYNAMIC_LEVEL_MAJOR else "wal_level = logical\n")

    def start_plain(self, node):
        self.permit(node)
        super().start_plain(node)

    def clone(self, node, source, *options, check=True):
        done = super().clone(node, source, *options, check=check)
        self.permit(node)
        return done
