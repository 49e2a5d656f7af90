# references.awk - what comments and documents refer to exists. Reads src/, tests/ and the documents in one run.
#
#   R9                            in any file: the heading "R9: ..." in docs/internals/races.md
#   `lease_take()`                in every document: a function. PostgreSQL's have capitals, or begin with pg_
#   *unit* suite/test, test; suite    *sim* [plant, plant]    *live* scenario, scenario    there, too: a test
#   Status says "text"            in every document: a text of the program, in one string of src/
#   [text](file.md#heading)       in every document: the file and its heading
#   races.md, lease.c             in any file: a document or a source file
#
# Names are looked for up to the first word that continues the sentence.
# With -v links_only=1 only links are checked: for the installed manual, which has no sources beside it.

BEGIN {
    # Files of libraft and PostgreSQL.
    others = " raft.h client.c legacy.c uv_append.c uv_metadata.c syncrep.c timeline.c pg_control.h libpq-fe.h "
}

function complain(place, what) {
    print place ": " what > "/dev/stderr"
    bad++
}

# The anchor that a heading gets on GitHub.
function anchor(heading) {
    heading = tolower(heading)
    gsub(/[^a-z0-9 _-]/, "", heading)
    gsub(/ /, "-", heading)
    return heading
}

function note_rules(text,    name, before) {
    while (match(text, /R[0-9]+/)) {
        before = RSTART > 1 ? substr(text, RSTART - 1, 1) : " "
        name = substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
        if (before !~ /[A-Za-z0-9_]/ && text !~ /^[A-Za-z_]/ && !(name in cited))
            cited[name] = FILENAME ":" FNR
    }
}

# races.md, src/core/lease/lease.c: documents are told by their last name, and source files by the end of their path.
function note_files(text) {
    while (match(text, /[A-Za-z0-9_-]+\.md|([a-z0-9_-]+\/)*[a-z0-9_-]+\.[ch]/)) {
        if (substr(text, RSTART + RLENGTH, 1) !~ /[A-Za-z0-9_]/)
            mentions[++mention_count] = FILENAME ":" FNR "\t" substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
    }
}

function note_links(text,    target) {
    while (match(text, /\]\([^) ]+\)/)) {
        target = substr(text, RSTART + 2, RLENGTH - 3)
        text = substr(text, RSTART + RLENGTH)
        if (target !~ /^[a-z]+:/)
            links[++link_count] = FILENAME ":" FNR "\t" target
    }
}

# Paragraphs of the documents that name functions and tests, each as one line.
function end_paragraph() {
    if (paragraph != "")
        paragraphs[++paragraph_count] = begun "\t" paragraph
    paragraph = ""
}

FNR == 1 {
    end_paragraph()
    document = FILENAME ~ /\.md$/
    name = FILENAME
    do
        names[name] = 1
    while (sub(/^[^\/]*\//, "", name))
    suite = FILENAME
    if (!sub(/.*tests\/unit\/test_/, "", suite) || !sub(/\.c$/, "", suite))
        suite = ""
    else
        suites[suite] = 1
    in_tests = fenced = scenario = 0
    files[FILENAME] = 1
}

{
    note_rules($0)
}

!/^ *# *include/ && !fenced {
    note_files($0)
}

/[Dd]esign [0-9]/ {
    complain(FILENAME ":" FNR, "the design is not in the repository: name a rule of docs/internals/races.md, or a promise (G3)")
}

document && /^```/ {
    fenced = !fenced
}

document && !fenced {
    if (/^#+ /) {
        heading = $0
        sub(/^#+ /, "", heading)
        headings[FILENAME "#" anchor(heading)] = 1
        if (FILENAME ~ /docs\/internals\/races\.md$/ && match(heading, /^R[0-9]+:/))
            rules[substr(heading, 1, RLENGTH - 1)] = 1
    }
    note_links($0)
}

document {
    if (/^ *$/)
        end_paragraph()
    else if (paragraph == "")
        begun = FILENAME ":" FNR
    line = $0
    gsub(/^ +| +$/, "", line)
    paragraph = paragraph (paragraph == "" ? "" : " ") line
}

# The strings of the program. A string may go on in the next line.
FILENAME ~ /^src\// && /"/ {
    goes_on = /^ *"/ && FNR == string_line + 1
    line = $0
    while (match(line, /"([^"\\]|\\.)*"/)) {
        string_count += !goes_on
        strings[string_count] = strings[string_count] substr(line, RSTART + 1, RLENGTH - 2)
        line = substr(line, RSTART + RLENGTH)
        goes_on = 0
    }
    string_line = line ~ /^ *\\?$/ ? FNR : 0
}

# A definition or declaration: it begins at the margin.
!document && /^[a-z]/ && match($0, /[a-z][a-z0-9_]*\(/) {
    functions[substr($0, RSTART, RLENGTH - 1)] = 1
}

suite != "" && /struct unit_test tests\[\]/ {
    in_tests = 1
}

in_tests {
    line = $0
    while (match(line, /\{ "[^"]*"/)) {
        tests[suite "/" substr(line, RSTART + 3, RLENGTH - 4)] = 1
        line = substr(line, RSTART + RLENGTH)
    }
    if (/^};/)
        in_tests = 0
}

FILENAME ~ /plant\.h$/ && /PLANT\([A-Z_]+, "/ {
    split($0, quoted, "\"")
    plants[quoted[2]] = 1
}

/^@variant/ {
    split($0, quoted, "\"")
    scenarios[quoted[2]] = 1
}

/^@scenario/ {
    scenario = 1
}

scenario && /^def / {
    name = $2
    sub(/\(.*/, "", name)
    gsub(/_/, "-", name)
    scenarios[name] = 1
    scenario = 0
}

# The length of the test's name with which the text begins; 0: there is none. Sets named_suite.
function test_length(text,    name, suite_name, best, rest) {
    best = 0
    if (match(text, /^[a-z0-9_]+\//) && substr(text, 1, RLENGTH - 1) in suites)
        named_suite = substr(text, 1, RLENGTH - 1)
    for (name in tests) {
        suite_name = name
        sub(/\/.*/, "", suite_name)
        rest = substr(name, length(suite_name) + 2)
        if (index(text, name) == 1 && length(name) > best)
            best = length(name)
        else if ((named_suite == "" || named_suite == suite_name) && index(text, rest) == 1 && length(rest) > best)
            best = length(rest)
    }
    if (best == 0 && match(text, /^[a-z0-9_]+/) && substr(text, RLENGTH + 1, 1) != "/" &&
        substr(text, 1, RLENGTH) in suites) {
        best = RLENGTH
        named_suite = substr(text, 1, best)
    }
    return best
}

function scenario_length(text) {
    return match(text, /^[a-z0-9-]+/) && substr(text, 1, RLENGTH) in scenarios ? RLENGTH : 0
}

# A list of names, up to what is neither a comma nor a semicolon.
function check_list(place, kind, text,    known) {
    named_suite = ""
    for (;;) {
        known = kind == "unit" ? test_length(text) : scenario_length(text)
        if (known == 0) {
            complain(place, "no " kind " test begins like '" substr(text, 1, 60) "'")
            return
        }
        text = substr(text, known + 1)
        sub(/^ \([^)]*\)/, "", text)
        if (!sub(/^[,;] (and )?/, "", text) || text ~ /^\*/)
            return
    }
}

function check_tests(place, text, kind,    mark) {
    mark = "*" kind "* "
    while (index(text, mark)) {
        text = substr(text, index(text, mark) + length(mark))
        if (text !~ /^`/)
            check_list(place, kind, text)
    }
}

