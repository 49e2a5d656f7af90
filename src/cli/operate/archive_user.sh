#!/bin/sh
# archive_user.sh SCRIPT DIRECTORY ARGUMENT... - runs a script of "rmctl archive repair" as the archive's user.
#
# Root must not write where another user can put a link. So it becomes the first such user that it finds: in the archive,
# in Barman's folders beside it, or above it.
script=$1
shift
[ "$(id -u)" -eq 0 ] || exec sh -c "$script" sh "$@"
cd -- "$1" || exit 1
shift
user=
judge() {
    # shellcheck disable=SC2012,SC2046 # the mode, the links, the owner and the group
    set -- $(LC_ALL=C ls -ld -- "$1/." 2>/dev/null | head -n 1)
    case ${3-root}:${1-} in
    root:d????????[tT]*) [ -n "$above" ] || user=nobody ;;
    root:d???????w* | root:d????w????+) user=nobody ;;
    root:d????w*) [ "$4" = root ] || user=$4 ;;
    root:*) ;;
    *) user=$3 ;;
    esac
}
above=
inside=$(find -L . -maxdepth 3 -type d \( ! -user 0 -o -perm -020 -o -perm -002 \) -print | head -n 1)
for place in . "${inside:-.}" ../streaming ../wals "$PWD.raftmgr-aside"; do
    [ -n "$user" ] || judge "$place"
done
within=$user above=yes place=$(pwd -P)
while [ -z "$user" ] && [ -n "${place%/}" ]; do
    place=${place%/*}
    judge "${place:-/}"
done
[ -n "$user" ] || exec sh -c "$script" sh . "$@"
[ -n "$within" ] || { echo "$PWD is root's, but user $user can replace it: give it to that user" >&2; exit 1; }
case $user in
*[!0-9]*) PATH=$PATH:/usr/sbin:/sbin exec runuser -u "$user" -- sh -c "$script" sh . "$@" ;;
*) exec setpriv --reuid "$user" --regid "$user" --clear-groups sh -c "$script" sh . "$@" ;;
esac
