/* SPDX-License-Identifier: MIT
 *
 * data.c: options and help of the commands for the files in a volume: quotas, past states,
 * transactions, offline work.
 */
#include "cli/command_cache.h"
#include "cli/command_salvage.h"
#include "cli/commands/private.h"
#include "cli/unsent/unsent.h"
#include "core/rule/rule.h"

static const struct option for_quota[] = {
    {"--user", "anna"}, {"--group", "staff"}, {"--files", "100000"}, HOME_OPTION, JSON, HELP, END};
static const struct option for_take[] = {{"--off", NULL},
                                         {"--list", NULL},
                                         {"--machines", NULL},
                                         {"--gone", "alpha"},
                                         {"--dry-run", NULL},
                                         FORCE,
                                         HOME_OPTION,
                                         JSON,
                                         HELP,
                                         END};
static const struct option for_cache[] = {{"--clear", NULL},
                                          {"--recover", "5f3a9c01"},
                                          {"--discard", "5f3a9c01"},
                                          FORCE,
                                          HOME_OPTION,
                                          JSON,
                                          DRY_RUN,
                                          HELP,
                                          END};
static const struct option for_unsent[] = {
    {"--recover", "5f3a9c01"}, {"--discard", "5f3a9c01"}, HOME_OPTION, JSON, DRY_RUN, HELP, END};
static const struct option for_records[] = {{"--stdin", NULL},
                                            {"--raw", NULL},
                                            {"--from", "bolt"},
                                            {"--to", "nut"},
                                            {"--prefix", "bolt"},
                                            {"--limit", "100"},
                                            {"--header", NULL},
                                            {"--no-header", NULL},
                                            {"--key", "part"},
                                            {"--separator", "';'"},
                                            {"--no-quotes", NULL},
                                            {"--skip", "2"},
                                            {"--timeout", "60"},
                                            JSON,
                                            DRY_RUN,
                                            HELP,
                                            END};
static const struct option for_conflicts[] = {{"--forget", NULL},
                                              {"--keep", "beside"},
                                              {"--merge", "text"},
                                              {"--dry-run", NULL},
                                              HOME_OPTION,
                                              JSON,
                                              HELP,
                                              END};
static const struct option for_backup[] = {{"--restore", NULL},
                                           {"--list", NULL},
                                           {"--check", NULL},
                                           {"--keep", "30"},
                                           {"--full", NULL},
                                           {"--key", "~/backup.key"},
                                           {"--encrypt", NULL},
                                           {"--seal", NULL},
                                           {"--state", "~/work.state"},
                                           {"--at", "'2d ago'"},
                                           {"--only", "thesis/chapter1"},
                                           {"--volume", "work"},
                                           {"--replace", NULL},
                                           {"--create", "work"},
                                           {"--files-only", NULL},
                                           {"--dry-run", NULL},
                                           HOME_OPTION,
                                           JSON,
                                           HELP,
                                           END};
static const struct option for_salvage[] = {
    {"--volume", "work"}, REBUILD_INDEX, {"--ready-fd", "3"}, JSON, HELP, END};
static const struct option for_snapshot[] = {
    {"--mkdir", "root"}, HOME_OPTION, JSON, DRY_RUN, HELP, END};
static const struct option for_restore[] = {
    {"--at", "'10m ago'"}, {"--over", NULL}, {"--dry-run", NULL}, HOME_OPTION, HELP, END};
static const struct option for_versions[] = {
    {"--show", "3"}, {"--restore", "3"}, {"--all", NULL}, HOME_OPTION, JSON, DRY_RUN, HELP, END};
static const struct option for_txn[] = {
    {"--retry", "10"}, {"--timeout", "60"}, HOME_OPTION, HELP, {"--", "COMMAND"}, END};

