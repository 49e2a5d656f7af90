# help.awk - prints the targets of the given makefiles for "make help", in groups.
#
# A target is listed if its line has a comment after "##". It belongs to the first group whose pattern matches its name.
function group(heading, names) {
    headings[++count] = heading
    patterns[count] = "^(" names ")$"
}

BEGIN {
    FS = ":.*## "
    group("Every day", "all|format|unit|stories|live|cluster|docs|check|test|clean")
    group("Get started and debug", "help|deps|demo|unit-gdb|compile_commands.json")
    group("Install and package", "install|uninstall|deb|rpm|tarball|dist|release")
    group("Fetch tools and servers", "deps-.*|pg[0-9].*")
    group("Search for faults", "(sim|soak|stops|fuzz|jepsen).*|.*[at]san")
    group("Longer tests", "test-.*")
    group("Measure and record", "bench.*|cover|manual-output")
    group("Check the sources and documents", ".*")
}

/^[a-z][a-z0-9 ._-]*:.*## / {
    for (i = 1; $1 !~ patterns[i]; i++)
        continue
    lines[i] = lines[i] sprintf("  %-22s %s\n", $1, $2)
}

END {
    for (i = 1; i <= count; i++)
        printf "%s%s:\n%s", (i > 1 ? "\n" : ""), headings[i], lines[i]
}
