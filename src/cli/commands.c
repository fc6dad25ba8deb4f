/* SPDX-License-Identifier: MIT
 *
 * commands.c: every command, what it takes, and examples.
 */
#include <string.h>

#include "admin/cell_client.h"
#include "automount/commands.h"
#include "backup/backup.h"
#include "cli/cli.h"
#include "cli/top/top.h"
#include "core/rule/rule.h"
#include "dashboard/web.h"

#define DEFAULTS                                                       \
    "HOME is the directory of the volume; without it, $PACTFS_HOME,\n" \
    "$XDG_DATA_HOME/pactfs or ~/.local/share/pactfs."

#define CELL_HOME                                                                    \
    "--home names the home of this machine in the cell; without it, $PACTFS_HOME,\n" \
    "$XDG_DATA_HOME/pactfs or ~/.local/share/pactfs."

/* clang-format off */
#define HOME_OPTION   {"--home", "~/cell"}
#define END           {NULL, NULL}
#define HELP          {"--help", NULL}
#define JSON          {"--json", NULL}
#define MOUNT         {"--mount", "./mnt"}
#define CACHE         {"--cache", "256M"}
#define ALLOW_OTHER   {"--allow-other", NULL}
#define FORCE         {"--force", NULL}
#define REBUILD_INDEX {"--rebuild-index", NULL}
#define LOG           {"--log", "debug"}
#define SLOW          {"--slow", "500ms"}
/* clang-format on */

static const struct option only_help[] = {HELP, END};
static const struct option for_cell[] = {HOME_OPTION, JSON, HELP, END};
static const struct option for_mount[] = {{"--at", "'10m ago'"},
                                          {"--committed", NULL},
                                          {"--all", NULL},
                                          HOME_OPTION,
                                          ALLOW_OTHER,
                                          HELP,
                                          END};
static const struct option for_names[] = {
    HOME_OPTION, {"--ready-fd", "3"}, {"--autofs", NULL}, ALLOW_OTHER, HELP, END};
static const struct option for_umount[] = {HOME_OPTION, FORCE, HELP, END};
static const struct option for_down[] = {FORCE, HELP, END};
static const struct option for_agent[] = {HOME_OPTION,
                                          {"--ready-fd", "3"},
                                          {"--at", "@1766309400"},
                                          {"--state", "7234803386777600001"},
                                          {"--snapshot", "before-upgrade"},
                                          {"--committed", NULL},
                                          {"--source", "lab/work"},
                                          {"--flags", "ro,nosuid"},
                                          {"--wait", "80"},
                                          ALLOW_OTHER,
                                          LOG,
                                          SLOW,
                                          HELP,
                                          END};
static const struct option for_init[] = {{"--listen", "10.0.0.1:4700"},
                                         {"--name", "alpha"},
                                         {"--cell", "lab"},
                                         {"--etcd", "https://10.0.0.9:2379"},
                                         {"--etcd-tls", "/etc/etcd/client"},
                                         {"--no-start", NULL},
                                         HOME_OPTION,
                                         JSON,
                                         HELP,
                                         END};
static const struct option for_join[] = {{"--listen", "10.0.0.2:4700"},
                                         {"--name", "beta"},
                                         {"--no-start", NULL},
                                         HOME_OPTION,
                                         JSON,
                                         HELP,
                                         END};
static const struct option for_invite[] = {{"--client", NULL},
                                           {"--administrator", NULL},
                                           {"--guest", NULL},
                                           {"--minutes", "30"},
                                           {"--days", "90"},
                                           {"--name", "course"},
                                           {"--uid", "1000"},
                                           HOME_OPTION,
                                           JSON,
                                           HELP,
                                           END};
static const struct option for_volume[] = {{"--contract", "strong"},
                                           {"--on", "1,2,3"},
                                           {"--node", "beta"},
                                           {"--yes", NULL},
                                           {"--watch", NULL},
                                           HOME_OPTION,
                                           JSON,
                                           HELP,
                                           END};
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
static const struct option for_conflicts[] = {{"--forget", NULL},
                                              {"--keep", "beside"},
                                              {"--merge", "text"},
                                              {"--dry-run", NULL},
                                              HOME_OPTION,
                                              JSON,
                                              HELP,
                                              END};
