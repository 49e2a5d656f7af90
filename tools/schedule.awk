# schedule.awk - prints the rows of tests/schedule.txt that have `letter` as arguments for tools/tally.sh, except for the
# steps `without`, which have commas between them. The Makefile then expands their variables.

/^(#|$)/ {
    next
}

# make ignores the exit status. So a wrong row becomes an error of its own, and no step is lost unnoticed.
$1 !~ /^[T-][S-][B-][A-][C-]$/ || NF < 2 || /["#]/ {
    print "$(error " FILENAME ":" FNR ": expected five letters or hyphens, a step, and a command without double quotes or comments)"
    exit 1
}

index($1, letter) && !index("," without ",", "," $2 ",") {
    name = goal = $2
    sub(/&$/, "", goal)
    sub(/^[^ ]+ +[^ ]+ */, "")
    if (name == "wait" || name == "start")
        print name
    else
        print "\"" name "=" ($0 != "" ? $0 : "$(MAKE) --keep-going $(PARALLEL) " goal) "\""
}
