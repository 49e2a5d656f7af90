#!/bin/sh
# install-docs.sh DIRECTORY - installs the manual there, so that its links work without the source tree.
#
# The content of docs/ lies directly in DIRECTORY, beside README.md, because rmctl names pages by such paths. A link to
# sources or to a manual page keeps only its text. `make references` checks the links of the result.
set -eu
umask 022

mkdir -p "${1:?name the directory: tools/install-docs.sh DIRECTORY}"
TARGET=$(cd "$1" && pwd)
NOT_INSTALLED='(\.\./)*(docs/)?(man/|src/|tests/|tools/|packaging/|LICENSE)'
cd "$(dirname "$0")/.."

find ./*.md docs -type f ! -path 'docs/man/*' | while read -r file; do
    copy=$TARGET/${file#*/}
    mkdir -p "${copy%/*}"
    case $file in
    *.md)
        sed -E -e "s,\[([^]]*)\]\(${NOT_INSTALLED}[^)]*\),\1,g" \
            -e 's,\]\(docs/,](,g' \
            -e 's,\.\./((README|CHANGELOG|CONTRIBUTING|SECURITY)\.md),\1,g' "$file" >"$copy"
        ;;
    *) install -m "$([ -x "$file" ] && echo 755 || echo 644)" "$file" "$copy" ;;
    esac
done
