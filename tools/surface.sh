#!/bin/sh
# surface.sh RELEASE [TREE] - writes tests/golden/surface/RELEASE.txt, the public surface of the programs that are built
# in the source tree TREE (this one). Run it when you make a release, and commit the list.
set -eu

here=$(cd "$(dirname "$0")/.." && pwd)
SURFACE_RELEASE=${1:?usage: tools/surface.sh RELEASE [TREE]}
SURFACE_TREE=$(cd "${2:-$here}" && pwd)
export SURFACE_RELEASE SURFACE_TREE
BUILD=$SURFACE_TREE/build exec "$here/tests/live/run" surface-list
