#!/bin/bash
# fresh.sh [ROW]... - runs the README's commands on the committed tree, each in a new system of its own.
#
# A ROW is MACHINE:COMMAND. tests/fresh/machines.sh has the machines, and the default is "debian". COMMAND is demo (the
# default), test, deb, install, or a command for the shell that contains a space. Without arguments, all ROWS below run.
# The new system has make, and this host's mirror, proxy and name service. It has its own mounts, processes and control
# group, and is removed at the end. A command fails if it leaves a process behind. The output stays in $BUILD/log.
#
# SUITE names another release than this host's, and LOGIN a new user with sudo, unless the machine has its own.
# KEEP=DIRECTORY keeps one system of each machine there for all commands. Later runs use it again.
# VARIABLES="OPT=-O0 JOBS=1" adds to the environment of the commands.
set -eu
umask 022

NAME=fresh
KEEP=${KEEP-}
ROWS=(demo test deb install cloud cloud:test container container:test ubuntu-22.04 ubuntu-24.04 pgdg no-apt)
HERE=$(cd "$(dirname "$0")/.." && pwd)
LOGS=${BUILD:-build}/log
# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"
# shellcheck source=tests/fresh/machines.sh
. "$HERE/tests/fresh/machines.sh"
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
    [ -n "$found" ] || die "README.md has no command for '$1': say demo, test, deb or install, or one of ${MACHINES[*]}"
    case $1 in
    deb) proof=" && ${sudo}apt-get install -y -q ./build/raftmgr_*.deb && rmctl --version && raftmgrd --version" ;;
    install) proof=' && rmctl --version && raftmgrd --version' ;;
    esac
    echo "$found$proof"
}

# choose MACHINE: sets its traits, the directory of its system, and the paths in there.
choose() {
    MACHINE=$1
    describe_machine "$MACHINE"
    SYSTEM=$WORK/$MACHINE.$SUITE.$LOGIN
    USER_HOME=/root
    [ "$LOGIN" = root ] || USER_HOME=/home/$LOGIN
    SOURCE=$USER_HOME/raftmgr
}

make_base() {
    local base=$WORK/new
    command -v debootstrap >/dev/null || install debootstrap
    rm -rf --one-file-system "$base"
    say "installing Debian $SUITE"
    http_proxy=$PROXY unshare --mount --pid --fork --kill-child \
        debootstrap --variant=minbase --include=make "$SUITE" "$base" "$MIRROR" >"$WORK/log" 2>&1 || {
        tail -n 20 "$WORK/log" >&2
        die "debootstrap has failed"
    }
    apt-config dump Acquire::http Acquire::https >"$base/etc/apt/apt.conf.d/90proxy"
    cp -L --remove-destination /etc/hosts /etc/resolv.conf "$base/etc"
    echo 'Acquire::http::Proxy::127.0.0.1 "DIRECT";' >>"$base/etc/apt/apt.conf.d/90proxy"
    echo force-unsafe-io >"$base/etc/dpkg/dpkg.cfg.d/fresh"
    # No service may start: the network is this host's.
    printf '#!/bin/sh\nexit 101\n' >"$base/usr/sbin/policy-rc.d"
    chmod 755 "$base/usr/sbin/policy-rc.d"
    mv "$base" "$WORK/base.$SUITE"
}

# Where tests/live/cgroups.py would make its groups.
hierarchy() {
    { findmnt -n -o TARGET -t cgroup2 -O rw || findmnt -n -o TARGET -t cgroup -O rw,freezer; } | head -n 1
}

# Fails if any process but this one runs in the system.
nothing_is_left() {
    local folder status=0
    for folder in /proc/[0-9]*; do
        if [ "$folder" != /proc/1 ] && [ -e "$folder/exe" ]; then
            say "left behind: $(tr '\0' ' ' <"$folder/cmdline")"
            status=1
        fi
    done
    return $status
}

# enter COMMAND: this is the first process of new namespaces, so it collects the orphans.
enter() {
    local root=$SYSTEM path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin become=() variables status=0
    mount --bind "$root" "$root"
    mount -t proc proc "$root/proc"
    mount -t sysfs sysfs "$root/sys"
    [ -z "$GROUP" ] || mount --bind ${CAPABILITIES:+-o ro} "$GROUP" "$root/sys/fs/cgroup"
    mount --rbind /dev "$root/dev"
    mount -t tmpfs ${CAPABILITIES:+-o size=64m,noexec} tmpfs "$root/dev/shm"
    cd "$root"
    pivot_root . mnt
    hash -r
    umount --lazy /mnt
    cd "$SOURCE"
    if [ ! -e /etc/raftmgr-fresh ]; then
        PATH=$path TMPDIR=/tmp MAKEFLAGS='' prepare_machine "$MACHINE"
        touch /etc/raftmgr-fresh
    fi
    write_sources "$MACHINE"
    if [ "$LOGIN" != root ]; then
        chown -R "$LOGIN:" "$USER_HOME"
        chmod 750 "$USER_HOME"
        # As after a login on Debian, the user's PATH has no sbin.
        path=/usr/local/bin:/usr/bin:/bin
        become=(--reuid "$LOGIN" --regid "$LOGIN" --init-groups)
    fi
    read -ra variables <<<"${VARIABLES-}"
    umask "$MASK"
    setpriv "${become[@]}" ${CAPABILITIES:+"--bounding-set=$CAPABILITIES"} env -i HOME="$USER_HOME" LANG=C.UTF-8 PATH="$path" \
        ${http_proxy:+"http_proxy=$http_proxy"} ${https_proxy:+"https_proxy=$https_proxy"} no_proxy=127.0.0.1 \
        LIBRAFT_URL="$(libraft_url "$MACHINE")" "${variables[@]}" bash -c "$1" </dev/null || status=$?
    nothing_is_left
    exit $status
}