static const struct option for_where[] = {{"--trace", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_nodes[] = {{"--zone", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_web[] = {{"--listen", "10.0.0.1:4780"},
                                        {"--certificate", "web.pem"},
                                        {"--token", "token"},
                                        {"--revoke", NULL},
                                        {"--foreground", NULL},
                                        {"--ready-fd", "3"},
                                        HOME_OPTION,
                                        JSON,
                                        HELP,
                                        END};
static const struct option for_certificates[] = {
    {"--revoke", "1f3a"}, {"--guests", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_demo[] = {{"--contract", "strong"},
                                         {"--nodes", "5"},
                                         {"--mounts", "2"},
                                         {"--deaf", NULL},
                                         {"--mute", NULL},
                                         {"--dir", "~/demo-homes"},
                                         {"--mount", "./demo"},
                                         {"--keep", NULL},
                                         JSON,
                                         HELP,
                                         END};
static const struct option for_up[] = {MOUNT,
                                       JSON,
                                       ALLOW_OTHER,
                                       {"--rescue-registry", NULL},
                                       {"--listen", "10.0.0.9"},
                                       REBUILD_INDEX,
                                       CACHE,
                                       LOG,
                                       SLOW,
                                       HELP,
                                       END};
static const struct option for_serve[] = {MOUNT,
                                          {"--last-mount", NULL},
                                          ALLOW_OTHER,
                                          REBUILD_INDEX,
                                          {"--ready-fd", "3"},
                                          CACHE,
                                          LOG,
                                          SLOW,
                                          HELP,
                                          END};
static const struct option for_top[] = {{"--sort", "time"}, HOME_OPTION, JSON, HELP, END};
static const struct option for_metrics[] = {HOME_OPTION, HELP, END};
static const struct option for_log[] = {LOG, SLOW, HOME_OPTION, HELP, END};
static const struct option for_sim[] = {{"--seeds", "1-1000"},
                                        {"--seed", "7"},
                                        {"--jobs", "2"},
                                        {"--set", "clients=2"},
                                        {"--minutes", "5"},
                                        {"--hours", "8"},
                                        {"--patience", "60"},
                                        {"--transcript", NULL},
                                        {"--trace", NULL},
                                        {"--history", "run.jsonl"},
                                        {"--svg", "run.svg"},
                                        {"--no-shrink", NULL},
                                        {"--keep-going", NULL},
                                        {"--list", NULL},
#ifdef PACTFS_INSTRUMENTED
                                        {"--mutant", "log_skip_sync"},
                                        {"--marks", NULL},
                                        {"--list-mutants", NULL},
                                        {"--list-marks", NULL},
#endif
                                        JSON,
                                        HELP,
                                        END};
static const struct option for_check[] = {{"--promise", "serialisable"},
                                          {"--svg", "broken.svg"},
                                          {"--all", NULL},
                                          {"--promises", NULL},
                                          {"--steps", "200000000"},
                                          JSON,
                                          HELP,
                                          END};
static const struct option for_record[] = {{"--workload", "list"},
                                           {"--clients", "4"},
                                           {"--keys", "8"},
                                           {"--operations", "10000"},
                                           {"--seconds", "10"},
                                           {"--seed", "1"},
                                           {"--output", "run.history"},
                                           {"--fsync", NULL},
                                           {"--sessions", NULL},
                                           {"--transactions", NULL},
                                           {"--keep", NULL},
                                           HELP,
                                           END};

static const struct option for_backup[] = {{"--restore", NULL},
                                           {"--list", NULL},
                                           {"--check", NULL},
                                           {"--keep", "30"},
                                           {"--full", NULL},
                                           {"--key", "~/backup.key"},
                                           {"--seal", NULL},
                                           {"--state", "~/work.state"},
                                           {"--at", "'2d ago'"},
                                           {"--only", "thesis/chapter1"},
                                           {"--volume", "work"},
                                           {"--replace", NULL},
                                           HOME_OPTION,
                                           JSON,
                                           HELP,
                                           END};
static const struct option for_restore[] = {
    {"--at", "'10m ago'"}, {"--over", NULL}, HOME_OPTION, HELP, END};
static const struct option for_versions[] = {
    {"--show", "3"}, {"--restore", "3"}, {"--all", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_txn[] = {
    {"--retry", "10"}, {"--timeout", "60"}, HOME_OPTION, HELP, {"--", "COMMAND"}, END};

const struct command commands[] = {
    {"up",
     "up [HOME] [--mount DIR] [--cache SIZE] [--allow-other] [--rebuild-index] [--json]\n"
     "          [--rescue-registry] [--listen ADDR[:PORT]] [--log LEVEL] [--slow TIME]",
     "make or start a volume and mount it",
     "Starts one background process for the volume in HOME and returns when the volume\n"
     "is usable. A volume is made when there is none.\n" DEFAULTS "\n"
     "DIR is where it is mounted; without it, ./mnt. DIR is made when it is missing and\n"
     "the directory above it exists. Root's mounts are open to all users; others need\n"
     "--allow-other for that, and user_allow_other in /etc/fuse.conf.\n"
     "--cache is how much of the index may stay in memory, 64M by default.\n"
     "--rebuild-index makes the index again from the log: the way out when the index is\n"
     "damaged, or when a damaged record in the log stops the start (it is passed over).\n"
     "--rescue-registry is for a node of a cell that lost most members of its registry for\n"
     "good: this one goes on alone, and what only the others knew is lost.\n"
     "--listen is for one whose machine got another address.\n"
     "--log and --slow: see pactfs log --help.\n"
     "\n"
     "  pactfs up                        the default home, mounted at ./mnt\n"
     "  pactfs up ~/vol --mount ~/files\n"
     "  pactfs up ~/vol --cache 256M     for millions of files\n"
     "  pactfs up ~/vol --rebuild-index  after damage",
     for_up, 0, 1, command_up},
    {"down", "down [HOME] [--force]", "unmount and stop",
     "Unmounts, writes a checkpoint, ends the process.\n" DEFAULTS "\n"
     "Nothing running is no error. While programs use the mount it says which, and\n"
     "nothing ends; --force ends all the same: what they have written is kept, but they\n"
     "get errors from then on.\n"
     "\n"
     "  pactfs down ~/vol",
     for_down, 0, 1, command_down},
    {"status", "status [HOME] [--json]", "what runs and how it is doing",
     "Of a cell: this machine's node, its volumes and mounts.\n" DEFAULTS "\n"
     "A directory in a mounted volume will do as well.\n"
     "Exit code 3: the volume, or the node, is not running.\n"
     "\n"
     "  pactfs status --json ~/vol",
     for_cell, 0, 1, command_status},
    {"top", "top [VOLUME|DIR|HOME] [--sort ORDER] [--home HOME] [--json]",
     "who uses a volume, which files, and how slow it is",
     "Of VOLUME, of what is mounted at DIR, or of all that runs here for HOME: programs at\n"
     "mounts, machines at the node of the volume's primary. On a terminal it is renewed every\n"
     "two seconds; elsewhere it is printed once. --sort: by operations, time, read, written\n"
     "or longest.\n" DEFAULTS "\n"
     "\n"
     "  pactfs top\n"
     "  pactfs top work --sort time\n"
     "  pactfs top ~/files --json",
     for_top, 0, 1, command_top},
    {"metrics", "metrics [VOLUME|DIR|HOME] [--home HOME]", "figures for Prometheus",
     "Prints what the processes of this machine have counted, as Prometheus and others read\n"
     "it; docs/figures.md lists the figures.\n" DEFAULTS "\n"
     "\n"
     "  pactfs metrics\n"
     "  pactfs metrics /srv/cell > pactfs.prom.new && mv pactfs.prom.new pactfs.prom",
     for_metrics, 0, 1, command_metrics},
    {"log", "log [VOLUME|DIR|HOME] [--log LEVEL] [--slow TIME|off] [--home HOME]",
     "how much running processes write to their logs",
     "--log: error, info (the usual) or debug. --slow: a line for each operation that takes\n"
     "that long, with what it waited for; off: none. Without them it says what holds. It\n"
     "holds until the process ends. The log is HOME/log, HOME/mounts/ID.log for the mount of\n"
     "a cell's volume, and standard error, or systemd's journal, for pactfs serve.\n" DEFAULTS "\n"
     "\n"
     "  pactfs log ~/work --slow 500ms\n"
     "  pactfs log /srv/cell --log debug",
     for_log, 0, 1, command_log},
    {"explain", "explain VOLUME|[HOME] [--home HOME] [--json]",
     "a volume's promise in plain sentences",
     "Who sees a write when, what is on the disk when, what a crash leaves, and, of a\n"
     "cell's volume, which losses it survives and how its copies are.\n" DEFAULTS "\n"
     "A directory in a mounted volume will do as well.\n"
     "\n"
     "  pactfs explain ~/vol\n"
     "  pactfs explain work             the volume 'work' of the cell",
     for_cell, 0, 1, command_explain},
    {"scrub", "scrub VOLUME|[HOME] [--home HOME] [--json]", "verify every checksum",
     "Reads the whole volume, beside other work when it runs, read-only when it does\n"
     "not. Of a cell's volume: all copies; what is damaged is fetched anew from another.\n" DEFAULTS
     "\n"
     "Exit code 4: damage was found; each place is named.\n"
     "\n"
     "  pactfs scrub ~/vol",
     for_cell, 0, 1, command_scrub},
    {"mount",
     "mount [CELL/]VOLUME DIR [--at TIME|SNAPSHOT | --committed] [--home HOME] [--allow-other]\n"
     "       mount DIR [HOME] [--allow-other]\n"
     "       mount --all [DIR] [--home HOME]... [--allow-other]",
     "mount a volume of the cell, or a running one of this machine",
     "A volume of a cell is mounted on as many machines as you like; the mount lives on\n"
     "while replicas fail and come back. CELL is a cell that this machine has joined; with it\n"
     "DIR may be left out, and is ./VOLUME then. The volume of a home has one mount; use mount\n"
     "--bind to see it elsewhere.\n"
     "--at: the volume of a cell as it was, read-only: in a snapshot, by its name, or at TIME\n"
     "if its contract keeps versions. TIME is like '2026-12-21 09:30' (this machine's time),\n"
     "2026-12-21T09:30:00Z or '10m ago'.\n"
     "--committed: read-only, and without what is tentative yet, where replicate = bayou.\n"
     "--all: all volumes of all cells that this machine has joined whose contract has mount =\n"
     "auto or boot, at DIR/CELL/VOLUME; DIR is /pactfs without a word. With auto a volume is\n"
     "mounted when a program first goes there. pactfs umount DIR ends all that.\n" DEFAULTS "\n"
     "\n"
     "  pactfs mount work ~/work        the volume 'work' of the cell\n"
     "  pactfs mount lab/work ~/work    of the cell 'lab'\n"
     "  pactfs mount --at '2h ago' work ~/then\n"
     "  pactfs mount ~/files ~/vol      the volume in the home ~/vol\n"
     "  pactfs mount --all              then: ls /pactfs/@/work",
     for_mount, 0, 2, command_mount_any},
    {"umount", "umount DIR [--force] [--home HOME] | umount [HOME] [--force]",
     "unmount; the volume stays",
     "DIR is where the volume is mounted.\n" DEFAULTS "\n"
     "While programs use the mount it says which, and unmounts nothing; with --force it\n"
     "does: what they have written is kept, but they get errors from then on.\n"
     "Exit code 3: nothing is mounted there, or nothing runs.\n"
     "\n"
     "  pactfs umount ~/work\n"
     "  pactfs umount ~/vol",
     for_umount, 0, 1, command_umount_any},
    {"backup",
     "backup VOLUME TARGET|- [--keep N] [--full] [--at NAME|TIME] [--state FILE]\n"
     "              [--key FILE|--seal]\n"
     "       backup --restore TARGET|- DIR [--at TIME] [--only PATH] [--replace]\n"
     "              [--volume NAME] [--key FILE|--seal]\n"
     "       backup --list|--check TARGET [--key FILE|--seal]",
     "copy a volume elsewhere, and later what has changed",
     "VOLUME is one of the cell, the home of one on this machine, or where it is mounted.\n"
     "TARGET is a directory for backups and nothing else: on another disk, or in a mount of\n"
     "another cell's volume; several volumes can share one. -: standard output, or input.\n"
     "--keep: the N newest stay; older ones go when that gives space back. --full: everything\n"
     "once more. --at: the volume as it was, in a snapshot or at a time that it still keeps.\n"
     "--key: sealed with what the file holds; --seal: with a passphrase that is asked for.\n"
     "--state: remembers there what went to standard output, and the next one has what has\n"
     "changed since.\n"
     "--restore: into DIR, where what is there stays as it is; --replace: but for files of\n"
     "the same name. --at: the last backup made by then; --only: one file or directory;\n"
     "--volume: where TARGET has several.\n"
     "--check: reads all of it. Exit code 4: damage was found.\n"
     "\n"
     "  pactfs backup work /media/usb/backups --keep 30\n"
     "  pactfs backup --restore /media/usb/backups ~/restored --only thesis --at '2d ago'\n"
     "  pactfs backup work - | ssh other 'cat > work.pactfs'\n"
     "  pactfs backup --check /media/usb/backups",
     for_backup, 0, 2, command_backup},
    {"txn", "txn [--retry N] [--timeout S] [--home HOME] MOUNT... -- COMMAND...",
     "run a command whose changes take effect together, or not at all",
     "MOUNT is where a volume of a cell is mounted. COMMAND and all that it starts see the\n"
     "volume as it is now, and what they change; nobody else sees that before COMMAND has\n"
     "ended with exit code 0. Then everybody sees all of it. After any other exit code,\n"
     "which is handed on, nothing of it has happened. Only the files under MOUNT are\n"
     "covered: pactfs explain VOLUME and docs/transactions.md say what is not. Several\n"
     "MOUNTs, of different volumes of one cell: what changes in all of them does so\n"
     "together.\n"
     "--retry: when others have changed what COMMAND had read, it is run again, up to N\n"
     "times. --timeout: it is ended after S seconds, and nothing has happened (exit code\n"
     "124).\n"
     "Exit code 75: others were faster; nothing has happened, and it can be tried again. 74:\n"
     "it is not known whether all of it has happened, or nothing.\n"
     "\n"
     "  pactfs txn ~/work -- tar -x -C ~/work/site -f site.tar\n"
     "  pactfs txn ~/work ~/archive -- mv ~/work/2025 ~/archive/\n"
     "  pactfs txn --retry 20 ~/work -- sh -c 'n=$(cat n); echo $((n + 1)) > n'",
     for_txn, 1, 64, command_txn},
    {"apply", "apply RULE DIR [WORD]... [--home HOME] [--json]",
     "a change that every replica finds out by a rule",
     "For volumes that all replicas change, also when they are cut off (replicate = bayou or\n"
     "gossip). RULE is a file with a short program in Lua, which reads and writes files in DIR\n"
     "and says what became of it. When it turns out later that others had changed them before,\n"
     "each replica applies it anew, and comes to the same: whoever booked a room second gets\n"
     "the next one. The program gets the WORDs as '...'; docs/rules.md says what it may do.\n"
     "It has the rights of whoever calls this command. When it fails, nothing has happened,\n"
     "and the exit code is 1.\n"
     "\n"
     "  pactfs apply book.lua ~/rooms/monday 9 Anna",
     for_cell, 2, 2 + RULE_WORDS_MAX, command_apply},
    {"sync", "sync [HOME]", "return when all that PactFS was given is on the disk",
     "What the kernel's page cache still holds is not part of it; fsync is.\n" DEFAULTS "\n"
     "\n"
     "  pactfs sync ~/vol",
     only_help, 0, 1, command_store},
    {"clean", "clean VOLUME|[HOME] [--home HOME] [--json]",
     "give back the space of what was deleted, now",
     "PactFS does so by itself when it is idle. Of a cell's volume: on all copies.\n" DEFAULTS "\n"
     "\n"
     "  pactfs clean ~/vol\n"
     "  pactfs clean work               the volume 'work' of the cell",
     for_cell, 0, 1, command_store},
    {"checkpoint", "checkpoint [HOME]", "write the index now, so that the next start is short",
     "PactFS does so by itself as the log grows, and on down.\n" DEFAULTS "\n"
     "\n"
     "  pactfs checkpoint ~/vol",
     only_help, 0, 1, command_store},
    {"serve",
     "serve [HOME] [--mount DIR | --last-mount] [--cache SIZE] [--allow-other]\n"
     "             [--rebuild-index] [--log LEVEL] [--slow TIME]",
     "run in the foreground",
     "What up, init and join start, for service managers: ends on SIGTERM, SIGINT or\n"
     "pactfs down, and says what it has to say on standard error.\n" DEFAULTS "\n"
     "--last-mount: mounts a volume where it was mounted last; not of a cell.\n"
     "--log and --slow: see pactfs log --help.\n"
     "\n"
     "  pactfs serve /srv/vol --mount /srv/files",
     for_serve, 0, 1, command_serve},
    {"init",
     "init [HOME] --listen ADDR[:PORT] [--name NODE] [--cell NAME] [--no-start] [--json]\n"
     "            [--etcd URL[,URL]... [--etcd-tls DIR]]",
     "make a cell, with this machine as its first node",
     "ADDR is where the other machines reach this one (port 4700 unless you name one). Makes\n"
     "the cell's certificate authority in HOME and starts the node. With --etcd the cell\n"
     "keeps its registry there; otherwise it looks after one of its own. DIR has ca.crt,\n"
     "client.crt and client.key, by which that etcd knows its users.\n" DEFAULTS "\n"
     "\n"
     "  pactfs init --listen 10.0.0.1\n"
     "  pactfs init /srv/cell --listen 10.0.0.1:4700 --name alpha --cell lab\n"
     "  pactfs init --listen 10.0.0.1 --etcd https://10.0.0.9:2379 --etcd-tls /etc/etcd/client",
     for_init, 0, 1, command_init},
    {"invite",
     "invite [--client|--administrator] [--minutes N|--days N] [--uid N] [--home HOME] [--json]\n"
     "       invite --guest [--days N] [--name NAME] [--home HOME] [--json]",
     "a code that lets a machine in",
     "Prints a code that is good once, for 30 minutes unless you say otherwise. Without an\n"
     "option the machine becomes a node; --client: it may mount volumes; --uid: and act as\n"
     "that user only (otherwise its kernel is trusted with its users); --administrator: it\n"
     "may mount and administer.\n"
     "--guest: a code that may be published, good for any number of machines and for a year\n"
     "unless you say otherwise. Guests only read, and only volumes with guests = read in\n"
     "their contract. NAME is what pactfs certificates calls the code; --revoke there shuts\n"
     "out all that came with it.\n" CELL_HOME "\n"
     "\n"
     "  pactfs invite\n"
     "  pactfs invite --client --uid 1000\n"
     "  pactfs invite --guest --days 90 --name course",
     for_invite, 0, 0, command_invite},
    {"join", "join CODE|- [HOME] [--listen ADDR[:PORT]] [--name NAME] [--no-start] [--json]",
     "let this machine into a cell",
     "CODE is what pactfs invite printed; - reads it from standard input. A node needs\n"
     "--listen. What was cut off on the way can be done again with the same code.\n" DEFAULTS "\n"
     "\n"
     "  pactfs join PF04G... --listen 10.0.0.2\n"
     "  pactfs join PF04G... ~/client",
     for_join, 1, 2, command_join},
    {"nodes", "nodes [HOST[:PORT]] [--zone] [--home HOME] [--json]", "the machines of the cell",
     "HOST: asks the node there, and remembers what it says. For a machine that was away\n"
     "while all nodes that it knew were replaced. --zone: the lines by which DNS names "
     "them.\n" CELL_HOME "\n"
     "\n"
     "  pactfs nodes\n"
     "  pactfs nodes 10.0.0.4\n"
     "  pactfs nodes --zone --home /srv/cell >> db.lab.example.org",
     for_nodes, 0, 1, command_nodes},
    {"where", "where [CELL/]VOLUME|UUID [--trace] [--home HOME] [--json]",
     "where a volume is, and how it was found",
     "Its cell, the nodes that have copies, and their addresses. CELL is the name of a cell\n"
     "that this machine has joined, in any spelling; without it, that of the home. --trace:\n"
     "whom PactFS asked, what the answer was, how long it took, and what was believed.\n" CELL_HOME
     "\n"
     "\n"
     "  pactfs where work\n"
     "  pactfs where lab.example.org/work --trace",
     for_where, 1, 1, command_where},
    {"leave", "leave [NODE] [--home HOME] [--json]", "take a node out of the cell",
     "Its replicas are moved to other nodes first; then its certificate is refused.\n"
     "Without NODE: this machine's.\n" CELL_HOME "\n"
     "\n"
     "  pactfs leave gamma",
     for_cell, 0, 1, command_leave},
    {"volume",
     "volume create NAME [--contract PRESET|FILE] [--on NODE,NODE...] [KEY=VALUE]...\n"
     "       volume list\n"
     "       volume show NAME [--watch]\n"
     "       volume set NAME [--on NODE,NODE...|any] [KEY=VALUE]...\n"
     "       volume delete NAME [--yes]\n"
     "       volume restore NAME\n"
     "       volume move NAME NODE\n"
     "       volume rescue NAME [--node NODE] [--yes]",
     "make, list, show, change and delete volumes of the cell",
     "create: the contract is a preset (strong without a word) or a file of KEY = VALUE\n"
     "lines (pactfs(5)); single keys can be given behind it. --on: copies are on these\n"
     "nodes and nowhere else. show --watch: until all copies are there. delete asks;\n"
     "restore brings it back for a day. move: NODE becomes the primary's. rescue: when the\n"
     "copies that served are lost for good, another goes on: the newest, or NODE's. Says\n"
     "what is lost, and asks. --json, with any of them: the answer for programs.\n" CELL_HOME "\n"
     "\n"
     "  pactfs volume create work\n"
     "  pactfs volume create scratch replicas=2 failover=1s\n"
     "  pactfs volume create archive --contract ./archive.contract --on alpha,beta\n"
     "  pactfs volume set work replicas=5\n"
     "  pactfs volume show work --watch\n"
     "  pactfs volume rescue work --node beta",
     for_volume, 1, WORDS_MAX - 1, command_volume},
    {"quota",
     "quota DIR|VOLUME [--user NAME|--group NAME]\n"
     "       quota set DIR|VOLUME [SIZE] [--files N] [--user NAME|--group NAME]\n"
     "       quota remove DIR|VOLUME [--user NAME|--group NAME]",
     "limits for directories, users and groups, and what they use",
     "Without another word: who uses how much, and the limits. Of a directory: the limit that\n"
     "it counts for, and your own. set: a directory, with all that lies below it, takes SIZE\n"
     "and N files at most; with --user or --group, all files of the volume that are theirs.\n"
     "Whoever would exceed a limit gets EDQUOT. What is there already is counted while the\n"
     "volume is in use. Root may set limits, and the owner of the volume's uppermost\n"
     "directory. VOLUME is the name of one of the cell, mounted here or not.\n"
     "\n"
     "  pactfs quota ~/work\n"
     "  pactfs quota set ~/work/films 100G\n"
     "  pactfs quota set work --user anna 10G --files 100000\n"
     "  pactfs quota remove ~/work/films",
     for_quota, 1, 3, command_quota},
    {"snapshot",
     "snapshot VOLUME NAME [--home HOME] [--json]\n"
     "       snapshot list VOLUME\n"
     "       snapshot delete VOLUME NAME",
     "keep a volume as it is now, by name",
     "Takes a moment, whatever the size of the volume. What programs overwrite or delete\n"
     "from then on takes space until you delete the snapshot. (snapshot create VOLUME NAME\n"
     "is the same, for a volume that is called 'list'.)\n" CELL_HOME "\n"
     "\n"
     "  pactfs snapshot work before-upgrade\n"
     "  pactfs mount --at before-upgrade work ~/then\n"
     "  pactfs snapshot delete work before-upgrade",
     for_cell, 2, 3, command_snapshot},
    {"restore", "restore PATH --at TIME|SNAPSHOT [--over] [--home HOME]",
     "bring a file or a tree back as it was",
     "PATH is in a mounted volume, or was. When nothing is there any more, it comes back to\n"
     "its place. Otherwise what is there stays, and PATH as it was comes beside it, as\n"
     "PATH.SNAPSHOT or PATH.TIME; with --over it takes the place of what is there, which is\n"
     "removed. A tree comes with owners, modes, times, attributes and links. TIME as for\n"
     "pactfs mount.\n"
     "\n"
     "  pactfs restore ~/work/thesis --at '1h ago'\n"
     "  pactfs restore ~/work/thesis --at before-upgrade --over",
     for_restore, 1, 1, command_restore},
    {"trash", "trash VOLUME [--home HOME] [--json]", "what was removed, and how it comes back",
     "Lists files and directories that were removed from the volume, the latest first, as\n"
     "far back as its contract keeps versions, with their path, size and time, and the --at\n"
     "with which pactfs restore brings them back. You see your own; root sees all.\n" CELL_HOME "\n"
     "\n"
     "  pactfs trash work",
     for_cell, 1, 1, command_trash},
    {"versions",
     "versions FILE [--all] [--home HOME] [--json]\n"
     "       versions FILE --show VERSION\n"
     "       versions FILE --restore VERSION",
     "what a file held before, and how that comes back",
     "FILE is in a mounted volume, or was. Where the volume's contract says versions = close,\n"
     "each close of a file that was written made a version: its number, when, how large, on\n"
     "which machine, and the version from which that began. Where it says versions = write,\n"
     "versions are what the file held for a second at least, and have a moment in the place\n"
     "of a number. The latest 50 are listed; --all: all that are kept. --show writes one to\n"
     "standard output. --restore makes it the newest version; nothing is lost by that.\n"
     "\n"
     "  pactfs versions ~/work/thesis.odt\n"
     "  pactfs versions ~/work/thesis.odt --show 3 > old.odt\n"
     "  pactfs versions ~/work/thesis.odt --restore 3",
     for_versions, 1, 1, command_versions},
    {"take",
     "take VOLUME|DIR [PATH]... [--home HOME] [--json]\n"
     "       take --off VOLUME|DIR [PATH]... [--force|--dry-run]\n"
     "       take --list\n"
     "       take --machines VOLUME\n"
     "       take --gone MACHINE VOLUME",
     "take a volume along, and work on without the cell",
     "This machine keeps a whole copy of the volume, all of one moment. Where the cell is out\n"
     "of reach, programs work on with that copy; back in reach, their changes go to the cell.\n"
     "The contract has to say apart = yes (preset offline). The command waits until the copy\n"
     "is whole; when you end it before, the copying goes on. pactfs status says when you can\n"
     "unplug the machine.\n"
     "With PATHs, from the volume's root or in the mount, the copy has all names, and only the\n"
     "contents of these, of all below them, and of the files that programs have used last.\n"
     "Others cannot be read then where the cell is out of reach. Later PATHs are added.\n"
     "--off removes the copy; with PATHs only their contents. While the cell lacks changes that\n"
     "the copy has, it refuses, unless --force says that they may be lost. --dry-run lists them,\n"
     "and removes nothing. --list: what is taken along.\n"
     "--machines: which machines have the volume along. --gone: the copy of that machine is gone\n"
     "for good, so the volume need not remember what it has not seen.\n" CELL_HOME "\n"
     "\n"
     "  pactfs take work\n"
     "  pactfs take work thesis 'photos/last summer'\n"
     "  pactfs take --off work",
     for_take, 0, WORDS_MAX - 1, command_take},
    {"conflicts",
     "conflicts VOLUME [--home HOME] [--json]\n"
     "       conflicts --forget VOLUME [PATTERN]... [--dry-run]\n"
     "       conflicts --keep MACHINE|others|beside|named VOLUME PATTERN... [--dry-run]\n"
     "       conflicts --merge text|union|COMMAND VOLUME [PATTERN]... [--dry-run]",
     "what machines changed without knowing of each other",
     "Lists the changes of machines that were out of reach and met other changes: when and on\n"
     "which machine they were made, what became of them, and the path. Of two versions of a\n"
     "file the later has the name, and the other lies beside it. --forget: you have looked at\n"
     "them; with PATTERNs, of file names or of paths from the volume's root, only at those.\n"
     "--keep: one version stays, under the file's name, and the other is lost: that of a\n"
     "MACHINE, that of the others who were in reach, the one beside, or the one with the name.\n"
     "--dry-run says what would be lost, merged or forgotten, and changes nothing.\n"
     "--merge makes one file of the two versions. text: the lines that either side changed, if\n"
     "no line was changed by both; union: there, the lines of both. A COMMAND gets three files\n"
     "as its last words: the version with the name, the one from which both began (empty when\n"
     "that is not kept), and the one beside; it writes the result to its standard "
     "output.\n" CELL_HOME "\n"
     "\n"
     "  pactfs conflicts work\n"
     "  pactfs conflicts --merge text work '*.md' '*.c'\n"
     "  pactfs conflicts --merge 'git merge-file -p' work\n"
     "  pactfs conflicts --keep alpha work '*.odt' --dry-run\n"
     "  pactfs conflicts --forget work",
     for_conflicts, 1, WORDS_MAX - 1, command_conflicts},
    {"agree", "agree VOLUME [--home HOME] [--json]",
     "whether the replicas hold the same, and who lies",
     "The replicas tell one another what they hold of the volume, all at the same moment, and\n"
     "then what they have heard from whom. So a machine that tells some this and others that\n"
     "is found out: one of four replicas, or two of seven. Programs go on meanwhile. Exit\n"
     "code 4: somebody lied, or holds something else than most.\n" CELL_HOME "\n"
     "\n"
     "  pactfs agree work",
     for_cell, 1, 1, command_agree},
    {"certificates", "certificates [--revoke SERIAL|--guests] [--home HOME] [--json]",
     "who has a certificate of the cell",
     "--revoke: that certificate is refused from now on, everywhere. With the serial of a\n"
     "code for guests, all that came with it are. --guests: those that are connected "
     "now.\n" CELL_HOME "\n"
     "\n"
     "  pactfs certificates\n"
     "  pactfs certificates --revoke 1f3a",
     for_certificates, 0, 0, command_certificates},
    {"web",
     "web [--listen ADDR:PORT] [--certificate FILE] [--token FILE] [--foreground]\n"
     "           [--revoke] [--home HOME] [--json]",
     "the cell in a browser: how it is doing, and what to do",
     "Prints a link that opens the dashboard once, within 10 minutes; the browser may come\n"
     "back for 12 hours. The page is served on this machine only, port 4780 or another that\n"
     "is free, by a process that asks the cell with this machine's certificate, and ends\n"
     "when nobody can come any more.\n"
     "--revoke ends all links and sessions.\n"
     "--listen lets other machines and telephones come; --certificate names what HTTPS needs\n"
     "for that: a PEM file with certificate and key.\n"
     "--token names a file with a word that programs show instead of a session.\n"
     "--foreground is for service managers: it stays until it is told to end.\n" CELL_HOME "\n"
     "\n"
     "  pactfs web",
     for_web, 0, 0, command_web},
    {"demo",
     "demo [--contract PRESET|KEY=VALUE|FILE]... [--nodes N] [--mounts N] [--mount DIR]\n"
     "       demo kill N|stop N|cont N|cut N [--deaf|--mute]|slow N MS|corrupt N\n"
     "       demo heal|status|down [--keep]",
     "a cell on this machine, to try any contract",
     "Without a word: as many nodes as the contract has copies, three at least, each a\n"
     "process of its own, and a volume of that contract, mounted at ./demo. The contract is\n"
     "strong, with three copies, unless you say otherwise: --contract takes what pactfs\n"
     "volume create does, once or more. --mounts 2: ./demo2 shows what another machine sees.\n"
     "kill: as if the machine lost power; stop, cont: as if it froze; cut: as if its cable\n"
     "was pulled (--deaf: it only hears nobody; --mute: nobody hears it); slow: what it says\n"
     "comes MS milliseconds late; corrupt: it lies to the others; heal: everything is well\n"
     "again; status: who is what; down: all of it is removed (--keep: only stopped).\n"
     "--dir: where the homes are, ~/.local/share/pactfs-demo without it.\n"
     "\n"
     "  pactfs demo\n"
     "  pactfs demo kill 2; echo still here > demo/file; pactfs demo status\n"
     "  pactfs demo heal; pactfs demo down\n"
     "  pactfs demo --contract replicas=5 --contract read=one --mounts 2",
     for_demo, 0, 3, command_demo},
    {"agent",
     "agent VOLUME DIR --home HOME [--ready-fd N] [--at TIME [--state N --snapshot NAME]]\n"
     "             [--allow-other] [--wait SECONDS] [--source TEXT] [--flags FLAG,...]\n"
     "             [--log LEVEL] [--slow TIME]",
     NULL,
     "What pactfs mount and mount.pactfs start: the mount of a volume of a cell, until it is\n"
     "unmounted. --source is what mount(8) shows, --flags are of mount(8).",
     for_agent, 2, 2, command_agent},
    {"names", "names DIR [--home HOME]... [--autofs] [--ready-fd N] [--allow-other]", NULL,
     "What pactfs mount --all starts. --autofs: where autofs runs, keeps its maps instead.",
     for_names, 1, 1, command_names},
    {"sim",
     "sim [SCENARIO|FILE]... [--seeds A-B|--seed N] [--minutes M|--hours H] [--jobs N]\n"
     "           [--set KEY=VALUE]... [--transcript] [--history FILE] [--svg FILE]\n"
     "           [--keep-going] [--no-shrink] [--patience SECONDS] [--trace] [--list] [--json]",
     "try the promises in a simulated world",
     "Runs scenarios (all there are, without a name) in virtual time, each with 100 seeds:\n"
     "the same seed gives the same run, on any machine. Stops at the first broken promise,\n"
     "makes that run smaller, shows what happened and the one command that replays it.\n"
     "--set changes a line of the scenario; --minutes goes on with fresh seeds for that\n"
     "long; --keep-going does not stop at a failure; --patience is how many seconds of\n"
     "a processor one seed may take (60). A word with a '/' or ending in .scn is a file;\n"
     "docs/scenarios.md describes them.\n"
     "Exit code 5: a promise was broken.\n"
     "\n"
     "  pactfs sim --list\n"
     "  pactfs sim power-cuts --seeds 1-10000\n"
     "  pactfs sim --minutes 10                   all of them, with fresh seeds\n"
     "  pactfs sim power-cuts --seed 7 --transcript\n"
     "  pactfs sim ./mine.scn --set clients=2 --set fault.rot=off",
     for_sim, 0, WORDS_MAX - 1, command_sim},
    {"check", "check HISTORY|- [--promise WORD[,WORD]] [--all] [--svg FILE] [--steps N] [--json]",
     "judge a recorded history",
     "Says of each promise whether it holds in the history, is broken, or could not be\n"
     "decided. A broken one is told with its anomaly and the smallest case that shows\n"
     "it; --svg draws that case. Without --promise: the promises in the history's header,\n"
     "or all that say something of such a history (--all: these in any case).\n"
     "--promises lists promises and anomalies, with what they mean and their sources.\n"
     "--steps is how long a search may take before it says undecided; 20,000,000 steps, some\n"
     "seconds, by default.\n"
     "docs/histories.md describes the format; pactfs record makes such files.\n"
     "Exit code 5: a promise is broken; 6: none is, but not all could be decided.\n"
     "\n"
     "  pactfs check run.history\n"
     "  pactfs check run.history --promise linearisable,durability --svg broken.svg\n"
     "  pactfs record --workload list ~/files | pactfs check -",
     for_check, 0, 1, command_check},
    {"record",
     "record --workload KIND DIR... [--clients N] [--keys N] [--operations N] [--seconds S]\n"
     "              [--seed N] [--fsync] [--sessions] [--transactions] [--keep] [--output FILE]",
     "what processes see of directories, as a history",
     "Starts clients, each a process that works in one of the directories (several mounts\n"
     "of a volume, or one), in a folder that is made there and removed afterwards (--keep\n"
     "leaves it). Writes what they asked and were answered to FILE or standard output.\n"
     "KIND is register, list, set, counter, bank, tree or locks. 4 clients, 8 keys and\n"
     "10,000 operations without other words. With --fsync every change is followed by\n"
     "fsync, and counts as durable. With --sessions, each client opens a register, works on\n"
     "it and closes it: for volumes with share = session, one directory for each client.\n"
     "With --transactions, which goes with list and bank, the DIRs are in volumes of one cell,\n"
     "the keys are divided between them, and each transaction is a pactfs txn over all (1,000\n"
     "without other words). Ctrl-C ends it early; what was done so far is written.\n"
     "\n"
     "  pactfs record --workload tree ~/files > run.history\n"
     "  pactfs record --workload list --seconds 60 --clients 8 ~/a ~/b | pactfs check -\n"
     "  pactfs record --workload bank --transactions ~/a ~/b | pactfs check -",
     for_record, 1, WORDS_MAX, command_record},
    {"record-client", "record-client KIND DIR...", NULL,
     "What pactfs record --transactions starts inside of each: it carries out what it is told on\n"
     "standard input.",
     only_help, 2, WORDS_MAX, command_record_client},
    {"help", "help [COMMAND]", "this, or about one command", "  pactfs help up", only_help, 0, 1,
     command_help},
    {NULL, NULL, NULL, NULL, NULL, 0, 0, NULL},
};

const struct command *find_command(const char *name)
{
    for (const struct command *c = commands; c->name; c++)
        if (strcmp(c->name, name) == 0)
            return c;
    return NULL;
}