function check_plants(place, text,    count, names, i) {
    while (match(text, /\[[a-z, -]+\]/)) {
        count = split(substr(text, RSTART + 1, RLENGTH - 2), names, ", ")
        text = substr(text, RSTART + RLENGTH)
        for (i = 1; text !~ /^\(/ && i <= count; i++)
            if (!(names[i] in plants))
                complain(place, "no planted bug has the name '" names[i] "'")
    }
}

function check_functions(place, text,    name) {
    while (match(text, /`[a-z][a-z0-9_]*\(\)`/)) {
        name = substr(text, RSTART + 1, RLENGTH - 4)
        text = substr(text, RSTART + RLENGTH)
        if (!(name in functions) && name !~ /^pg_/)
            complain(place, "no function has the name '" name "()'")
    }
}

function check_status(place, text,    quoted, i) {
    while (match(text, /[Ss]tatus says "[^"]+"/)) {
        quoted = substr(text, RSTART + 13, RLENGTH - 14)
        text = substr(text, RSTART + RLENGTH)
        for (i = 1; i <= string_count && !index(strings[i], quoted); i++)
            ;
        if (i > string_count)
            complain(place, "the program has no text '" quoted "'")
    }
}

function check_link(place, target,    from, path, part) {
    from = place
    sub(/:[0-9]+$/, "", from)
    path = target
    part = sub(/#.*/, "", path) ? substr(target, length(path) + 2) : ""
    if (path == "") {
        path = from
    } else {
        if (sub(/[^\/]*$/, "", from))
            path = from path
        while (sub(/[^\/]+\/\.\.\//, "", path))
            ;
    }
    if (!(path in files) && system("test -e '" path "'") != 0)
        complain(place, "there is no file '" path "'")
    else if (path ~ /^docs\/man\//)
        complain(place, "a browser shows '" path "' as mdoc source: link to its entry in docs/reference/man-pages.md")
    else if (part != "" && !((path "#" part) in headings))
        complain(place, "there is no heading '#" part "' in " path)
}

END {
    end_paragraph()
    for (i = 1; i <= link_count; i++) {
        split(links[i], part, "\t")
        check_link(part[1], part[2])
    }
    if (links_only)
        exit bad > 0
    for (name in cited)
        if (!(name in rules))
            complain(cited[name], "docs/internals/races.md has no heading '" name ": ...'")
    for (i = 1; i <= mention_count; i++) {
        split(mentions[i], part, "\t")
        if (!(part[2] in names) && index(others, " " part[2] " ") == 0)
            complain(part[1], "there is no file '" part[2] "'")
    }
    for (i = 1; i <= paragraph_count; i++) {
        split(paragraphs[i], part, "\t")
        check_functions(part[1], part[2])
        check_status(part[1], part[2])
        check_tests(part[1], part[2], "unit")
        check_tests(part[1], part[2], "live")
        if (part[1] ~ /(races|proof)\.md:/)
            check_plants(part[1], part[2])
    }
    if (bad)
        exit 1
    printf "references: %d links, and what %d paragraphs name\n", link_count, paragraph_count
}
