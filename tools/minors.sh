#!/bin/sh -eu
# Unpacks two minor versions of Debian's PostgreSQL into DIRECTORY/old and DIRECTORY/new, without installing them.
# They are the oldest and the newest that apt offers, unless OLD and NEW give other package versions.
major=${POSTGRES:-15}
versions=$(apt-cache madison "postgresql-$major" | awk '{ print $3 }' | sort -uV)
old=${OLD:-$(echo "$versions" | head -n 1)}
new=${NEW:-$(echo "$versions" | tail -n 1)}
if [ "$old" = "$new" ]; then
    echo "apt offers no two versions of postgresql-$major" >&2
    exit 1
fi
mkdir -p "${1:?usage: minors.sh DIRECTORY}"
cd "$1"

unpack() {
    apt-get -qq download "postgresql-$major=$2" "postgresql-client-$major=$2"
    rm -rf "$1"
    for package in postgresql-*.deb; do
        dpkg -x "$package" "$1"
        rm "$package"
    done
}
unpack old "$old"
unpack new "$new"
