# layers.awk - holds every include of src/ against the rules of its first file, layers.txt.

function complain(what) {
    printf "%s:%d: %s\n", FILENAME, FNR, what > "/dev/stderr"
    bad++
}

# "core/*" in a list stands for core and all folders below it.
function has(list, word) {
    if (index(" " list " ", " " word " ") > 0)
        return 1
    do {
        if (index(" " list " ", " " word "/* ") > 0)
            return 1
    } while (sub(/\/[^\/]*$/, "", word))
    return 0
}

function folder(path) {
    sub(/\/[^\/]*$/, "", path)
    return path
}

NR == FNR {
    sub(/#.*/, "")
    if (sub(/^SUBJECTS = */, ""))
        subjects = $0
    gsub(/SUBJECTS/, subjects)
    if (split($0, rule, /: */) == 2)
        for (i = split(rule[1], owners, " "); i > 0; i--)
            allowed[owners[i]] = rule[2]
    next
}

FNR == 1 {
    file = substr(FILENAME, length("src/") + 1)
    layer = folder(file)
    row = file in allowed ? file : layer
    files++
    if (!(layer in allowed))
        complain("layers.txt does not know the directory '" layer "'")
}

/^[ \t]*#[ \t]*include[ \t]*"/ {
    split($0, quoted, "\"")
    from = folder(quoted[2])
    if (from == quoted[2])
        complain("include \"" quoted[2] "\" names no directory of src/")
    else if (quoted[2] ~ /\/(private|parts)\.h$/ && from != layer)
        complain("\"" quoted[2] "\" is private to " from "/")
    else if (!has(allowed[row], from))
        complain(layer "/ may not include from " from "/: \"" quoted[2] "\"")
}

/^[ \t]*#[ \t]*include[ \t]*</ {
    name = $0
    sub(/^[^<]*/, "", name)
    sub(/>.*/, ">", name)
    for (prefix in allowed)
        if (substr(prefix, 1, 1) == "<" && index(name, prefix) == 1 && !has(allowed[prefix], layer))
            complain(layer "/ may not include " name)
}

END {
    if (bad)
        exit 1
    printf "layers: %d files keep to them\n", files
}
