# circles.awk - finds files that call each other in a circle. Reads `nm -A` of all objects, whose names begin with `top`.
#
# Two files are in a circle when each can be reached from the other by calls. Pointers to functions do not count: through
# them a part tells its owner what has happened, and need not know it. A circle may not leave its folder of src/, and there
# is none in src/core, src/cli and the other folders named here.

BEGIN {
    split("base control control/requests daemon daemon/common daemon/hooks daemon/keepers daemon/membership " \
          "worker worker/restore worker/rewind worker/upgrade", names, " ")
    for (i in names)
        strict[names[i]] = 1
}

function top_folder(file) {
    sub(/\/.*/, "", file)
    return file
}

function folder(file) {
    sub(/\/[^\/]*$/, "", file)
    return file
}

function is_strict(file) {
    return top_folder(file) ~ /^(core|cli)$/ || folder(file) in strict
}

{
    colon = index($0, ":")
    file = substr($0, length(top) + 1, colon - length(top) - 3)
    count = split(substr($0, colon + 1), part, " ")
    if (!(file in known)) {
        known[file] = 1
        files[++file_count] = file
    }
    if (part[count - 1] == "U")
        needs[++need_count] = file " " part[count]
    else if (part[count - 1] ~ /^[TDBRVW]$/)
        defines[part[count]] = file
}

# All files that can be reached from this one.
function walk(start,    todo, at, i, next_files, n) {
    todo = 1
    stack[1] = start
    while (todo > 0) {
        at = stack[todo--]
        n = split(calls[at], next_files, " ")
        for (i = 1; i <= n; i++)
            if (!((start, next_files[i]) in reaches)) {
                reaches[start, next_files[i]] = 1
                stack[++todo] = next_files[i]
            }
    }
}

END {
    for (i = 1; i <= need_count; i++) {
        split(needs[i], need, " ")
        to = defines[need[2]]
        if (to != "" && to != need[1] && !((need[1], to) in seen)) {
            seen[need[1], to] = 1
            calls[need[1]] = calls[need[1]] " " to
        }
    }
    for (i = 1; i <= file_count; i++)
        walk(files[i])
    for (i = 1; i <= file_count; i++)
        for (j = i + 1; j <= file_count; j++) {
            left = files[i]
            right = files[j]
            if (!((left, right) in reaches) || !((right, left) in reaches))
                continue
            if (top_folder(left) == top_folder(right) && !is_strict(left) && !is_strict(right))
                continue
            print "src/" left ".c and src/" right ".c call each other in a circle" > "/dev/stderr"
            bad++
        }
    if (bad)
        exit 1
    printf "circles: %d files, and none where there may be none\n", file_count
}
