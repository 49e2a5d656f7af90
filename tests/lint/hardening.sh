#!/bin/sh
# hardening.sh BUILD LIBRAFT - the programs and libraft have the compiler's protections, and libraft has its assertions.
set -eu

build=$1
libraft=$2
status=0

# has FILE WHAT PATTERN OPTION...: readelf shows the pattern.
has() {
    file=$1 what=$2 pattern=$3
    shift 3
    if ! LC_ALL=C readelf --wide "$@" "$file" | grep -Eq "$pattern"; then
        echo "$file lacks $what"
        status=1
    fi
}

# A program is marked for it only if the C library is, so this looks at objects.
has_branch_protection() {
    case $(uname -m) in
    x86_64) has "$1" "protection of branches" 'IBT, SHSTK' --notes ;;
    aarch64) has "$1" "protection of branches" 'BTI, PAC' --notes ;;
    esac
}

for name in raftmgrd rmctl raftmgr-guard raftmgr-address raftmgr-worker raftmgr-proxy raftmgr-container; do
    program=$build/bin/$name
    has "$program" "position independence" 'Type: +DYN' --file-header
    has "$program" "read-only relocations" 'GNU_RELRO' --segments
    has "$program" "binding at its start" 'FLAGS_1.* NOW' --dynamic
    has "$program" "a stack that cannot be executed" 'GNU_STACK.* RW +0x' --segments
    has "$program" "a build ID" 'Build ID: [0-9a-f]+' --notes
    has "$program" "stack canaries" '__stack_chk_fail' --symbols
    has "$program" "_FORTIFY_SOURCE" '__v?snprintf_chk' --symbols
done
has_branch_protection "$build/obj/net/conn.o"
has "$libraft" "its assertions" '__assert_fail' --symbols
if [ ! -e "$(dirname "$libraft")/../options" ]; then
    echo "hardening: skipped, libraft is of an earlier build: remove build/deps/libraft, and run make deps"
else
    has "$libraft" "stack canaries" '__stack_chk_fail' --symbols
    has "$libraft" "_FORTIFY_SOURCE" '__v?sn?printf_chk' --symbols
    has_branch_protection "$libraft"
fi
exit "$status"
