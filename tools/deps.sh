#!/bin/sh
# deps.sh [ansible|demo|package|routes|peers] - installs what building and testing needs, with apt, and has libraft built. Quick when nothing
# is missing. With "demo", only what the demonstration needs. With "package", only what building a package needs. With "routes",
# only promtool, Barman, Chromium, and the programs by which clients find the primary in a live test: they are large, so only
# `make test-all` installs them. With "peers", only the other failover managers and what else `make bench-peers` needs.
#
# Debian's server package would create a cluster "main" and start it. A setting forbids that for as long as the
# installation takes, so that this machine is left with no PostgreSQL server of ours; clusters that exist are not touched.
set -eu

NAME=deps
HERE=$(cd "$(dirname "$0")/.." && pwd)
CREATECLUSTER=/etc/postgresql-common/createcluster.conf
RELEASE=$(sed -n 's/^VERSION_ID="\{0,1\}\([0-9]*\).*/\1/p' /etc/os-release)
BUILD_PACKAGES="gcc libc6-dev make pkg-config libuv1-dev libjansson-dev libssl-dev liblz4-dev libpq-dev libmicrohttpd-dev libkrb5-dev"
LIBRAFT_PACKAGES="dpkg-dev autoconf automake libtool ca-certificates debian-archive-keyring"
DEMO_PACKAGES="postgresql-common python3 util-linux"
TEST_PACKAGES="libcunit1-dev iproute2 nftables procps python3-jsonschema mandoc curl openssl pgbackrest e2fsprogs"
CHECK_PACKAGES="clang libclang-rt-dev clang-format clang-tidy pylint mypy shellcheck clojure"
ROUTES_PACKAGES="haproxy libpostgresql-jdbc-java python3-asyncpg barman barman-cli postgresql-postgis chromium chromium-driver"
DEBIAN_PACKAGES="build-essential debhelper dpkg-dev fakeroot lintian"

# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

# The newest server that Debian offers on this release, unless one that raftmgr manages is there already.
server_package() {
    for bin in /usr/lib/postgresql/*/bin/initdb; do
        if [ -x "$bin" ]; then
            return
        fi
    done
    case $RELEASE in
    12) echo postgresql-15 ;;
    13) echo postgresql-17 ;;
    *) echo postgresql ;;
    esac
}

newest_major() {
    find /usr/lib/postgresql -mindepth 1 -maxdepth 1 -printf '%f\n' | sort -n | tail -1
}

# The client of repmgr for the newest server, unless it is there or Debian has none. A live test compares it with rmctl. The
# package leaves repmgrd off (/etc/default/repmgrd).
client_package() {
    newest=$(newest_major)
    if [ ! -e "/usr/lib/postgresql/$newest/bin/repmgr" ]; then
        apt-cache pkgnames "postgresql-$newest-repmgr" | head -1
    fi
}

# install_stopped PACKAGE [SERVICE]: the tests use its programs. Debian's package would start its service, now and at each boot.
install_stopped() {
    [ -n "$(missing "$1")" ] || return 0
    if [ -d /run/systemd/system ]; then
        as_root systemctl mask --runtime --quiet "${2-$1}"
    fi
    install "$1"
    if [ -d /run/systemd/system ]; then
        as_root systemctl unmask --runtime --quiet "${2-$1}"
        as_root systemctl disable --quiet "${2-$1}"
    fi
}

restore_createcluster() {
    [ ! -e "$CREATECLUSTER.raftmgr" ] || as_root mv "$CREATECLUSTER.raftmgr" "$CREATECLUSTER"
}

install_server() {
    if [ -e "$CREATECLUSTER" ]; then
        trap restore_createcluster EXIT
        trap 'exit 1' INT TERM HUP
        as_root cp -p "$CREATECLUSTER" "$CREATECLUSTER.raftmgr"
        as_root sed -i '$a create_main_cluster = false' "$CREATECLUSTER"
    fi
    install "$1"
    restore_createcluster
}

command -v apt-get >/dev/null || die "there is no apt-get: install by hand what docs/internals/testing.md names"
restore_createcluster

if [ "${1-}" = routes ]; then
    command -v javac >/dev/null || ROUTES_PACKAGES="$ROUTES_PACKAGES default-jdk-headless"
    # shellcheck disable=SC2086 # a list of words
    absent=$(missing $ROUTES_PACKAGES)
    # shellcheck disable=SC2086
    [ -z "$absent" ] || install $absent
    install_stopped prometheus # for promtool, which checks metrics, alerts and queries
    "$HERE/tools/pgx.sh"
    exec "$HERE/tools/vip-manager.sh"
fi

if [ "${1-}" = ansible ]; then
    [ -z "$(missing ansible-core ansible-lint openssh-client)" ] || install ansible-core ansible-lint openssh-client
    exit
fi

if [ "${1-}" = peers ]; then
    absent=$(missing python3-etcd python3-matplotlib openssh-client pg-auto-failover-cli "postgresql-$(newest_major)-auto-failover")
    # shellcheck disable=SC2086 # a list of words
    [ -z "$absent" ] || install $absent
    install_stopped haproxy
    install_stopped etcd-server etcd
    install_stopped patroni
    install_stopped openssh-server ssh # for repmgr's switchover
    exit
fi

case ${1-} in
"") wanted="$BUILD_PACKAGES $DEMO_PACKAGES $TEST_PACKAGES $CHECK_PACKAGES" ;;
demo) wanted="$BUILD_PACKAGES $DEMO_PACKAGES" ;;
package) wanted="$BUILD_PACKAGES $DEBIAN_PACKAGES" ;;
*) die "'$1' is none of ansible, demo, package, routes and peers" ;;
esac
wanted="$wanted $LIBRAFT_PACKAGES"
# shellcheck disable=SC2086 # a list of words
absent=$(missing $wanted)
# shellcheck disable=SC2086
[ -z "$absent" ] || install $absent
if [ "${1-}" != package ]; then
    server=$(server_package)
    [ -z "$server" ] || install_server "$server"
elif ! ls /usr/lib/postgresql/*/bin/pg_config >/dev/null 2>&1; then
    install postgresql-client # it has PGXS, which builds the fence
fi
"$HERE/tools/server-headers.sh" fetch
if [ -z "${1-}" ]; then
    client=$(client_package)
    [ -z "$client" ] || install "$client"
    install_stopped pgbouncer
fi
"$HERE/tools/libraft.sh"
say "everything is there"
