#!/bin/sh
# deps.sh [PURPOSE] - installs with apt what a purpose needs. Quick when nothing is missing.
#
#   demo     the build with libraft, and a PostgreSQL server
#   test     the same, and what `make test` needs
#   (none)   the same, and repmgr's client for further live tests
#   strict   the same, and clang, the linters and Clojure
#   package  the build with libraft, and Debian's packaging tools
#   routes   only promtool, Barman, Chromium, Patroni, and the programs by which clients find the primary: they are large
#   peers    only the other failover managers, and what else `make bench-peers` needs
#   clients  only Patroni, the proxies and the drivers of `make bench-clients`
#   ansible  only Ansible and its linter
#   site     only the programs that render the manual
#
# Without apt, it names what the build and `make test` lack, and installs nothing.
#
# Debian's server package would create a cluster "main" and start it. A setting forbids that for as long as the
# installation takes, so that this machine is left with no PostgreSQL server of ours; clusters that exist are not touched.
set -eu
umask 022

NAME=deps
HERE=$(cd "$(dirname "$0")/.." && pwd)
CREATECLUSTER=/etc/postgresql-common/createcluster.conf
OLDEST_MAJOR=13
BUILD_PACKAGES="gcc libc6-dev make pkg-config libuv1-dev libjansson-dev libssl-dev liblz4-dev libpq-dev libmicrohttpd-dev libkrb5-dev"
LIBRAFT_PACKAGES="autoconf automake libtool ca-certificates curl"
DEMO_PACKAGES="postgresql-common python3 util-linux"
TEST_PACKAGES="libcunit1-dev iproute2 nftables procps python3-jsonschema openssl pgbackrest e2fsprogs xfsprogs"
CHECK_PACKAGES="clang-22 clang-format-22 clang-tidy-22 libclang-rt-22-dev mandoc pylint mypy shellcheck clojure git"
ROUTES_PACKAGES="haproxy libpostgresql-jdbc-java python3-asyncpg python3-psycopg ruby-pg barman barman-cli postgresql-postgis chromium chromium-driver bindfs unionfs-fuse btrfs-progs gdb strace python3-etcd"
DEBIAN_PACKAGES="build-essential debhelper dpkg-dev fakeroot lintian"

# shellcheck source=tools/debian.sh
. "$HERE/tools/debian.sh"

# The newest installed server, or 0. With PGDG's packages, a newer version may have only its client here.
newest_major() {
    for bin in /usr/lib/postgresql/*/bin/initdb; do
        [ ! -x "$bin" ] || echo "$bin"
    done | awk -F / 'int($5) > newest { newest = int($5) } END { print newest + 0 }'
}

# The server that apt's sources recommend, unless one that raftmgr manages is there already. The package "postgresql"
# itself is avoided, because it would bring each later major version to this host.
server_package() {
    [ -z "${PG_BINDIR-}" ] && [ "$(newest_major)" -lt $OLDEST_MAJOR ] || return 0
    apt-cache depends postgresql 2>/dev/null | grep -m 1 -oE 'postgresql-[0-9]+$' || echo postgresql
}

# check_without_apt PURPOSE
check_without_apt() {
    modules="libuv jansson openssl liblz4 libpq"
    [ "${HTTP-}" = no ] || modules="$modules libmicrohttpd"
    case $1 in
    "" | demo) ;;
    test | strict) modules="$modules cunit" ;;
    *) die "this target needs a system with apt" ;;
    esac
    # shellcheck disable=SC2086 # a list of words
    "$HERE/tools/need-deps.sh" "$HERE/build/deps/libraft/lib/libraft.a" $modules
    [ -n "$("$HERE/tools/server-headers.sh" find ${PG_BINDIR:+"$PG_BINDIR/pg_config"})" ] ||
        say "there will be no fence module: install pg_config and the headers of PostgreSQL's server and of Kerberos"
    [ -n "$1" ] || return 0
    [ -x /usr/bin/python3 ] || die "install Python 3, and run make again"
    [ "$1" != demo ] || return 0
    absent=
    /usr/bin/python3 -c 'import jsonschema' 2>/dev/null || absent=" python3-jsonschema"
    for program in curl openssl pgbackrest pgrep; do
        command -v $program >/dev/null || absent="$absent $program"
    done
    [ -z "$absent" ] || die "install these for the tests, and run make again:$absent"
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

if ! command -v apt-get >/dev/null; then
    check_without_apt "${1-}"
    exit
fi
restore_createcluster

if [ "${1-}" = routes ]; then
    command -v javac >/dev/null || ROUTES_PACKAGES="$ROUTES_PACKAGES default-jdk-headless"
    # shellcheck disable=SC2086 # a list of words
    absent=$(missing $ROUTES_PACKAGES)
    # shellcheck disable=SC2086
    [ -z "$absent" ] || install $absent
    install_stopped prometheus # for promtool, which checks metrics, alerts and queries
    install_stopped etcd-server etcd
    install_stopped patroni # for the migration from it, and as the source of a standby cluster
    absent=$(missing python3-attr python3-nagiosplugin python3-requests) # for check_patroni
    # shellcheck disable=SC2086
    [ -z "$absent" ] || install $absent
    "$HERE/tools/patroni.sh"
    # Debian's node-pg cannot be installed beside a Node.js from another source.
    command -v npm >/dev/null || install npm
    mkdir -p "$HERE/build/deps/node-postgres"
    npm install --silent --ignore-scripts --no-audit --prefix "$HERE/build/deps/node-postgres" pg@8.23
    "$HERE/tools/node-pg.sh"
    "$HERE/tools/pgx.sh"
    exec "$HERE/tools/vip-manager.sh"
fi

if [ "${1-}" = ansible ]; then
    [ -z "$(missing ansible-core ansible-lint openssh-client)" ] || install ansible-core ansible-lint openssh-client
    exit
fi

if [ "${1-}" = site ]; then
    [ -z "$(missing cmark-gfm mandoc python3)" ] || install cmark-gfm mandoc python3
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
    exec "$HERE/tools/patroni.sh"
fi

if [ "${1-}" = clients ]; then
    wanted="python3-etcd libpostgresql-jdbc-java ruby-pg python3-psycopg2 python3-psycopg"
    command -v javac >/dev/null || wanted="$wanted default-jdk-headless"
    command -v node >/dev/null || wanted="$wanted nodejs"
    # shellcheck disable=SC2086 # a list of words
    absent=$(missing $wanted)
    # shellcheck disable=SC2086
    [ -z "$absent" ] || install $absent
    install_stopped haproxy
    install_stopped etcd-server etcd
    install_stopped patroni
    "$HERE/tools/node-pg.sh"
    "$HERE/tools/pgx.sh"
    exec "$HERE/tools/patroni.sh"
fi

case ${1-} in
"" | test) wanted="$BUILD_PACKAGES $DEMO_PACKAGES $TEST_PACKAGES" ;;
strict) wanted="$BUILD_PACKAGES $DEMO_PACKAGES $TEST_PACKAGES $CHECK_PACKAGES" ;;
demo) wanted="$BUILD_PACKAGES $DEMO_PACKAGES" ;;
package) wanted="$BUILD_PACKAGES $DEBIAN_PACKAGES" ;;
*) die "'$1' is none of demo, test, strict, package, routes, peers, clients, ansible and site" ;;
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
case ${1-} in "" | test | strict) install_stopped pgbouncer ;; esac
if [ "${1:-strict}" = strict ]; then
    client=$(client_package)
    [ -z "$client" ] || install "$client"
fi
"$HERE/tools/libraft.sh"
say "everything is there"