# Writes only the files that differ from the commit, so that make in a kept system does not build everything again.
# The machine without apt gets the source archive of a release instead.
check_out() (
    umask "$MASK"
    mkdir -p "$SYSTEM$SOURCE"
    if [ "$MACHINE" = no-apt ]; then
        tar -xzf "$(tools/dist.sh fresh "$WORK")" -C "$SYSTEM$SOURCE" --strip-components=1 --no-same-permissions
    else
        export GIT_INDEX_FILE=$SYSTEM/var/cache/raftmgr.index GIT_WORK_TREE=$SYSTEM$SOURCE
        git update-index -q --refresh
        git read-tree --reset -u "$COMMIT"
    fi
)

# step COMMAND: in a copy of the base, so that no command profits from what another has installed.
step() {
    local command=$1 status=0
    [ -d "$WORK/base.$SUITE" ] || make_base
    if [ ! -e "$SYSTEM/etc/raftmgr-fresh" ]; then
        rm -rf --one-file-system "$SYSTEM"
        cp -a "$WORK/base.$SUITE" "$SYSTEM"
    fi
    check_out
    say "$command"
    [[ $LOGIN != root || $command != *sudo* ]] || command="apt-get update -q && apt-get install -y -q sudo && $command"
    unshare --mount --pid --ipc --fork --kill-child "$HERE/tools/fresh.sh" --enter "$MACHINE" "$command" || status=$?
    [ -n "$KEEP" ] || rm -rf --one-file-system "$SYSTEM"
    exit $status
}

start_archives() {
    local libraft
    libraft=$(tools/libraft-source.sh build/deps)
    [ -x /usr/bin/python3 ] || install python3
    exec 3< <(http_proxy=$PROXY exec tests/fresh/archives "$MIRROR" "$libraft" 2>"$WORK/archives.log")
    archives_pid=$!
    read -r ARCHIVES <&3 || die "tests/fresh/archives has failed: $(cat "$WORK/archives.log")"
    exec 3<&-
}

remove_groups() {
    find "$GROUP" -name freezer.state -exec sh -c 'echo THAWED >"$1"' sh {} \;
    find "$GROUP" -depth -type d -exec rmdir {} +
}

# After an interruption, the end of the first process ends all others. Those of a frozen host need the thaw for that.
clean_up() {
    trap '' INT TERM HUP
    [ -z "${tally-}" ] || kill -KILL -- "-$tally" 2>/dev/null || :
    [ -z "${archives_pid-}" ] || kill "$archives_pid" 2>/dev/null || :
    for _ in $(seq 100); do
        if [ ! -d "$GROUP" ] || remove_groups 2>/dev/null; then break; fi
        sleep 0.1
    done
    [ -n "$KEEP" ] || rm -rf --one-file-system "$WORK"
}

case ${1-} in
--enter) choose "$2" && enter "$3" ;;
--step) choose "$2" && step "$3" ;;
esac

[ "$(id -u)" -eq 0 ] || die "this needs root, to change into the other system"
[ $# -gt 0 ] || set -- "${ROWS[@]}"
COMMIT=$(git rev-parse HEAD)
MIRROR=$(mirror)
PROXY=${http_proxy-}
eval "$(apt-config shell PROXY Acquire::http::Proxy)"
if [ -n "$KEEP" ]; then
    WORK=$(realpath -m "$KEEP")/raftmgr-fresh
    (umask 077 && mkdir -p "$WORK")
else
    WORK=$(mktemp -d "${TMPDIR:-/var/tmp}/raftmgr-fresh.XXXXXX")
fi
GROUP=$(hierarchy)
GROUP=${GROUP:+$GROUP/${WORK##*/}.$$}
export WORK GROUP COMMIT MIRROR PROXY ARCHIVES
trap clean_up EXIT
trap 'exit 1' INT TERM HUP
[ -z "$GROUP" ] || mkdir "$GROUP"
steps=()
for name in "$@"; do
    machine=debian
    if [[ " ${MACHINES[*]} " == *" ${name%%:*} "* ]]; then
        [[ $name == *:* ]] || name+=:demo
        machine=${name%%:*} name=${name#*:}
    fi
    command=$(choose "$machine" && readme_command "$name")
    [[ $name != *' '* ]] || name=${#steps[@]}
    steps+=("fresh-$machine-$name=tools/fresh.sh --step $machine $(printf %q "$command")")
done
start_archives
# In a process group of its own, which an interruption ends as a whole.
set -m
tools/tally.sh "$LOGS" "${steps[@]}" &
tally=$!
wait $tally
