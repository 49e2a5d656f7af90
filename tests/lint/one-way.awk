# one-way.awk - finds a file that goes round the layer for files, or round the runner of programs. Reads one-way.txt, then
# `nm -A -u` of the objects, whose names begin with `top`, and then the sources.

function complain(text) {
    print "one-way: " text > "/dev/stderr"
    failed = 1
}

function use(kind, file, what) {
    if ((kind, file) in allowed)
        allowed[kind, file] = 1
    else
        complain("src/" file " uses " what ": take " way[kind])
}

FILENAME == ARGV[1] {
    if ($1 == "kind") {
        kind = $2
        way[kind] = $3
    } else if ($1 == "calls") {
        for (i = 2; i <= NF; i++)
            kind_of[$i] = kind_of[$i "64"] = kind
    } else if (NF > 0 && $1 !~ /^#/) {
        allowed[kind, $1] = 0
        count[kind]++
    }
    next
}

FILENAME !~ /\.c$/ {
    file = substr($1, length(top) + 1)
    sub(/\.o:$/, ".c", file)
    if ($NF in kind_of)
        use(kind_of[$NF], file, $NF "()")
    next
}

match($0, /\{ "(\/bin\/|\/usr\/bin\/)?(cp|mv|rm|ln|mkdir|chmod|find|du|sync)", "/) {
    use("files", substr(FILENAME, length("src/") + 1), "the program " substr($0, RSTART + 2, RLENGTH - 5))
}

# A call that leaves one of the IDs as it is keeps a way back to root.
{
    for (rest = $0; match(rest, /(SYS_|__NR_)set[a-z]*[ug]id|(^|[^a-z_])set(e|re|res|fs)?[ug]id\([^)]+\)/); ) {
        call = substr(rest, RSTART, RLENGTH)
        rest = substr(rest, RSTART + RLENGTH)
        if (call !~ /setresuid\(user, user, user\)|setresgid\(group, group, group\)/)
            complain(FILENAME ":" FNR ": this call can keep a way back to root: take base/user.h")
    }
}

/path_of\("[^"]*([ =]|\\n)/ {
    complain(FILENAME ":" FNR ": that is no path: take text_of()")
}

END {
    for (entry in allowed)
        if (!allowed[entry]) {
            split(entry, part, SUBSEP)
            complain(part[2] " needs no entry for " part[1] ": remove it from " ARGV[1])
        }
    if (failed)
        exit 1
    print "one-way: " count["files"] " files ask the kernel for changes of files, and " count["programs"] " for processes"
}
