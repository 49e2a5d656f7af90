#!/bin/sh
# compile-commands.sh SERVER_HEADERS UNIT_DIR FLAG... - prints a compilation database for all C files of the tree.
#
# Headers get entries too, because clangd would otherwise borrow the flags of a file with a similar name in another folder.
# SERVER_HEADERS is the directory with postgres.h, or empty. UNIT_DIR has the list of the unit suites.
set -eu

server=$1
unit=$2
shift 2

# Prints each argument as a string of JSON, followed by a comma.
strings() {
    printf '%s\n' "$@" | sed 's/[\\"]/\\&/g; s/.*/"&", /' | tr -d '\n'
}

directory=$(strings "$PWD")
flags=$(strings cc "$@")
server_flags=${server:+$(strings -isystem "$server" -Wno-unused-parameter)}
unit_flags=$(strings "-I$unit")
separator='['
for file in $(find src -name '*.[ch]' | sort) tests/*/*.[ch]; do
    more=
    case $file in tests/*) more="\"-Itests\", \"-I${file%/*}\", " ;; esac
    case $file in
    src/fence/* | tests/module/*) more=$more$server_flags ;;
    tests/unit/main.c) more=$more$unit_flags ;;
    esac
    case $file in *.h) more="$more\"-xc-header\", \"-Wno-unused-function\", " ;; esac
    printf '%s\n{"directory": %s"file": "%s", "arguments": [%s%s"-c", "%s"]}' "$separator" "$directory" "$file" "$flags" "$more" "$file"
    separator=,
done
printf '\n]\n'
