"""The members' own keys work whatever the host's openssl.cnf prefers for other programs."""

from helpers.keys import wait_in_force
from shell import write_file
from trial import scenario

POLICY = """openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = policy
[policy]
SignatureAlgorithms = ECDSA+SHA256:rsa_pss_rsae_sha256
ClientSignatureAlgorithms = ECDSA+SHA256:rsa_pss_rsae_sha256
Protocol = -TLSv1.3
"""


@scenario(durability=(), bare="its hosts have an openssl.cnf of their own")
def without_ed25519(stage, _note):
    """nodes join and prove their keys on hosts whose openssl.cnf lists neither Ed25519 nor TLS 1.3"""
    cluster = stage.new_cluster()
    for node in cluster.nodes:
        write_file(node.host.path("openssl.cnf"), POLICY, 0o644, cluster.place.owner)
        node.host.variables["OPENSSL_CONF"] = node.host.path("openssl.cnf")
    cluster.found()
    wait_in_force(cluster)
