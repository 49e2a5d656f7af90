#!/bin/sh
# standard.sh COMPILER... - prints the options that select the language: C23 with the GNU extensions.
set -eu

accepts() {
    "$@" -Werror -x c -fsyntax-only /dev/null 2>/dev/null
}

# Before version 14, GCC knows this standard only by the name of its draft. Distributions build the packages with such versions.
options=-std=gnu2x
if accepts "$@" -std=gnu23; then
    options=-std=gnu23
fi
# Makes an initializer clear all bytes of its object. Since version 15, GCC otherwise clears only one member of a union, and
# the others, for example in a command of the log, would start with whatever was on the stack.
if accepts "$@" -fzero-init-padding-bits=all; then
    options="$options -fzero-init-padding-bits=all"
fi
echo "$options"
