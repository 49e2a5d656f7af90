#!/bin/bash
# fresh.sh [NAME | COMMAND]... - runs the README's commands on the committed tree, each in a new Debian of its own.
#
# NAME is demo, test, deb or install; without arguments, all of them run. Anything with a space is a command for the shell.
# SUITE names another release than this host's. The new system has make, and this host's mirror, proxy and name service.
# It has its own mounts, processes and control group, and is removed at the end. The output stays in $BUILD/log.
# LOGIN=NAME runs the commands as a new user with sudo instead of root.
# KEEP=DIRECTORY keeps one system there for all commands. Later runs with the same SUITE and LOGIN use it again.
set -eu

NAME=fresh
LOGIN=${LOGIN:-root}
KEEP=${KEEP-}
SOURCE=/usr/src/raftmgr
[ "$LOGIN" = root ] || SOURCE=/home/$LOGIN/raftmgr
HERE=$(cd "$(dirname "$0")/.." && pwd)
LOGS=${BUILD:-build}/log
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"
cd "$HERE"

# The README's words for a name, and then a proof that what they have made runs.
readme_command() {
    local found proof='' sudo=''
    [ "$LOGIN" = root ] || sudo='sudo '
    case $1 in
    *' '*) found=$1 ;;
    install) found=$(git show HEAD:README.md | sed -n 's/^    make .*# .*or: \(make .* install\)$/\1/p') ;;
    *) found=$(git show HEAD:README.md | sed -n "s/^    \(make $1\) *#.*/\1/p") ;;
    esac
    [ -n "$found" ] || die "README.md has no command for '$1': say demo, test, deb or install"
    case $1 in
    deb) proof=" && ${sudo}apt-get install -y -q ./build/raftmgr_*.deb && rmctl --version && raftmgrd --version" ;;
    install) proof=' && rmctl --version && raftmgrd --version' ;;
    esac
    echo "$found$proof"
}

make_base() {
    local base=$WORK/base suite proxy='' source packages=make
    [ "$LOGIN" = root ] || packages=make,sudo
    suite=${SUITE:-$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)}
    source=$(mirror)
    command -v debootstrap >/dev/null || install debootstrap
    eval "$(apt-config shell proxy Acquire::http::Proxy)"
    rm -rf --one-file-system "$base"
    say "installing Debian $suite into $base"
    http_proxy=${proxy:-${http_proxy-}} unshare --mount --pid --fork --kill-child \
        debootstrap --variant=minbase --include="$packages" "$suite" "$base" "$source" >"$WORK/log" 2>&1 || {
        tail -n 20 "$WORK/log" >&2
        die "debootstrap has failed"
    }
    apt-config dump Acquire::http Acquire::https >"$base/etc/apt/apt.conf.d/90proxy"
    cp -L --remove-destination /etc/hosts /etc/resolv.conf "$base/etc"
    # As in Debian's images, there are no package lists yet. No service may start: the network is this host's.
    find "$base/var/lib/apt/lists" -type f -delete
    printf '#!/bin/sh\nexit 101\n' >"$base/usr/sbin/policy-rc.d"
    chmod 755 "$base/usr/sbin/policy-rc.d"
    if [ "$LOGIN" != root ]; then
        chroot "$base" useradd --create-home --shell /bin/bash "$LOGIN"
        echo "$LOGIN ALL=(ALL:ALL) NOPASSWD: ALL" >"$base/etc/sudoers.d/fresh"
    fi
}

# Where tests/live/cgroups.py would make its groups.
hierarchy() {
    { findmnt -n -o TARGET -t cgroup2 -O rw || findmnt -n -o TARGET -t cgroup -O rw,freezer; } | head -n 1
}

