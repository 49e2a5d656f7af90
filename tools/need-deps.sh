#!/bin/sh
# need-deps.sh LIBRAFT MODULE... - names the tools and libraries that the build lacks. If only libraft is missing, builds it.
#
# Each MODULE is a name for pkg-config.
libraft=$1
shift
programs="${CC:-gcc}"
programs="${programs%% *} pkg-config"
[ -e "$libraft" ] || programs="$programs autoconf automake libtoolize"

# Prints the packages of Debian and of Red Hat that contain a program or a module.
packages() {
    case $1 in
    libuv) echo libuv1-dev libuv-devel ;;
    jansson) echo libjansson-dev jansson-devel ;;
    openssl) echo libssl-dev openssl-devel ;;
    liblz4) echo liblz4-dev lz4-devel ;;
    libpq | libmicrohttpd) echo "$1-dev $1-devel" ;;
    cunit) echo libcunit1-dev CUnit-devel ;;
    pkg-config) echo pkg-config pkgconf-pkg-config ;;
    libtoolize) echo libtool libtool ;;
    *) echo "$1 $1" ;;
    esac
}

absent=
for program in $programs; do
    command -v "$program" >/dev/null || absent="$absent $program"
done
for module in "$@"; do
    pkg-config --exists "$module" 2>/dev/null || absent="$absent $module"
done
if [ -n "$absent" ]; then
    exec >&2
    echo "raftmgr needs these tools and libraries, with their headers:"
    printf '    %-15s %-19s %s\n' missing "Debian, Ubuntu" "Red Hat, Fedora"
    for name in $absent; do
        # shellcheck disable=SC2046,SC2183 # two words
        printf '    %-15s %-19s %s\n' "$name" $(packages "$name")
    done
    if command -v apt-get >/dev/null; then
        echo "Run 'make deps' to install them."
    else
        echo "Install them, and run make again. For a library in an unusual place, set PKG_CONFIG_PATH."
    fi
    exit 1
fi
[ -e "$libraft" ] || exec "$(dirname "$0")/libraft.sh"
