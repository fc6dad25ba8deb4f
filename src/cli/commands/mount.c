/* SPDX-License-Identifier: MIT
 *
 * mount.c: pactfs mount, as a command and as a noun, and the processes of mounts.
 */
#include "automount/commands.h"
#include "cli/commands/table.h"
#include "cli/inventory.h"

#define SEVERAL_HOMES REPEATED("--home", "HOME", NULL)

const struct verb mount_commands[] = {
    {.name = "mount",
     .words = "[VOLUME] [DIR]",
     .summary = "mount a volume at a directory",
     .text = "VOLUME is NAME, or CELL/NAME for any cell that this machine has "
             "joined. " TIME_TEXT,
     .details = "Any number of machines can mount a volume. "
                "A volume or directory that is named like a verb of the noun mount needs the long "
                "form, as in pactfs mount create list DIR. After CELL/NAME, DIR defaults to "
                "./NAME. The mount survives the failure of "
                "replicas. pactfs mount DIR HOME mounts a running local volume, which has one "
                "mount; mount --bind shows it elsewhere. --at with a time needs a contract that "
                "keeps versions. The size of --cache is remembered; 0 mounts without the cache. "
                "For --syncfs, see mount.pactfs(8). With --all, a volume with mount = auto is "
                "mounted on first access, --home can be repeated, and pactfs umount DIR unmounts "
                "all; see docs/advanced/naming.md. A guest's mounts are always nosuid and nodev.",
     .flags = FLAGS(
         FLAG("--at", "SNAPSHOT|TIME", "mount an earlier state, read-only"),
         FLAG("--subdir", "PATH", "only this directory of it, as does NAME/PATH; needs root"),
         FLAG("--read-only", NULL, "refuse all changes through this mount"),
         FLAG("--committed", NULL, "read-only, without tentative changes (replicate = bayou)"),
         FLAG("--cache", "SIZE", "keep what is read on the local disk; the size is remembered"),
         FLAG("--syncfs", NULL, "make sync(1) flush it; needs root, Linux 6.18 and a loop device"),
         FLAG("--notify", NULL, "raise inotify events for other machines' changes"),
         FLAG("--fstab", NULL, "also mount it at every boot, by a line in /etc/fstab"),
         FLAG("--create", NULL, "first create the volume if it is missing; also takes --owner"),
         HIDDEN("--owner", "USER[:GROUP]"),
         FLAG("--all", NULL, "all with mount = auto or boot, at DIR/CELL/PATH (default: /pactfs)"),
         FLAG("--cell", "CELL", "with --all: only this cell's volumes, at DIR/PATH"), ALLOW_OTHER,
         MOUNT_FLAGS, SEVERAL_HOMES),
     .examples = "pactfs mount work ~/work\n"
                 "pactfs mount --all /lab --cell lab",
     .run = command_mount_any},
    {.name = "umount unmount",
     .words = "[MOUNT|HOME]",
     .summary = "unmount a volume; its data stays",
     .text = "If programs use the mount, it lists them and unmounts nothing.\n"
             "Exit code 3: nothing is mounted there, or nothing is running.",
     .flags = FLAGS(
         FLAG("--force", NULL,
              "unmount anyway; later calls fail, and files that need a close stay unpublished"),
         DRY_RUN),
     .examples = "pactfs umount ~/work",
     .run = command_umount_any,
     .prints_text = true},
    {.name = "handover",
     .words = "[MOUNT]",
     .summary = "upgrade a mount to this version of pactfs, without unmounting",
     .text = "It restarts the process that serves a mount of a cell's volume, or a tree of mount "
             "--all. Open files and locks "
             "stay, and calls only wait. If the new process fails, the earlier program takes over "
             "again.\n"
             "Exit code 3: nothing is mounted there.",
     .flags = FLAGS(
         FLAG("--all", NULL,
              "all such mounts of this user, or of --home; as root, of this machine"),
         FLAG("--force", NULL, "even if the volume is unreachable, or programs would get errors"),
         DRY_RUN),
     .examples = "pactfs handover ~/work\n"
                 "pactfs handover --all",
     .run = command_handover,
     .prints_text = true},
    {.name = "agent",
     .words = "VOLUME DIR",
     .text = "The process that serves a mount of a cell's volume. pactfs mount and mount.pactfs "
             "start it.",
     .flags = FLAGS(READY_FD, HIDDEN("--at", "TIME"), HIDDEN("--state", "N"),
                    HIDDEN("--snapshot", "NAME"), HIDDEN("--committed", NULL),
                    HIDDEN("--source", "TEXT"), HIDDEN("--flags", "FLAG,..."),
                    HIDDEN("--subdir", "PATH"), HIDDEN("--wait", "SECONDS"),
                    HIDDEN("--uuid", "UUID"), ALLOW_OTHER, LOG_LEVEL, LOG_SLOW),
     .run = command_agent},
    {.name = "names",
     .words = "DIR",
     .text = "The process that pactfs mount --all starts. With --autofs it keeps the maps of "
             "autofs instead.",
     .flags = FLAGS(READY_FD, HIDDEN("--autofs", NULL), HIDDEN("--cell", "CELL"),
                    HIDDEN("--read-only", NULL), HIDDEN("--notify", NULL), HIDDEN("--syncfs", NULL),
                    ALLOW_OTHER, MOUNT_FLAGS, SEVERAL_HOMES),
     .run = command_names},
    {.name = NULL},
};

static const struct verb verbs[] = {
    {.name = "list",
     .summary = "list the volumes that are mounted on this machine",
     .text = "With --home, it lists only the mounts that were made from that home. pactfs status "
             "shows their health.",
     .examples = "pactfs mount list",
     .run = mount_list},
    {.name = "create", .same = "mount"},
    {.name = "delete", .same = "umount"},
    {.name = "handover", .same = "handover"},
    {.name = NULL},
};

const struct noun mount_noun = {
    .name = "mount mounts",
    .summary = "list, create and remove this machine's mounts",
    .guide = "operate/mounts.md",
    .verbs = verbs,
};
