#!/bin/sh
# hardening.sh COMPILER... - prints the options that protect raftmgr's programs and libraft, as far as the compiler has them.
set -eu

accepts() {
    echo '#include <stdio.h>' | "$@" -O2 -Werror -x c -fsyntax-only - 2>/dev/null
}

options="-fstack-protector-strong -fstack-clash-protection -U_FORTIFY_SOURCE"
if accepts "$@" -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3; then
    options="$options -D_FORTIFY_SOURCE=3"
else
    options="$options -D_FORTIFY_SOURCE=2"
fi
case $("$@" -dumpmachine 2>/dev/null) in
x86_64-*) options="$options -fcf-protection" ;;
aarch64-*) options="$options -mbranch-protection=standard" ;;
esac
echo "$options"
