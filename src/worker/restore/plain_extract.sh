#!/bin/sh
# plain_extract.sh DECOMPRESSOR FILE BYTES DIRECTORY FAILED TOO_LARGE - unpacks at most so many bytes of a tar file.
#
# The last two are files. It writes to the first if the decompressor fails, and to the second if there are more bytes.
{ "$1" -dc <"$2" || echo >"$5"; } | { head -c "$3" && head -c 1 >"$6"; } |
    { tar -xf - -C "$4" && cat >/dev/null; } && test ! -s "$5"
