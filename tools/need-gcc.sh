#!/bin/sh
# need-gcc.sh COMPILER... - fails unless the compiler is GCC 16 or later.
#
# The checks make each warning an error, so a change that passes them with an older compiler could still fail in CI.
WANTED=16

version=$(printf '#ifndef __clang__\n__GNUC__\n#endif\n' | "$@" -E -P -x c - 2>/dev/null | tr -cd 0-9)
[ "${version:-0}" -lt $WANTED ] || exit 0
exec >&2
echo "The checks need GCC $WANTED or later, but \"$*\" is ${version:+GCC }${version:-not GCC}."
echo "Name that compiler, as in 'make check CC=gcc-$WANTED', or add ANY_CC=yes to check with this one."
exit 1
