"""The public surface of a release: all that programs of users may rely on."""
