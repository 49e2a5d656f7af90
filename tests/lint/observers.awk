# observers.awk - finds a function of src/pg/status from which a change of a file can be reached. Reads `objdump -dr` of
# the objects, whose names begin with `top`. A function reaches those that it calls, and those whose address it takes.

BEGIN {
    # A change that is to last needs one of these too, if it begins with open() and write().
    split("unlink unlinkat remove rename renameat renameat2 link linkat symlink symlinkat mkdir mkdirat rmdir creat " \
          "truncate ftruncate fsync fdatasync chmod fchmod fchmodat mkstemp mkostemp pwrite sendfile " \
          "copy_file_range syncfs posix_fallocate", names, " ")
    for (i in names)
        changes[names[i]] = changes[names[i] "64"] = 1
}

function refer(name) {
    sub(/[-+]0x[0-9a-f]+$/, "", name)
    if (name != within)
        targets[file ":" within] = targets[file ":" within] " " name
}

# The way from this function to a change; "": there is none.
function way(node,    list, count, i, next_node, found, own) {
    if (node in seen)
        return ""
    seen[node] = 1
    own = node
    sub(/:.*/, "", own)
    count = split(targets[node], list, " ")
    for (i = 1; i <= count; i++) {
        if (list[i] in changes)
            return node " -> " list[i]
        next_node = (own ":" list[i]) in defined ? own ":" list[i] : home[list[i]]
        found = next_node ? way(next_node) : ""
        if (found)
            return node " -> " found
    }
    return ""
}

/file format/ {
    file = substr($1, length(top) + 1)
    sub(/\.o:$/, "", file)
}

/^[0-9a-f]+ <.*>:$/ {
    within = substr($2, 2, length($2) - 3)
    defined[file ":" within] = 1
    home[within] = file ":" within
    if (file ~ /^pg\/status\//)
        observers[++observer_count] = file ":" within
    next
}

# An instruction with a relocation shows the address after it, which may be the next function's.
/^[ \t]+[0-9a-f]+: R_/ {
    pending = ""
    refer($3)
    next
}

{
    if (pending)
        refer(pending)
    pending = match($0, /<[^+>]*>$/) ? substr($0, RSTART + 1, RLENGTH - 2) : ""
}

END {
    for (i = 1; i <= observer_count; i++) {
        path = way(observers[i])
        if (path) {
            print "observers: " path > "/dev/stderr"
            failed = 1
        }
    }
    if (failed || observer_count == 0)
        exit 1
    print "observers: none of the " observer_count " functions of src/pg/status can change a file"
}
