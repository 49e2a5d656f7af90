#!/bin/sh
# certify.sh DIRECTORY SUBJECT [NAMES [reload]] - makes the server's certificate for these names, or without names the authority.
#
# authority.pem has the authority's key and certificate, and signs if it is there. Otherwise the certificate signs itself.
# Each result is renamed last, so the next run repeats one that is cut off. Like host keys of SSH, they are not meant to expire.
set -eu
umask 022
mkdir -p "$1"
cd "$1"
subject=$2 names=${3-} reload=${4-}
rm -rf work
mkdir -m 700 work
trap 'rm -rf work' EXIT

new_key() {
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1"
}

# sign KEY EXTENSIONS OPTION...: makes work/new.crt. It is valid since yesterday, because a client's clock may be behind.
sign() {
    : >work/index
    printf '%s\n' '[ca]' default_ca=own '[own]' database=work/index new_certs_dir=work rand_serial=yes default_md=sha256 \
        policy=policy x509_extensions=extensions '[policy]' commonName=supplied '[extensions]' "$2" >work/config
    openssl req -new -key "$1" -subj "$subject" -out work/request
    shift 2
    openssl ca -batch -notext -config work/config -startdate "$(date -u -d yesterday +%y%m%d%H%M%SZ)" -days 36500 \
        -in work/request -out work/new.crt "$@"
}

make_authority() {
    subject="$subject $(openssl rand -hex 4)"
    new_key work/authority.pem
    sign work/authority.pem "basicConstraints=critical,CA:TRUE,pathlen:0
        keyUsage=critical,keyCertSign,cRLSign" -selfsign -keyfile work/authority.pem
    cat work/new.crt >>work/authority.pem
    chmod 600 work/authority.pem
    sync work/authority.pem
    mv work/authority.pem .
}

# A new certificate for the same key replaces one file, so the server finds a matching pair whenever it starts.
make_certificate() {
    if [ ! -e server.crt ]; then
        new_key work/server.key
        chgrp postgres work/server.key
        chmod 640 work/server.key
        mv work/server.key .
    fi
    if [ -e authority.pem ]; then set -- -cert authority.pem -keyfile authority.pem; else set -- -selfsign -keyfile server.key; fi
    sign server.key "basicConstraints=critical,CA:FALSE
        subjectAltName=$names" "$@"
    touch unloaded
    sync server.key work/new.crt unloaded
    mv work/new.crt server.crt
    [ -z "$reload" ] || systemctl reload postgresql
    rm unloaded
}

if [ -n "$names" ]; then make_certificate; else make_authority; fi
