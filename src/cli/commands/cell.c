/* SPDX-License-Identifier: MIT
 *
 * cell.c: options and help of the commands for cells of several machines.
 */
#include "admin/cell_client.h"
#include "automount/commands.h"
#include "cli/commands/private.h"
#include "dashboard/web.h"

static const struct option for_names[] = {
    HOME_OPTION, {"--ready-fd", "3"}, {"--autofs", NULL}, ALLOW_OTHER, MOUNT_FLAGS, HELP, END};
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
static const struct option for_disk[] = {{"--dry-run", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_s3[] = {{"--endpoint", "https://s3.example.org"},
                                       {"--bucket", "archive"},
                                       {"--prefix", "pactfs"},
                                       {"--region", "eu-central-1"},
                                       {"--keys", "./credentials"},
                                       {"--encryption-key", "./archive.key"},
                                       {"--no-encryption", NULL},
                                       {"--dry-run", NULL},
                                       FORCE,
                                       HOME_OPTION,
                                       JSON,
                                       HELP,
                                       END};
static const struct option for_init[] = {{"--listen", "10.0.0.1:4700"},
                                         {"--name", "alpha"},
                                         {"--rack", "a"},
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
                                         {"--rack", "b"},
                                         {"--no-start", NULL},
                                         HOME_OPTION,
                                         JSON,
                                         HELP,
                                         END};
static const struct option for_invite[] = {{"--client", NULL},
                                           {"--administrator", NULL},
                                           {"--guest", NULL},
                                           {"--volume", NULL},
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
                                           {"--where", "project=apollo"},
                                           {"--ldif", NULL},
                                           {"--map", "ou=auto.pactfs,dc=example,dc=org"},
                                           {"--node", "beta"},
                                           {"--from", "alpha"},
                                           {"--to", "CODE"},
                                           {"--force", NULL},
                                           {"--cancel", NULL},
                                           {"--release", NULL},
                                           {"--dry-run", NULL},
                                           {"--yes", NULL},
                                           {"--watch", NULL},
                                           HOME_OPTION,
                                           JSON,
                                           HELP,
                                           END};
static const struct option for_leave[] = {{"--dry-run", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_quarantine[] = {
    {"--yes", NULL}, {"--dry-run", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_where[] = {{"--trace", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_nodes[] = {
    {"--where", "rack=b"}, {"--zone", NULL}, HOME_OPTION, JSON, HELP, END};
static const struct option for_web[] = {{"--listen", "10.0.0.1:4780"},
                                        {"--certificate", "web.pem"},
                                        {"--token", "token"},
                                        {"--revoke", NULL},
                                        {"--foreground", NULL},
                                        {"--ready-fd", "3"},
                                        HOME_OPTION,
                                        JSON,
                                        DRY_RUN,
                                        HELP,
                                        END};
static const struct option for_certificates[] = {
    {"--revoke", "1f3a"}, {"--guests", NULL}, HOME_OPTION, JSON, DRY_RUN, HELP, END};
static const struct option for_ring[] = {DRY_RUN, HOME_OPTION, JSON, HELP, END};
static const struct option for_demo[] = {{"--contract", "strong"},
                                         {"--nodes", "5"},
                                         {"--mounts", "2"},
                                         {"--deaf", NULL},
                                         {"--mute", NULL},
                                         {"--dir", "~/demo-homes"},
                                         {"--mount", "./demo"},
                                         {"--keep", NULL},
                                         JSON,
                                         DRY_RUN,
                                         HELP,
                                         END};

const struct command cell_commands[] = {
    {"init",
     "init [HOME] --listen ADDR[:PORT] [--name NODE] [--cell NAME] [--no-start] [--json]\n"
     "            [--rack NAME] [--etcd URL[,URL]... [--etcd-tls DIR]]",
     "create a cell, with this machine as its first node",
     "ADDR is where the other machines reach this one (port 4700 by default). Creates the\n"
     "cell's certificate authority in HOME and starts the node. With --etcd the cell keeps its\n"
     "registry in that etcd; otherwise it runs its own. DIR holds ca.crt, client.crt and\n"
     "client.key for that etcd.\n" DEFAULTS "\n"
     "\n"
     "  pactfs init --listen 10.0.0.1\n"
     "  pactfs init /srv/cell --listen 10.0.0.1:4700 --name alpha --cell lab\n"
     "  pactfs init --listen 10.0.0.1 --etcd https://10.0.0.9:2379 --etcd-tls /etc/etcd/client",
     for_init, 0, 1, command_init},
    {"invite",
     "invite [--client|--administrator] [--minutes N|--days N] [--uid N] [--home HOME] [--json]\n"
     "       invite --guest [--days N] [--name NAME] [--home HOME] [--json]\n"
     "       invite --volume [--minutes N|--days N] [--home HOME] [--json]",
     "print a code that lets a machine join, or a volume move in",
     "The code works once, for 30 minutes by default. Without an option the machine becomes a\n"
     "node. --client: it may mount volumes; --uid: and act as that user only (otherwise the\n"
     "cell trusts its kernel's user IDs); --administrator: it may mount and administer.\n"
     "--guest: a code that may be published, valid for any number of machines and by default\n"
     "for a year. Guests can only read, and only volumes with guests = read in their contract.\n"
     "NAME is the code's name in pactfs certificates; revoking it there locks out all of its\n"
     "guests. --volume: a code with which one volume of another cell moves into this one; see\n"
     "pactfs volume --help.\n" CELL_HOME "\n"
     "\n"
     "  pactfs invite\n"
     "  pactfs invite --client --uid 1000\n"
     "  pactfs invite --guest --days 90 --name course",
     for_invite, 0, 0, command_invite},
    {"join",
     "join CODE|- [HOME] [--listen ADDR[:PORT]] [--name NAME] [--rack NAME] [--no-start]\n"
     "            [--json]",
     "add this machine to a cell",
     "CODE is what pactfs invite printed; - reads it from standard input. A node needs\n"
     "--listen. An interrupted join can be repeated with the same code. --rack: sets the node's\n"
     "label rack, by which volumes with domain = rack spread their copies.\n" DEFAULTS "\n"
     "\n"
     "  pactfs join PF04G... --listen 10.0.0.2\n"
     "  pactfs join PF04G... ~/client",
     for_join, 1, 2, command_join},
    {"nodes",
     "nodes [HOST[:PORT]] [--where SELECTOR] [--zone] [--home HOME] [--json]\n"
     "       nodes label NODE [KEY=VALUE|KEY-]...",
     "list and label the nodes of the cell",
     "HOST: asks the node there, and remembers its answer. Use it on a machine that was away\n"
     "while all nodes that it knew were replaced. --zone: prints DNS records for the "
     "nodes.\n"
     "label: sets labels, removes them (KEY-), and prints them. --where: lists the nodes whose\n"
     "labels match; see pactfs volume --help.\n" CELL_HOME "\n"
     "\n"
     "  pactfs nodes\n"
     "  pactfs nodes 10.0.0.4\n"
     "  pactfs nodes label delta rack=b gpu=yes\n"
     "  pactfs nodes --zone --home /srv/cell >> db.lab.example.org",
     for_nodes, 0, WORDS_MAX - 1, command_nodes},
    {"where", "where [CELL/]VOLUME|UUID [--trace] [--home HOME] [--json]",
     "where a volume is, and how it was found",
     "Prints its cell, the nodes that have replicas, and their addresses. CELL is the name of a\n"
     "cell that this machine has joined, in any spelling; by default that of the home.\n"
     "--trace: each lookup, with its answer, its latency, and whether it was accepted.\n" CELL_HOME
     "\n"
     "\n"
     "  pactfs where work\n"
     "  pactfs where lab.example.org/work --trace",
     for_where, 1, 1, command_where},
    {"ring", "ring invite|join CODE|show|leave [--home HOME] [--json]",
     "find cells without DNS, through a Chord ring of cells",
     "The cells of a ring store each other's signed addresses, so that machines find their cell\n"
     "after all its addresses have changed. Members get no access to each other's volumes.\n"
     "invite: prints a code, valid for 30 minutes; the first one creates the ring. join: adds\n"
     "this cell to the ring of the code; - reads the code from standard input. show: this cell's\n"
     "neighbours. leave: ends its membership.\n" CELL_HOME "\n"
     "\n"
     "  pactfs ring invite\n"
     "  pactfs ring join RING-PF04G...\n"
     "  pactfs ring show",
     for_ring, 0, 2, command_ring},
    {"leave", "leave [NODE] [--dry-run] [--home HOME] [--json]", "remove a node from the cell",
     "Moves its replicas and chunks to other nodes first, then revokes its certificate. NODE\n"
     "defaults to this machine. A dead node also leaves if no other can take its place "
     "yet.\n" CELL_HOME "\n"
     "\n"
     "  pactfs leave gamma",
     for_leave, 0, 1, command_leave},
    {"quarantine",
     "quarantine [list] [--home HOME] [--json]\n"
     "       quarantine mount ID DIR\n"
     "       quarantine purge ID... [--yes] [--dry-run]",
     "list, read and purge data that a node has set aside",
     "A node keeps superseded or unknown data until it has run for another week, because that may\n"
     "be the newest or only copy. list: this node's entries; it need not run. mount: shows a\n"
     "replica read-only at DIR, as pactfs salvage does. purge: deletes entries for "
     "good.\n" CELL_HOME "\n"
     "\n"
     "  pactfs quarantine list\n"
     "  pactfs quarantine mount 5f0c91ab /mnt/old",
     for_quarantine, 0, WORDS_MAX - 1, command_quarantine},
    {"disk",
     "disk [list] [--home HOME] [--json]\n"
     "       disk add DIR\n"
     "       disk remove DIR [--dry-run]",
     "list, add and remove the disks that hold chunks",
     "list: the disks of all nodes. add: this node also stores chunks (data = chunks) in DIR, a\n"
     "directory on a file system of its own. It adopts the disk of a lost node with its chunks,\n"
     "and accepts a disk that is ahead of a restored home. remove: moves the chunks elsewhere\n"
     "first, also those of a disk that has failed. That goes on if the command is interrupted;\n"
     "add stops it.\n" CELL_HOME "\n"
     "\n"
     "  pactfs disk add /mnt/disk2\n"
     "  pactfs disk list",
     for_disk, 0, 2, command_disk},
    {"volume",
     "volume create NAME [--contract PRESET|FILE] [--on NODE,NODE...|SELECTOR] [KEY=VALUE]...\n"
     "       volume list [--where SELECTOR] [--ldif [--map DN]]\n"
     "       volume show NAME [--watch]\n"
     "       volume set NAME [--on NODE,NODE...|SELECTOR|any] [KEY=VALUE]...\n"
     "       volume label NAME [KEY=VALUE|KEY-]...\n"
     "       volume delete NAME [--yes] [--force] [--dry-run]\n"
     "       volume purge NAME [--yes] [--dry-run]\n"
     "       volume restore NAME\n"
     "       volume move NAME NODE [--from NODE] [--yes]\n"
     "       volume move NAME --to CODE|- [--force] [--yes]\n"
     "       volume move NAME --cancel\n"
     "       volume rescue NAME [--node NODE] [--yes] [--force] [--dry-run]\n"
     "       volume rescue NAME --release [--yes] [--dry-run]",
     "create, list, show, change and delete volumes of the cell",
     "create: the contract is a preset (strong by default) or a file of KEY = VALUE lines\n"
     "(pactfs(5)); KEY=VALUE words override single keys. --on: places the replicas on these\n"
     "nodes only. show --watch: waits until all replicas are complete. delete asks first;\n"
     "restore undoes it within a day, as NAME-restored if the name is taken. purge: erases a\n"
     "deleted volume now. rescue: when the up-to-date replicas are permanently lost,\n"
     "continues with the newest other one, or with NODE's; it says what is lost, and asks first.\n"
     "delete and rescue --force: during an import of chunks, the other cell is lost for good.\n"
     "With preset bft, set --on replaces one replica at a time, and needs the owner's key. --json\n"
     "works with all of them.\n"
     "move: makes NODE the primary. If NODE has no replica, the primary's replica moves there, or\n"
     "that of --from. The move continues if the command ends; --cancel stops it.\n"
     "move --to: moves the volume to the cell in which pactfs invite --volume printed CODE, while\n"
     "programs use it. Mounts follow if their machines have joined that cell too; --force moves "
     "it\n"
     "although some have not.\n"
     "label: sets labels, removes them (KEY-), and prints them. A SELECTOR matches labels: the\n"
     "conditions KEY=VALUE, KEY!=VALUE, KEY and !KEY, separated by commas, must all hold. --where\n"
     "selects volumes, and --on nodes; there a selector needs = or !. --ldif: prints an automount\n"
     "map for LDAP, with the DN of --map.\n" CELL_HOME "\n"
     "\n"
     "  pactfs volume create work\n"
     "  pactfs volume create scratch replicas=2 failover=1s\n"
     "  pactfs volume create archive --contract ./archive.contract --on alpha,beta\n"
     "  pactfs volume set work replicas=5\n"
     "  pactfs volume move work delta --from alpha\n"
     "  pactfs volume label work project=apollo\n"
     "  pactfs volume list --where project=apollo,tier!=cold\n"
     "  pactfs volume show work --watch\n"
     "  pactfs volume rescue work --node beta",
     for_volume, 1, WORDS_MAX - 1, command_volume},
    {"s3",
     "s3 add|set NAME --endpoint URL --bucket BUCKET --keys FILE|-\n"
     "              [--prefix FOLDER] [--region REGION] [--home HOME] [--json]\n"
     "              [--encryption-key FILE|- | --no-encryption]\n"
     "       s3 list|key NAME|remove NAME [--force] [--dry-run]",
     "define S3 stores for cold chunks",
     "A volume with data = chunks and cold = s3(NAME) moves its old chunks to the store NAME.\n"
     "add: tries the store, and defines it for all nodes. The bucket must exist. FILE has the\n"
     "lines aws_access_key_id = ... and aws_secret_access_key = ...; - is standard input. Only\n"
     "nodes get the keys, and no command shows them. REGION is us-east-1 by default.\n"
     "With an aws_session_token, every node reads FILE for each request instead.\n"
     "Objects are encrypted, with a new key or that of --encryption-key. key: prints it.\n"
     "set: changes the parts that are given, such as the keys, if all objects are found with\n"
     "them. remove: refuses a store that has chunks. With both, --force does not look, and\n"
     "--dry-run changes nothing.\n" CELL_HOME "\n"
     "\n"
     "  pactfs s3 add archive --endpoint https://s3.example.org --bucket lab --keys credentials\n"
     "  pactfs s3 key archive\n"
     "  pactfs s3 set archive --keys new-credentials\n"
     "  pactfs s3 list",
     for_s3, 0, 2, command_s3},
    {"agree", "agree VOLUME [--home HOME] [--json]",
     "compare the replicas' digests by Byzantine agreement",
     "The replicas exchange digests of the same state of the volume, then relay what they have\n"
     "received. This identifies a faulty replica that sends different digests to different\n"
     "peers (equivocation): one of four replicas, or two of seven. The volume stays in use.\n"
     "Exit code 4: a replica equivocated, or differs from the majority.\n" CELL_HOME "\n"
     "\n"
     "  pactfs agree work",
     for_cell, 1, 1, command_agree},
    {"certificates", "certificates [--revoke SERIAL|--guests] [--home HOME] [--json]",
     "list and revoke the certificates of the cell",
     "--revoke: all nodes refuse that certificate from now on. The serial of a guest code revokes\n"
     "all guests that joined with it. --guests: lists the guests that are connected "
     "now.\n" CELL_HOME "\n"
     "\n"
     "  pactfs certificates\n"
     "  pactfs certificates --revoke 1f3a",
     for_certificates, 0, 0, command_certificates},
    {"web",
     "web [--listen ADDR:PORT] [--certificate FILE] [--token FILE] [--foreground]\n"
     "           [--revoke] [--home HOME] [--json]",
     "a dashboard of the cell's health in a browser",
     "Prints a link that opens the dashboard once, within 10 minutes; the browser's session lasts\n"
     "12 hours. The page is served on this machine only, on port 4780 or another free one. The\n"
     "server asks the cell with this machine's certificate, and ends when no link or session is\n"
     "valid any more.\n"
     "--revoke: ends all links and sessions.\n"
     "--listen: serves other machines too; --certificate: the PEM file with certificate and key\n"
     "for HTTPS.\n"
     "--token: a file with a bearer token, for programs such as Prometheus.\n"
     "--foreground: for service managers; it runs until it is stopped. With this or --token,\n"
     "the command fails if its port is taken.\n" CELL_HOME "\n"
     "\n"
     "  pactfs web",
     for_web, 0, 0, command_web},
    {"demo",
     "demo [--contract PRESET|KEY=VALUE|FILE]... [--nodes N] [--mounts N] [--mount DIR]\n"
     "       demo kill N|stop N|cont N|cut N [--deaf|--mute]|slow N MS|corrupt N\n"
     "       demo heal|status|down [--keep]",
     "a cell on this machine, to try any contract",
     "Without a verb it starts one node process for each replica, three at least, and mounts a\n"
     "volume at ./demo. The contract is strong with three replicas by default; --contract takes\n"
     "what pactfs volume create takes, and can be repeated. --mounts 2: ./demo2 is the mount of\n"
     "a second client.\n"
     "Faults: kill: a power failure; stop, cont: a frozen machine; cut: a network partition\n"
     "(--deaf: it receives nothing; --mute: it sends nothing); slow: MS milliseconds of latency;\n"
     "corrupt: a Byzantine fault. heal ends all faults. status: each node's role and state.\n"
     "down: removes everything (--keep: only stops it).\n"
     "--dir: where the homes are, ~/.local/share/pactfs-demo by default.\n"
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
    {.name = NULL},
};
