# SPDX-License-Identifier: MIT
# Adds the names of a kind that begin as the word does; of the cell of --home, if that is given.
_pactfs_names() {
    local name home= i
    for ((i = 2; i + 1 < COMP_CWORD; i++)); do
        [ "${COMP_WORDS[i]}" = --home ] && home=${COMP_WORDS[i + 1]}
    done
    while IFS= read -r name; do
        [[ $name == "$word"* ]] && COMPREPLY+=("$(printf %q "$name")")
    done < <("${COMP_WORDS[0]/#\~/$HOME}" complete "$1" ${home:+--home "${home/#\~/$HOME}"} 2>/dev/null)
}
_pactfs() {
    local word=${COMP_WORDS[COMP_CWORD]} command=${COMP_WORDS[1]} options=
    COMPREPLY=()
    if [ "$COMP_CWORD" = 1 ]; then
        mapfile -t COMPREPLY < <(compgen -W 'up down status doctor explain scrub mount umount handover sync clean checkpoint serve init
            invite join nodes where ring s3 leave quarantine disk volume quota snapshot restore trash salvage versions cache unsent take conflicts agree certificates web txn backup records apply run jobs group token demo check record sim top metrics log help --help --version' -- "$word")
        return
    fi
    case $command in
    up) options='--mount --cache --allow-other --nosuid --nodev --noexec --rebuild-index --rescue-registry --dry-run --listen --log --slow --json --help' ;;
    serve) options='--mount --last-mount --cache --allow-other --nosuid --nodev --noexec --rebuild-index --log --slow --help' ;;
    top) options='--sort --home --json --help' ;;
    metrics) options='--home --help' ;;
    log) options='--log --slow --home --help' ;;
    scrub) options='--files --snapshots --home --json --help' ;;
    status | doctor | explain | clean) options='--home --json --help' ;;
    mount) options='--all --at --committed --syncfs --cache --home --allow-other --nosuid --nodev --noexec --help' ;;
    txn) options='--retry --timeout --home --help' ;;
    backup) options='--restore --list --check --keep --full --key --encrypt --seal --state --at --only --volume --replace --create --files-only --dry-run --home --json --help' ;;
    group) options='--order --members --follow --no-history --keep --buffer --force --home --json --help' ;;
    run) options='--on --near --needs --with --env --checkpoint --detach --serve --allow --slots --idle --idle-after --busy-if --bind --home --json --help' ;;
    jobs) options='--why --log --wait --cancel --move --on --remove --json --dry-run --help' ;;
    token) options='--wait --timeout --json --help' ;;
    down) options='--force --dry-run --help' ;;
    handover) options='--all --force --home --dry-run --help' ;;
    umount) options='--force --home --dry-run --help' ;;
    init) options='--listen --name --rack --cell --etcd --etcd-tls --no-start --json --help' ;;
    join) options='--listen --name --rack --no-start --json --help' ;;
    invite) options='--client --administrator --guest --volume --minutes --days --name --uid --home --json --help' ;;
    nodes) options='--where --zone --home --json --help' ;;
    where) options='--trace --home --json --help' ;;
    snapshot) options='--mkdir --home --json --dry-run --help' ;;
    salvage) options='--volume --rebuild-index --json --help' ;;
    leave | ring) options='--dry-run --home --json --help' ;;
    quarantine) options='--yes --dry-run --home --json --help' ;;
    trash | agree | apply) options='--home --json --help' ;;
    disk) options='--dry-run --home --json --help' ;;
    s3) options='--endpoint --bucket --prefix --region --keys --encryption-key --no-encryption --force --dry-run --home --json --help' ;;
    unsent) options='--recover --discard --home --json --dry-run --help' ;;
    cache) options='--clear --recover --discard --force --home --json --dry-run --help' ;;
    records) options='--stdin --raw --from --to --prefix --limit --header --no-header --key --separator --no-quotes --skip --timeout --json --dry-run --help' ;;
    take) options='--off --list --machines --gone --dry-run --force --home --json --help' ;;
    conflicts) options='--forget --keep --merge --dry-run --home --json --help' ;;
    restore) options='--at --over --dry-run --home --help' ;;
    versions) options='--show --restore --all --home --json --dry-run --help' ;;
    certificates) options='--revoke --guests --home --json --dry-run --help' ;;
    web) options='--listen --certificate --token --revoke --foreground --home --json --dry-run --help' ;;
    volume) options='--contract --on --where --ldif --map --node --from --to --force --cancel --release --dry-run --yes --watch --home --json --help' ;;
    quota) options='--user --group --files --home --json --help' ;;
    demo) options='--contract --nodes --mounts --deaf --mute --dir --mount --keep --json --dry-run --help' ;;
    check) options='--promise --all --svg --steps --promises --json --help' ;;
    record) options='--workload --clients --keys --operations --seconds --seed --fsync --sessions --keep --output --help' ;;
    sim) options='--contract --seeds --seed --jobs --set --minutes --hours --patience --transcript --trace --history --svg --no-shrink
        --keep-going --list --json --help' ;;
    help) options='up down status doctor explain scrub mount umount handover sync clean checkpoint serve init invite join nodes where ring s3 leave quarantine disk volume quota snapshot restore trash
        versions cache unsent take conflicts
        agree certificates web txn backup records apply run jobs group token demo check record sim top metrics log' ;;
    *) options='--help' ;;
    esac
    local before=${COMP_WORDS[COMP_CWORD - 1]} plain=() i
    for ((i = 2; i < COMP_CWORD; i++)); do
        case ${COMP_WORDS[i]} in
        --home | --on | --where | --map | --node | --from | --to | --contract | --at | --retry | --timeout | --keep | --key | --state | --only | --volume | --log | --slow | --sort) ((i++)) ;;
        -*) ;;
        *) plain+=("${COMP_WORDS[i]}") ;;
        esac
    done
    if [[ $before == --on || $before == --node ]]; then
        _pactfs_names nodes
    elif [ "$before" = --contract ]; then
        compopt -o filenames 2>/dev/null
        mapfile -t COMPREPLY < <(compgen -f -- "$word")
        _pactfs_names presets
        [ "$command" = demo ] && _pactfs_names keys
    elif [ "$before" = --checkpoint ]; then
        mapfile -t COMPREPLY < <(compgen -W 'criu USR1 USR2 TERM INT HUP' -- "$word")
    elif [ "$before" = --log ] && [ "$command" != jobs ]; then
        mapfile -t COMPREPLY < <(compgen -W 'error info debug' -- "$word")
    elif [ "$before" = --order ]; then
        mapfile -t COMPREPLY < <(compgen -W 'fifo causal sequencer agreed' -- "$word")
    elif [ "$before" = --sort ]; then
        mapfile -t COMPREPLY < <(compgen -W 'operations time read written longest' -- "$word")
    elif [ "$before" = --workload ]; then
        mapfile -t COMPREPLY < <(compgen -W 'register list set counter bank tree locks' -- "$word")
    elif [[ $before == --where || $before == --map ]]; then
        return
    elif [ ${#plain[@]} = 0 ] && [ "$command" = ring ] && [[ $word != -* && $before != --home ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'invite join show leave' -- "$word")
    elif [ "$command" = disk ] && [[ $word != -* && $before != --home ]]; then
        [ ${#plain[@]} = 0 ] && mapfile -t COMPREPLY < <(compgen -W 'list add remove' -- "$word")
        [[ ${plain[*]} == add || ${plain[*]} == remove ]] && mapfile -t COMPREPLY < <(compgen -d -- "$word")
    elif [ ${#plain[@]} = 0 ] && [ "$command" = s3 ] && [[ $word != -* && $before != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'add set list remove key' -- "$word")
    elif [ "$command" = nodes ] && [[ $word != -* && $before != --home ]]; then
        [ ${#plain[@]} = 0 ] && mapfile -t COMPREPLY < <(compgen -W label -- "$word")
        [ "${plain[*]}" = label ] && _pactfs_names nodes
    elif [ ${#plain[@]} = 0 ] && [ "$command" = quarantine ] && [[ $word != -* && $before != --home ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'list mount purge' -- "$word")
    elif [ "$command" = leave ] && [[ $word != -* ]]; then
        _pactfs_names nodes
    elif [ ${#plain[@]} = 0 ] && [ "$command" = volume ] && [[ $word != -* && $before != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'create list show set label delete restore purge move rescue' -- "$word")
    elif [[ $before == --user || $before == --group ]]; then
        mapfile -t COMPREPLY < <(compgen -A "${before#--}" -- "$word")
    elif [[ $command == snapshot || $command == trash ]] && [[ $word != -* && $before != --home ]]; then
        [[ $command == snapshot && ${#plain[@]} == 0 ]] && mapfile -t COMPREPLY < <(compgen -W 'list delete' -- "$word")
        [[ ${#plain[@]} == 0 || ${plain[0]} == list || ${plain[0]} == delete ]] && _pactfs_names volumes
    elif [ "$COMP_CWORD" = 2 ] && [ "$command" = records ] && [[ $word != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'put get delete scan load' -- "$word")
    elif [ "$COMP_CWORD" = 2 ] && [ "$command" = demo ] && [[ $word != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'kill stop cont cut slow corrupt heal status down' -- "$word")
    elif [ "$command" = volume ] && [ ${#plain[@]} = 1 ] && [[ $word != -* && $before != -* ]]; then
        [[ ${plain[0]} == create || ${plain[0]} == list ]] || _pactfs_names volumes
    elif [ "$command" = volume ] && [ "${plain[0]}" = move ] && [[ $word != -* && $before != -* ]]; then
        _pactfs_names nodes
    elif [ "$command" = volume ] && [ ${#plain[@]} -gt 1 ] && [[ ${plain[0]} != label && $word != -* && $before != --contract && $before != --home ]]; then
        compopt -o nospace
        _pactfs_names keys
    elif [[ $command == check || $command == sim || $command == versions || $command == apply || $command == records || ($command == take && ${#plain[@]} -gt 0) ]] && [[ $word != -* ]]; then
        compopt -o filenames
        mapfile -t COMPREPLY < <(compgen -f -- "$word")
        [ "$command" = sim ] && _pactfs_names scenarios
    elif [ "$command" = help ] || [[ $word == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$options" -- "$word")
    else
        compopt -o filenames
        mapfile -t COMPREPLY < <(compgen -d -- "$word")
        case $command in
        mount | where | explain | scrub | clean | backup | cache | take | conflicts | agree | top | metrics | log) [[ $before == -* || ${#plain[@]} -gt 0 ]] || _pactfs_names volumes ;;
        umount | handover | txn) [[ $before == -* ]] || _pactfs_names mounts ;;
        quota)
            [ ${#plain[@]} = 0 ] && mapfile -t -O ${#COMPREPLY[@]} COMPREPLY < <(compgen -W 'set remove' -- "$word")
            _pactfs_names mounts
            ;;
        esac
    fi
}
complete -F _pactfs pactfs
