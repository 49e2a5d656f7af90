# Completion of rmctl for bash. rmctl itself says what may follow.
_rmctl() {
    local word
    COMPREPLY=()
    # Not "compgen -W", which would run a command in a word. Some words are names of folders that user postgres can make.
    while IFS=$'\t' read -r word _; do
        [[ $word == *[!A-Za-z0-9_.-]* || $word != "${COMP_WORDS[COMP_CWORD]}"* ]] || COMPREPLY+=("$word")
    done < <(rmctl debug complete "${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
}
complete -o default -F _rmctl rmctl
