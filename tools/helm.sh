#!/bin/sh
# helm.sh - installs Helm into build/helm, where `make chart` finds it. Debian does not package it, so it comes from conda-forge.
#
# It does nothing if Helm is there already, or if micromamba is not.
set -eu

PREFIX=$(cd "$(dirname "$0")/.." && pwd)/build/helm
if ! command -v helm >/dev/null && [ ! -x "$PREFIX/bin/helm" ] && command -v micromamba >/dev/null; then
    timeout 120 micromamba create --yes --quiet --no-rc --override-channels --channel conda-forge --prefix "$PREFIX" kubernetes-helm
fi
