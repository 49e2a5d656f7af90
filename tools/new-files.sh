#!/bin/sh
# new-files.sh c|python|shell|check|follow - the files that the linters look at: all but those of tests/lint/old-files.txt.
#
#   c, python, shell   prints the new files of that language; a script without an ending is known by its first line
#   check              fails if a listed file is gone, or if the git history shows that a row was added
#   follow             rewrites the rows of files that were moved or removed, as git sees them
set -eu
cd "$(dirname "$0")/.."
export LC_ALL=C

LIST=tests/lint/old-files.txt
RELEASE=33cd4d1

# An awk program that gets the rows of the list: $1 is the path today, and $NF is the path in the release.
rows() {
    grep -v '^#' "$LIST" | awk "$@"
}

has_history() {
    git cat-file -e "$RELEASE^{commit}" 2>/dev/null
}

# new_files ENDINGS [INTERPRETERS], both as regular expressions.
new_files() {
    find . \( -path ./build -o -path "./${BUILD:-build}" -o -path './.*' ! -path './.ci*' ! -path './.github*' \) -prune \
        -o -type f -printf '%P\n' | sort | awk -v list="$LIST" -v endings="[.]($1)\$" -v interpreters="${2-}" '
        BEGIN { while ((getline <list) > 0) old[$1] }
        $0 in old { next }
        $0 ~ endings { print; next }
        interpreters != "" {
            if ((getline first <$0) > 0 && first ~ "^#!(.*[/ ])?(" interpreters ")( |$)") print
            close($0)
        }'
}

# shellcheck disable=SC2016 # the dollars are awk's
mistakes() {
    rows '{ print $1 }' | while read -r path; do
        [ -f "$path" ] || echo "$path is gone. If it was moved or removed, run 'git add' and then 'make lint-moved'"
    done
    rows 'seen[$NF]++ { print $NF " has two rows: only one part of a file that was split is old" }'
    if has_history; then
        rows -v release="$RELEASE" -v git="git ls-tree -r --name-only $RELEASE" '
            BEGIN { while ((git | getline) > 0) had[$0] }
            !($NF in had) { print $NF " is not in " release ": a new file gets no row" }'
    fi
}

# shellcheck disable=SC2016
follow() {
    grep '^#' "$LIST"
    rows -v git="git diff -l0 -M30% --name-status --diff-filter=R $RELEASE" '
        BEGIN { while ((git | getline) > 0) moved[$2] = $3 }
        (getline line <$1) >= 0 { close($1); print; next }
        $NF in moved { print moved[$NF], $NF; next }
        { print "lint-moved: " $1 " is removed" >"/dev/stderr" }'
}

case ${1-} in
c) new_files 'c|h' ;;
python) new_files py 'python[0-9.]*' ;;
shell) new_files 'sh|bash' 'sh|bash|dash' ;;
check)
    found=$(mistakes)
    [ -z "$found" ] || {
        echo "$found" | sed "s,^,$LIST: ," >&2
        exit 1
    }
    ;;
follow)
    has_history || {
        echo "lint-moved: commit $RELEASE is not here. Put the new path in front of the old one in $LIST" >&2
        exit 1
    }
    followed=$(follow)
    echo "$followed" >"$LIST"
    ;;
*)
    sed -n '2,6s/^# \{0,1\}//p' "$0" >&2
    exit 2
    ;;
esac