# enter COMMAND: this is the first process of new namespaces.
enter() {
    local root=$WORK/system home=/root path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin become=()
    mount --bind "$root" "$root"
    mount -t proc proc "$root/proc"
    mount -t sysfs sysfs "$root/sys"
    [ -z "$GROUP" ] || mount --bind "$GROUP" "$root/sys/fs/cgroup"
    mount --rbind /dev "$root/dev"
    mount -t tmpfs tmpfs "$root/dev/shm"
    cd "$root"
    pivot_root . mnt
    hash -r
    umount --lazy /mnt
    cd "$SOURCE"
    if [ "$LOGIN" != root ]; then
        chown -R "$LOGIN:" .
        # As after a login on Debian, the user's PATH has no sbin.
        home=/home/$LOGIN path=/usr/local/bin:/usr/bin:/bin
        become=(setpriv --reuid "$LOGIN" --regid "$LOGIN" --init-groups --pdeathsig keep)
    fi
    # The shell stays the first process, and collects the orphans.
    exec "${become[@]}" env -i HOME="$home" LANG=C.UTF-8 PATH="$path" \
        ${http_proxy:+"http_proxy=$http_proxy"} ${https_proxy:+"https_proxy=$https_proxy"} bash -c "$1; exit \$?" </dev/null
}

# Writes only the files that differ from the commit, so that make in a kept system does not build everything again.
check_out() {
    local -x GIT_INDEX_FILE=$WORK/system/var/cache/raftmgr.index GIT_WORK_TREE=$WORK/system$SOURCE
    mkdir -p "$GIT_WORK_TREE"
    git update-index -q --refresh
    git read-tree --reset -u "$COMMIT"
}

# step COMMAND: in a copy of the base, so that no command profits from what another has installed.
step() {
    local command=$1
    [ -n "$KEEP" ] || rm -rf "$WORK/system"
    [ -d "$WORK/system" ] || cp -a "$WORK/base" "$WORK/system"
    check_out
    say "$command"
    [[ $LOGIN != root || $command != *sudo* ]] || command="apt-get update -q && apt-get install -y -q sudo && $command"
    exec unshare --mount --pid --ipc --fork --kill-child "$HERE/tools/fresh.sh" --enter "$command"
}

remove_groups() {
    find "$GROUP" -name freezer.state -exec sh -c 'echo THAWED >"$1"' sh {} \;
    find "$GROUP" -depth -type d -exec rmdir {} +
}

# After an interruption, the end of the first process ends all others. Those of a frozen host need the thaw for that.
clean_up() {
    trap '' INT TERM HUP
    [ -z "${tally-}" ] || kill -KILL -- "-$tally" 2>/dev/null || :
    for _ in $(seq 100); do
        if [ ! -d "$GROUP" ] || remove_groups 2>/dev/null; then break; fi
        sleep 0.1
    done
    [ -n "$KEEP" ] || rm -rf --one-file-system "$WORK"
}

case ${1-} in
--enter) enter "$2" ;;
--step) step "$2" ;;
esac

[ "$(id -u)" -eq 0 ] || die "this needs root, to change into the other system"
[ $# -gt 0 ] || set -- demo test deb install
COMMIT=$(git rev-parse HEAD)
if [ -n "$KEEP" ]; then
    WORK=$(realpath -m "$KEEP")/raftmgr-fresh.${SUITE:+$SUITE.}$LOGIN
    (umask 077 && mkdir -p "$WORK")
else
    WORK=$(mktemp -d "${TMPDIR:-/var/tmp}/raftmgr-fresh.XXXXXX")
fi
GROUP=$(hierarchy)
GROUP=${GROUP:+$GROUP/${WORK##*/}.$$}
export WORK GROUP COMMIT
trap clean_up EXIT
trap 'exit 1' INT TERM HUP
[ -z "$GROUP" ] || mkdir "$GROUP"
steps=()
for name in "$@"; do
    command=$(readme_command "$name")
    [[ $name != *' '* ]] || name=${#steps[@]}
    steps+=("fresh-$name=tools/fresh.sh --step $(printf %q "$command")")
done
[ -d "$WORK/system" ] || make_base
# In a process group of its own, which an interruption ends as a whole.
set -m
tools/tally.sh "$LOGS" "${steps[@]}" &
tally=$!
wait $tally