const struct command data_commands[] = {
    {"quota",
     "quota DIR|VOLUME [--user NAME|--group NAME]\n"
     "       quota set DIR|VOLUME [SIZE] [--files N] [--user NAME|--group NAME]\n"
     "       quota remove DIR|VOLUME [--user NAME|--group NAME]",
     "quotas and usage of directories, users and groups",
     "Without a verb it lists usage and quotas; for a directory, the quota that applies to it\n"
     "and your own. set: limits a directory tree to SIZE and N files; with --user or --group,\n"
     "all files of that owner in the volume. A call that would exceed a quota gets EDQUOT.\n"
     "Existing files are counted while the volume stays in use. Root and the owner of the\n"
     "volume's root directory may set quotas. VOLUME is a volume of the cell, mounted here or\n"
     "not.\n"
     "\n"
     "  pactfs quota ~/work\n"
     "  pactfs quota set ~/work/films 100G\n"
     "  pactfs quota set work --user anna 10G --files 100000\n"
     "  pactfs quota remove ~/work/films",
     for_quota, 1, 3, command_quota},
    {"snapshot",
     "snapshot VOLUME NAME [--home HOME] [--json]\n"
     "       snapshot list VOLUME\n"
     "       snapshot delete VOLUME NAME\n"
     "       snapshot VOLUME --mkdir root|anywhere",
     "take, list and delete named snapshots of a volume",
     "A snapshot is instant, whatever the size of the volume. Data that is overwritten or\n"
     "deleted afterwards takes space until you delete the snapshot. (snapshot create VOLUME NAME\n"
     "is the same, for a volume that is called 'list'.)\n"
     "--mkdir: in which .snapshots directories of a mount mkdir takes a snapshot and rmdir\n"
     "deletes one. New volumes have root; those made by 0.1 or 0.2 have anywhere.\n" CELL_HOME "\n"
     "\n"
     "  pactfs snapshot work before-upgrade\n"
     "  pactfs mount --at before-upgrade work ~/then\n"
     "  pactfs snapshot delete work before-upgrade",
     for_snapshot, 1, 3, command_snapshot},
    {"restore", "restore PATH --at TIME|SNAPSHOT [--over] [--dry-run] [--home HOME]",
     "restore a file or a tree from a snapshot or an earlier time",
     "PATH is, or was, in a mounted volume. If it no longer exists, it is restored in place.\n"
     "Otherwise the old state is restored next to it, as PATH.SNAPSHOT or PATH.TIME.\n"
     "--over changes PATH back in place and deletes what was added since; if that is\n"
     "interrupted, run it again. A tree is restored with owners, modes, times, attributes and\n"
     "links. TIME is as for pactfs mount. --dry-run: lists what would be removed or overwritten.\n"
     "\n"
     "  pactfs restore ~/work/thesis --at '1h ago'\n"
     "  pactfs restore ~/work/thesis --at before-upgrade --over",
     for_restore, 1, 1, command_restore},
    {"trash", "trash VOLUME [--home HOME] [--json]", "list deleted files that can be restored",
     "Lists the files and directories that were deleted from the volume, latest first, as far\n"
     "back as its contract keeps versions: path, size, time, and the --at for pactfs restore.\n"
     "You see your own; root sees all.\n" CELL_HOME "\n"
     "\n"
     "  pactfs trash work",
     for_cell, 1, 1, command_trash},
    {"versions",
     "versions FILE [--all] [--home HOME] [--json]\n"
     "       versions FILE --show VERSION\n"
     "       versions FILE --restore VERSION",
     "list, show and restore earlier versions of a file",
     "FILE is, or was, in a mounted volume. With versions = close in the contract, each close\n"
     "after a write makes a version; the list has its number, time, size, machine and parent\n"
     "version. With versions = write, a version is a state that lasted at least a second, and\n"
     "has a time instead of a number. The latest 50 are listed; --all lists all. --show writes\n"
     "one to standard output. --restore makes it the newest version and keeps the others.\n"
     "\n"
     "  pactfs versions ~/work/thesis.odt\n"
     "  pactfs versions ~/work/thesis.odt --show 3 > old.odt\n"
     "  pactfs versions ~/work/thesis.odt --restore 3",
     for_versions, 1, 1, command_versions},
    {"backup",
     "backup VOLUME TARGET|- [--keep N] [--full] [--at NAME|TIME] [--state FILE]\n"
     "              [--key FILE|--encrypt] [--dry-run]\n"
     "       backup --restore TARGET|- DIR [--at TIME] [--only PATH] [--replace]\n"
     "              [--volume NAME] [--create NAME|--files-only] [--key FILE|--encrypt]\n"
     "              [--dry-run]\n"
     "       backup --list|--check TARGET [--key FILE|--encrypt]",
     "make, list, verify and restore full and incremental backups",
     "VOLUME is a volume of the cell, the home of a local volume, or a mount point.\n"
     "TARGET is a directory for backups only: on another disk, or in a mount of another cell's\n"
     "volume. Several volumes can share one. -: standard output or input.\n"
     "--keep: keeps the N newest backups, and deletes older ones when that frees space.\n"
     "--full: a full backup instead of an incremental one. --at: backs up a snapshot, or a\n"
     "time of which the volume still has versions.\n"
     "--key: encrypts with the key in FILE; --encrypt (or --seal): with a passphrase that it\n"
     "asks for.\n"
     "--state: records in FILE what went to standard output, so that the next backup is\n"
     "incremental.\n"
     "--restore: into DIR, keeping the files that exist there; --replace: overwrites files of\n"
     "the same name. --at: the last backup made by TIME; --only: one file or directory;\n"
     "--volume: which volume, if TARGET has several. TARGET can also be one backup's file.\n"
     "If DIR is an empty volume, it also gets the backup's contract, quotas and labels, unless\n"
     "you add --files-only. --create: first creates that volume, and mounts it at DIR.\n"
     "--dry-run: lists the files that exist in DIR, or the backups that --keep lets go.\n"
     "Exit code 4: an older backup was restored, because a newer one cannot be read.\n"
     "--check: reads and verifies all backups. Exit code 4: damage was found.\n"
     "\n"
     "  pactfs backup work /media/usb/backups --keep 30\n"
     "  pactfs backup --restore /media/usb/backups ~/restored --only thesis --at '2d ago'\n"
     "  pactfs backup work - | ssh other 'cat > work.pactfs'\n"
     "  pactfs backup --check /media/usb/backups",
     for_backup, 0, 2, command_backup},
    {"salvage", "salvage DIR... MOUNT [--volume NAME] [--rebuild-index] [--json]",
     "mount stopped replicas read-only, without a cell",
     "Each DIR is a home, a data disk, a replica's directory or a quarantine entry. Nothing in\n"
     "them is changed. The newest replica is mounted, with its chunks and .snapshots; the others\n"
     "supply what it cannot read. Their nodes cannot start until pactfs umount MOUNT.\n"
     "--volume: the name or UUID, if the directories hold several volumes.\n"
     "--rebuild-index: ignores the stored index, as when that is missing or damaged, and builds\n"
     "a temporary one in $TMPDIR or /var/tmp.\n"
     "Exit code 4: the volume is mounted, but a part of it is known to be missing.\n"
     "\n"
     "  pactfs salvage /media/disk1/pactfs /media/disk2/pactfs ~/rescued --volume work",
     for_salvage, 2, SALVAGE_WORDS_MAX, command_salvage},
    {"txn", "txn [--retry N] [--timeout S] [--home HOME] MOUNT... -- COMMAND...",
     "run a command as a transaction: all of its changes, or none",
     "MOUNT is the mount point of a cell's volume. COMMAND and its children see the volume as\n"
     "it is now, plus their own changes. Others see the changes when COMMAND exits with code 0,\n"
     "all at once. Any other exit code aborts the transaction and is passed on. Only the files\n"
     "under MOUNT are covered: see pactfs explain VOLUME and docs/guides/transactions.md. Several\n"
     "MOUNTs, of different volumes of one cell, commit atomically together.\n"
     "--retry: runs COMMAND again, up to N times, when others have changed what it read.\n"
     "--timeout: aborts after S seconds (exit code 124).\n"
     "Exit code 75: aborted by a conflict; it can be tried again. 74: it is not known whether\n"
     "the transaction has committed.\n"
     "\n"
     "  pactfs txn ~/work -- tar -x -C ~/work/site -f site.tar\n"
     "  pactfs txn ~/work ~/archive -- mv ~/work/2025 ~/archive/\n"
     "  pactfs txn --retry 20 ~/work -- sh -c 'n=$(cat n); echo $((n + 1)) > n'",
     for_txn, 1, 64, command_txn},
    {"records",
     "records put|get|delete FILE KEY [VALUE|--stdin|--raw] [--timeout S] [--json]\n"
     "       records scan FILE [--from KEY] [--to KEY] [--prefix TEXT] [--limit N]\n"
     "       records load FILE [TABLE] [--header|--no-header] [--key COLUMN]\n"
     "                    [--separator C] [--no-quotes] [--skip N]",
     "store and read records by key, in an indexed file",
     "FILE is an SQLite database with the table records(key, value); put and load create it.\n"
     "Several machines can use it at once, also inside pactfs txn. Each command is one\n"
     "transaction. put --stdin reads the value, and get --raw prints it without a line end.\n"
     "scan prints TSV in key order; --from and --to are included. load reads CSV or TSV from\n"
     "TABLE or standard input. Its first column, or that of --key, is the key. It detects the\n"
     "separator and the encoding; after an error nothing has changed. See docs/guides/records.md.\n"
     "Exit code 75: the file stayed locked for --timeout (60) seconds. 74: it is not known\n"
     "whether the change has committed.\n"
     "\n"
     "  pactfs records put ~/work/stock.db bolt-m4 250\n"
     "  pactfs records load ~/work/stock.db stock.csv --header\n"
     "  pactfs records scan ~/work/stock.db --from bolt --to nut",
     for_records, 1, 4, command_records},
    {"apply", "apply RULE DIR [WORD]... [--home HOME] [--json]",
     "an update with a dependency check and a merge procedure (Bayou)",
     "For volumes whose replicas accept changes during a network partition (replicate = bayou\n"
     "or gossip). RULE is a file with a short Lua program that reads and writes files in DIR\n"
     "and returns a result. If an earlier change by somebody else arrives later, each replica\n"
     "runs the program again and gets the same result: the second person to book a room gets\n"
     "the next one. The program receives the WORDs as '...'; see docs/guides/rules.md.\n"
     "It runs with the caller's permissions. If it fails, nothing is changed, and the exit code\n"
     "is 1.\n"
     "\n"
     "  pactfs apply book.lua ~/rooms/monday 9 Anna",
     for_cell, 2, 2 + RULE_WORDS_MAX, command_apply},
    {"take",
     "take VOLUME|DIR [PATH]... [--home HOME] [--json]\n"
     "       take --off VOLUME|DIR [PATH]... [--force|--dry-run]\n"
     "       take --list\n"
     "       take --machines VOLUME\n"
     "       take --gone MACHINE VOLUME",
     "hoard a volume for disconnected operation",
     "Keeps a complete, consistent copy of the volume on this machine. While the cell is\n"
     "unreachable, programs work on that copy; their changes are reintegrated afterwards. The\n"
     "contract needs apart = yes (preset offline). The command waits until the copy is\n"
     "complete; if you interrupt it, copying continues. pactfs status says when it is safe to\n"
     "disconnect.\n"
     "With PATHs, relative to the volume's root or in the mount, the copy has all names, but\n"
     "only the contents below these paths and of recently used files. Other files cannot be\n"
     "read offline. Later PATHs are added to the hoard.\n"
     "--off removes the copy; with PATHs, only their contents. It refuses while the copy has\n"
     "changes that are not reintegrated, unless --force discards them; --dry-run lists them.\n"
     "--list: the volumes that this machine hoards. --machines: the offline clients of a volume.\n"
     "--gone: declares that machine's copy permanently lost, so that the volume stops tracking\n"
     "what it has not seen.\n" CELL_HOME "\n"
     "\n"
     "  pactfs take work\n"
     "  pactfs take work thesis 'photos/last summer'\n"
     "  pactfs take --off work",
     for_take, 0, WORDS_MAX - 1, command_take},
    {"cache",
     "cache [VOLUME] [--clear] [--home HOME] [--json]\n"
     "       cache --recover ID FILE [--force]\n"
     "       cache --discard ID",
     "disk caches of whole files, and unpublished changes in them",
     "Lists this machine's caches of volumes with access = whole-file, and the changes that a\n"
     "killed mount or a failed close has left unpublished. It needs neither mount nor cell.\n"
     "--clear: deletes the cached files, but no unpublished changes.\n"
     "--recover: writes unpublished changes into FILE, and removes them from the cache. FILE is\n"
     "the original in the mount or a copy made with cp -p; if the whole file was saved, it can\n"
     "be a new file. --force: also if FILE is not the version that was changed.\n"
     "--discard: deletes unpublished changes.\n" CELL_HOME "\n"
     "\n"
     "  pactfs cache\n"
     "  pactfs cache --recover 5f3a9c01 ~/assets/scene.blend\n"
     "  pactfs cache --clear assets",
     for_cache, 0, 1, command_cache},
    {"unsent",
     "unsent [--home HOME] [--json]\n"
     "       unsent --recover ID DIR\n"
     "       unsent --discard ID",
     "changes that a mount answered and could not write back",
     "Lists the changes that this machine has kept because the volume did not take them: another\n"
     "machine changed the file, a lock was lost, space ran out, or this machine restarted.\n"
     "--recover: moves them into the new directory DIR. DIR/files gets each written file as the\n"
     "mounted volume has it, with the writes on top; DIR/changes lists all changes.\n"
     "--discard: deletes them.\n" CELL_HOME "\n"
     "\n"
     "  pactfs unsent\n"
     "  pactfs unsent --recover 5f3a9c01 ~/recovered",
     for_unsent, 0, 1, command_unsent},
    {"conflicts",
     "conflicts VOLUME [--home HOME] [--json]\n"
     "       conflicts --forget VOLUME [PATTERN]... [--dry-run]\n"
     "       conflicts --keep MACHINE|others|beside|named VOLUME PATTERN... [--dry-run]\n"
     "       conflicts --merge text|union|COMMAND VOLUME [PATTERN]... [--dry-run]",
     "list and resolve conflicts of offline or partitioned changes",
     "Lists concurrent changes that conflicted: time, machine, outcome and path. Of two versions\n"
     "of a file, the later keeps the name and the other becomes a conflict copy.\n"
     "--forget: removes conflicts from the list; with PATTERNs (file names, or paths from the\n"
     "volume's root), only those.\n"
     "--keep: keeps one version under the file's name and deletes the other: that of MACHINE;\n"
     "others: that of the machines that stayed connected; beside: the conflict copy; named: the\n"
     "one that has the name.\n"
     "--merge: merges the two versions. text: a three-way merge by lines, if no line was changed\n"
     "on both sides; union: keeps both sides' lines there. A COMMAND gets three files as its last\n"
     "arguments: the named version, the common ancestor (empty if it was not kept) and the\n"
     "conflict copy. It writes the result to standard output.\n"
     "--dry-run: says what would be deleted, merged or forgotten, and changes nothing.\n" CELL_HOME
     "\n"
     "\n"
     "  pactfs conflicts work\n"
     "  pactfs conflicts --merge text work '*.md' '*.c'\n"
     "  pactfs conflicts --merge 'git merge-file -p' work\n"
     "  pactfs conflicts --keep alpha work '*.odt' --dry-run\n"
     "  pactfs conflicts --forget work",
     for_conflicts, 1, WORDS_MAX - 1, command_conflicts},
    {.name = NULL},
};
