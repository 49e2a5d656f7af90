# report-words.awk - prints the words of raftmgr's own messages as lines of C, for src/cli/report/redact.c.
# They are the words in string literals, and the names in .def files, which macros turn into strings.

function add_words(text,    count, i, parts) {
    gsub(/\\./, " ", text)
    gsub(/%[-0-9.*]*[lzj]*[a-zA-Z]/, " ", text)
    count = split(text, parts, /[^A-Za-z0-9_]+/)
    for (i = 1; i <= count; i++)
        if (parts[i] ~ /^[A-Za-z]/)
            words[parts[i]] = 1
}

/^ *(\/\*|\* |#include)/ { next }

FILENAME ~ /\.def$/ { add_words($0); next }

{
    rest = $0
    gsub(/'\\?"'/, "", rest)
    while (match(rest, /"([^"\\]|\\.)*"/)) {
        literal = substr(rest, RSTART + 1, RLENGTH - 2)
        rest = substr(rest, RSTART + RLENGTH)
        add_words(literal)
    }
}

END {
    for (word in words)
        printf "\"%s\",\n", word
}
