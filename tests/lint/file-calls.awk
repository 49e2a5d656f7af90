# file-calls.awk - finds a function of a library that raftmgrd calls, and of which nobody has said whether it can wait for a
# disk. Reads src/daemon/disk_wraps.def, then no-files.txt, then `nm -D -u` of the program.

FILENAME == ARGV[1] {
    if (split($0, part, /[()]/) == 3 && part[1] ~ /^WRAP/)
        wrapped[part[2]] = 1
    next
}

FILENAME == ARGV[2] {
    for (i = 1; i <= NF && $1 !~ /^#/; i++) {
        gsub(/\*/, ".*", $i)
        harmless["^" $i "$"] = 1
    }
    next
}

{
    sub(/@.*/, "", $NF)
    if ($NF in wrapped) {
        count++
        next
    }
    # The checked variant of a harmless function is harmless too.
    name = $NF
    sub(/^__(isoc[0-9]+_)?/, "", name)
    sub(/_chk$/, "", name)
    for (pattern in harmless)
        if (name ~ pattern && (pattern !~ /\*/ || tolower(name) !~ /file|load|_fp|fd$|path|dir/))
            next
    print "file-calls: raftmgrd calls " $NF "(): add it to " ARGV[1] " if it can touch a file, or else to " ARGV[2] > "/dev/stderr"
    failed = 1
}

END {
    if (failed || !count)
        exit 1
    print "file-calls: the lease thread stands in for " count " functions, and no other one touches a file"
}
