#!/bin/sh
# check-wraps.sh OBJDUMP PROGRAM OBJECT - fails if the linked raftmgrd can reach a file function without its wrapper.
#
# OBJECT is disk_wraps.o. Compilers and linkers can bypass --wrap without a warning, and a slow disk would then stop the
# renewals of the lease (docs/decisions/0026-a-thread-for-the-lease.md). So this looks at the machine code of the result.
set -eu
export LC_ALL=C

objdump=$1
program=$2
object=$3
rows=$(dirname "$0")/../src/daemon/disk_wraps.def

fail() {
    echo "check-wraps: $1" >&2
    echo "check-wraps: with this build, a slow disk could cost the primary its lease. Build with other flags, or another linker" >&2
    exit 1
}

command -v "$objdump" >/dev/null || {
    echo "check-wraps: $objdump is missing: install binutils, or name another one with OBJDUMP=PROGRAM" >&2
    exit 1
}

# Only wrappers may call a wrapped function, and only read() may call the C library's __read(). The name of a function in a
# shared library has an "@", which tells it from a static function with the same name. The parts of a function have
# suffixes such as ".cold". An entry of the PLT only passes a call on.
find_bypasses() {
    "$objdump" -d --no-show-raw-insn "$program" | grep -F '<' | awk '
        FILENAME == ARGV[1] {
            if (split($0, part, /[()]/) == 3 && part[1] ~ /^WRAP/)
                wrapped[part[2]] = 1
            next
        }
        {
            symbol = name = substr($NF, 2)
            sub(/[@.+>].*/, "", name)
        }
        /:$/ { caller = symbol ~ /@plt/ ? "" : name; next }
        caller == "" || caller ~ /^__wrap_/ { next }
        name == "__wrap_read" { reads = 1 }
        !(name in wrapped || name == "__read" && caller != "read") || symbol !~ /^read>$|@[^+]*$/ { next }
        /[ \t](callq?|j[a-z]+|bl?)[ \t]/ && !told[caller, name]++ { print caller "() calls " name "() without its wrapper" }
        END { if (!reads) print "nothing calls the wrapper of read()" }' "$rows" -
}

# A program that was linked with -s has no names, so only the other two checks apply to it.
if "$objdump" -t "$program" 2>/dev/null | grep -q ' main$'; then
    bypasses=$(find_bypasses)
    [ -z "$bypasses" ] || fail "$bypasses"
fi

if ! "$objdump" -t "$object" 2>/dev/null | grep -q '\.text.* __wrap_read$' || "$objdump" -h "$object" | grep -qE '\.(gnu|llvm)\.lto'; then
    fail "$object takes part in link-time optimization"
fi

# A shared libuv finds these only if the program exports them.
if "$objdump" -p "$program" | grep -q 'NEEDED.*libuv'; then
    for name in read inotify_add_watch; do
        "$objdump" -T "$program" | grep -q "\.text.* $name\$" || fail "the program does not export $name() to libuv"
    done
fi
