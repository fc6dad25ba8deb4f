# SPDX-License-Identifier: MIT
# pactfs itself knows its commands: `pactfs complete line` prints the candidates for the last word of a line.
_pactfs() {
    local word=${COMP_WORDS[COMP_CWORD]} words=() candidate i
    # Bash splits words at = and :, so join them again.
    for ((i = 1; i <= COMP_CWORD; i++)); do
        if ((i > 1)) && [[ ${COMP_WORDS[i]} == [=:] || ${COMP_WORDS[i - 1]} == [=:] ]]; then
            words[-1]+=${COMP_WORDS[i]}
        else
            words+=("${COMP_WORDS[i]/#\~/$HOME}")
        fi
    done
    COMPREPLY=()
    while IFS=$'\t' read -r candidate _; do
        case $candidate in
        :files | :directories)
            compopt -o filenames 2>/dev/null
            mapfile -t -O ${#COMPREPLY[@]} COMPREPLY < <(compgen "-${candidate:1:1}" -- "$word")
            ;;
        :users | :groups) mapfile -t -O ${#COMPREPLY[@]} COMPREPLY < <(compgen "-${candidate:1:1}" -- "$word") ;;
        "$word"*) COMPREPLY+=("$candidate") ;;
        esac
    done < <("${COMP_WORDS[0]/#\~/$HOME}" complete line -- "${words[@]}" 2>/dev/null)
    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *= ]]; then
        compopt -o nospace 2>/dev/null
    fi
    return 0
}
complete -F _pactfs pactfs
