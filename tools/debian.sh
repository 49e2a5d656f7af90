# debian.sh - apt, as the scripts here use it. They source it, and set NAME (for their messages) and ROOT (below build).
#
# Packages of other releases come by apt's own checks: an apt configuration, package lists and cache of its own below
# $ROOT, the mirror of the system's own sources, signed by Debian's archive keys. The system's sources and lists stay as
# they are.
# shellcheck shell=sh

KEYS=/usr/share/keyrings/debian-archive-keyring.gpg

say() {
    echo "$NAME: $*"
}

die() {
    echo "$NAME: $*" >&2
    exit 1
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        die "root is needed to install packages: run this as root, or install sudo"
    fi
}

# The packages among "$@" that are not there.
missing() {
    for package in "$@"; do
        status=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
        [ "$status" = installed ] || echo "$package"
    done
}

# Ubuntu's needrestart would restart the services of this host afterwards.
apt_install() {
    as_root env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -o DPkg::Lock::Timeout=300 install -y -q \
        --no-install-recommends "$@"
}

# Installs "$@", from the lists that are there, or from new ones where those are too old.
install() {
    say "installing $*"
    apt_said=$(apt_install "$@" 2>&1) && return
    # One source that cannot be reached fails the update, although the others may have all that is needed.
    apt_said=$( (as_root apt-get update -q || :; apt_install "$@") 2>&1) && return
    echo "$apt_said" | tail -n 30 >&2
    die "could not install $*"
}

# archives [OPTION | 'FIELD: VALUE']...: the addresses of the sources whose package lists apt has, in apt's order.
archives() {
    # shellcheck disable=SC2016 # apt's own variable
    apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' "$@" 2>/dev/null | awk '!/^cdrom:/ && !seen[$0]++'
}

# Prints apt's address of Debian's main archive, or fails. The archive is known by its release file, whatever its
# address is. If some lists were never read, as in a container image, they are read into a temporary directory.
debian_archive() {
    command -v apt-get >/dev/null || die "this system has no apt"
    set -- 'Origin: Debian' 'Label: Debian'
    found=$(archives "$@")
    if [ -z "$found" ] && [ "$(archives)" != "$(archives --no-release-info)" ]; then
        lists=$(mktemp -d) || exit 1
        chmod 755 "$lists"
        mkdir -p "$lists/lists/partial"
        printf '%s\n' "Dir::State::lists \"$lists/lists\";" "Dir::Cache \"$lists\";" '#clear APT::Update;' >"$lists/conf"
        apt-get -c "$lists/conf" -q=2 update >&2 || :
        found=$(archives -c "$lists/conf" "$@")
        rm -rf "$lists"
    fi
    [ -n "$found" ] || die "none of apt's sources is an archive of Debian"
    echo "$found" | sed 's,/*$,,; q'
}

# The same as a plain URL, for programs such as debootstrap. Of a list of mirrors, that is the first.
mirror() {
    found=$(debian_archive) || exit 1
    case $found in
    mirror+file:*) cat "${found#*:}" ;;
    mirror+*) curl -fsSL "${found#*+}" ;;
    mirror:*) curl -fsSL "http:${found#*:}" ;;
    *) echo "$found" ;;
    esac | awk '/^[a-z]/ && !found++ { print $1 } END { exit !found }' || die "$found lists no mirror"
}

# apt with a state of its own; proxies and the like are still taken from the system's configuration.
private_apt() {
    command=$1
    shift
    "$command" -c "$ROOT/apt/apt.conf" -q "$@"
}

# configure_apt TYPE SUITE...: reads the package lists of these releases. TYPE is deb or deb-src.
# ARCHITECTURE may name another one than this machine's.
configure_apt() {
    MIRROR=$(debian_archive) || exit 1
    [ -r "$KEYS" ] || die "$KEYS is missing: install debian-archive-keyring"
    mkdir -p "$ROOT/apt/lists/partial" "$ROOT/apt/cache/archives/partial"
    : >"$ROOT/apt/status"
    type=$1
    shift
    for suite in "$@"; do
        echo "$type [signed-by=$KEYS] $MIRROR $suite main"
    done >"$ROOT/apt/sources.list"
    cat >"$ROOT/apt/apt.conf" <<CONF
Dir::State "$ROOT/apt";
Dir::State::lists "$ROOT/apt/lists";
Dir::State::status "$ROOT/apt/status";
Dir::Cache "$ROOT/apt/cache";
Dir::Etc::SourceList "$ROOT/apt/sources.list";
Dir::Etc::SourceParts "/dev/null";
Dir::Etc::Preferences "/dev/null";
Dir::Etc::PreferencesParts "/dev/null";
APT::Get::AllowUnauthenticated "false";
Acquire::AllowInsecureRepositories "false";
Acquire::Retries "3";
#clear APT::Update;
CONF
    [ -z "${ARCHITECTURE-}" ] || printf '%s\n' "APT::Architecture \"$ARCHITECTURE\";" "APT::Architectures \"$ARCHITECTURE\";" \
        >>"$ROOT/apt/apt.conf"
    private_apt apt-get update || die "could not read the package lists of $*: is the network there?"
}

# fetch_source SUITE PACKAGE: into $ROOT/src; sets version, and dsc, the file to unpack.
fetch_source() {
    configure_apt deb-src "$1"
    say "fetching the source package $2 of $1 from $MIRROR"
    rm -rf "$ROOT/src"
    mkdir -p "$ROOT/src"
    [ "$(id -u)" -ne 0 ] || chown _apt "$ROOT/src"
    (cd "$ROOT/src" && private_apt apt-get -q=2 source --download-only --only-source "$2") ||
        die "could not fetch the source package $2"
    set -- "$ROOT/src/$2"_*.dsc
    dsc=$1
    version=$(sed -n 's/^Version: //p' "$dsc" | head -n 1)
}

# Unpacks what fetch_source brought into $ROOT/src/tree. apt has checked the archive's signature down to these files;
# the maintainer's own key need not be known here.
unpack_source() {
    dpkg-source --no-check --no-copy -x "$dsc" "$ROOT/src/tree" >/dev/null
}
