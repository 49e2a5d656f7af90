# machines.sh - the kinds of machine on which tools/fresh.sh runs the README's commands.
#
# Each is a new Debian that is changed to resemble its model. docs/internals/testing.md says how far that goes.
# MIRROR is Debian's archive, and ARCHIVES the address of tests/fresh/archives.
# shellcheck shell=bash disable=SC2034 # tools/fresh.sh reads the variables

MACHINES=(debian cloud container ubuntu-22.04 ubuntu-24.04 pgdg no-apt)
# What Docker grants by default.
CONTAINER_CAPABILITIES=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service
CONTAINER_CAPABILITIES+=,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap

# describe_machine NAME: sets its Debian release, its user, that user's umask, and the capabilities if they are limited.
describe_machine() {
    SUITE=${SUITE:-$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)}
    LOGIN=${LOGIN:-root} MASK=022 CAPABILITIES=
    case $1 in
    cloud) LOGIN='admin' ;;
    container) LOGIN=root MASK=077 CAPABILITIES=$CONTAINER_CAPABILITIES ;;
    ubuntu-22.04) SUITE=bookworm LOGIN=ubuntu MASK=002 ;;
    ubuntu-24.04) SUITE=trixie LOGIN=ubuntu MASK=002 ;;
    pgdg) SUITE=bookworm LOGIN=root MASK=027 ;;
    no-apt) LOGIN=tester MASK=077 ;;
    esac
}

# imitate_ubuntu VERSION CODENAME GCC
imitate_ubuntu() {
    install "gcc-$3"
    ln -s "/usr/bin/gcc-$3" /usr/local/bin/gcc
    rm /etc/os-release /usr/share/keyrings/debian-archive-*
    printf '%s\n' 'NAME="Ubuntu"' "VERSION_ID=\"$1\"" "VERSION_CODENAME=$2" ID=ubuntu ID_LIKE=debian >/etc/os-release
}

# Installs only the packages that make names while there is no apt, and what the demo needs besides.
imitate_no_apt() {
    local named
    mv /usr/bin/apt-get /usr/bin/hidden-apt-get
    mapfile -t named < <(make 2>&1 | awk '/^    / && NF == 3 { print $2 }')
    mv /usr/bin/hidden-apt-get /usr/bin/apt-get
    install "${named[@]}" postgresql python3
    rm /usr/bin/apt* /usr/bin/dpkg* /usr/bin/sudo
    rm -rf build
}

# prepare_machine NAME: runs once, as root in the new system, in the directory of the source.
prepare_machine() {
    if [ "$LOGIN" != root ]; then
        install sudo
        useradd --shell /bin/bash "$LOGIN"
        echo "$LOGIN ALL=(ALL:ALL) NOPASSWD: ALL" >/etc/sudoers.d/fresh
    fi
    case $1 in
    ubuntu-22.04) imitate_ubuntu 22.04 jammy 11 ;;
    ubuntu-24.04) imitate_ubuntu 24.04 noble 13 ;;
    no-apt) imitate_no_apt ;;
    esac
    # As in the vendors' images, there are no package lists yet.
    find /var/lib/apt/lists -type f -delete
}

# write_sources NAME: runs in the system before each command, because ARCHIVES has another port in each run.
write_sources() {
    local parts=/etc/apt/sources.list.d
    rm -f /etc/apt/sources.list
    case $1 in
    cloud)
        mkdir -p /etc/apt/mirrors
        echo "$MIRROR" >/etc/apt/mirrors/debian.list
        printf '%s\n' 'Types: deb deb-src' 'URIs: mirror+file:///etc/apt/mirrors/debian.list' "Suites: $SUITE" \
            'Components: main' >$parts/debian.sources
        ;;
    ubuntu-22.04) echo "deb [trusted=yes] $ARCHIVES/ubuntu/ jammy main" >/etc/apt/sources.list ;;
    ubuntu-24.04)
        printf '%s\n' 'Types: deb' "URIs: $ARCHIVES/ubuntu/" 'Suites: noble' 'Components: main' 'Trusted: yes' \
            >$parts/ubuntu.sources
        ;;
    pgdg)
        echo "deb [trusted=yes] $ARCHIVES/pub/repos/apt $SUITE-pgdg main" >$parts/pgdg.list
        echo "deb $ARCHIVES/repository/apt $SUITE main" >$parts/proxy.list
        ;;
    *) echo "deb $MIRROR $SUITE main" >/etc/apt/sources.list ;;
    esac
}

# Only Ubuntu can get the authors' release of libraft, so that a failure of the other ways is not hidden by it.
libraft_url() {
    case $1 in
    ubuntu-*) echo "$ARCHIVES/libraft.tar.gz" ;;
    *) echo "$ARCHIVES/absent" ;;
    esac
}
