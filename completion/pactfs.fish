# SPDX-License-Identifier: MIT
# pactfs itself knows its commands: `pactfs complete line` prints the candidates for the last word of a line.
function __pactfs_candidates
    set -l words (string replace -r '^~' $HOME -- (commandline -opc))
    set -l word (commandline -ct)
    for candidate in ($words[1] complete line -- $words[2..] "$word" 2>/dev/null)
        switch $candidate
            case :files
                __fish_complete_path "$word"
            case :directories
                __fish_complete_directories "$word"
            case :users
                __fish_complete_users
            case :groups
                __fish_complete_groups
            case '*'
                printf '%s\n' $candidate
        end
    end
end
complete -c pactfs -f -a '(__pactfs_candidates)'
