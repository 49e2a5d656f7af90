"""A certificate authority for the servers of one cluster. Keys on an elliptic curve take milliseconds to make."""

import os

from shell import run

REQUEST = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"]


class Authority:
    """Clients trust the file `certificate`."""

    def __init__(self, place):
        self.certificate = os.path.join(place.directory, "authority.crt")
        self.key = os.path.join(place.directory, "authority.key")
        run([*REQUEST, "-subj", "/CN=live tests", "-keyout", self.key, "-out", self.certificate])
        os.chmod(self.certificate, 0o644)

    def issue(self, address):
        """(key, certificate) as text, valid for this address alone."""
        both = run([*REQUEST, "-subj", f"/CN={address}", "-addext", "basicConstraints=CA:FALSE", "-CA", self.certificate,
                    "-CAkey", self.key, "-keyout", "-"]).stdout
        begin = both.index("-----BEGIN CERTIFICATE")
        return both[:begin], both[begin:]
