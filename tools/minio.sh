#!/bin/sh
# minio.sh - installs the S3 server MinIO into build/minio, for tests/packages/ansible. Debian does not package it, so it comes
# from conda-forge.
set -eu

PREFIX=$(cd "$(dirname "$0")/.." && pwd)/build/minio
[ ! -x "$PREFIX/bin/minio" ] || exit 0
command -v micromamba >/dev/null || { echo "minio: install micromamba, or put the program into $PREFIX/bin" >&2; exit 1; }
micromamba create --yes --quiet --no-rc --override-channels --channel conda-forge --prefix "$PREFIX" minio-server
