/* SPDX-License-Identifier: MIT
 *
 * backup.c: pactfs backup.
 */
#include "cli/commands/table.h"

#define ENCRYPTION                                             \
    FLAG("--key", "FILE", "the file with the encryption key"), \
        FLAG("--encrypt", NULL, "ask for a passphrase instead"), HIDDEN("--seal", NULL)

static const struct verb verbs[] = {
    {.name = "list show",
     .words = "TARGET",
     .summary = "list the backups in a directory",
     .flags = FLAGS(ENCRYPTION),
     .examples = "pactfs backup list /media/usb/backups",
     .as = "backup --list $*"},
    {.name = "create",
     .words = "VOLUME TARGET|-",
     .summary = "back up a volume, in full or incrementally",
     .text = "TARGET is a directory for backups only: on another disk, or in a mount of another "
             "cell's volume. Several volumes can share one. With -, a full backup goes to standard "
             "output, whatever --json says. VOLUME can also be the home of a local volume.",
     .details = "--seal is the older name of --encrypt.",
     .flags = FLAGS(
         FLAG("--keep", "N", "keep the N newest backups; delete older ones if that frees space"),
         FLAG("--full", NULL, "make a full backup, although an incremental one is possible"),
         FLAG("--at", "SNAPSHOT|TIME", "back up an earlier state"),
         FLAG("--state", "FILE",
              "with -: record what was sent, so that the next one is incremental"),
         ENCRYPTION, FLAG("--dry-run", NULL, "list the backups that --keep would let go")),
     .examples = "pactfs backup create work /media/usb/backups --keep 30\n"
                 "pactfs backup create work - | ssh other 'cat > work.pactfs'",
     .as = "backup $*"},
    {.name = "restore",
     .words = "TARGET|- DIR",
     .summary = "restore files from a backup into a directory",
     .text = "TARGET can also be one backup's file. If DIR is an empty volume, it also gets the "
             "saved contract, quotas and labels.\n"
             "Exit code 4: an older backup was restored, because a newer one cannot be read.",
     .flags = FLAGS(FLAG("--at", "TIME", "the last backup made by then, instead of the newest"),
                    FLAG("--only", "PATH", "only this file or directory"),
                    FLAG("--volume", "NAME", "which volume, by name, folder or start of its UUID"),
                    OVERWRITE("--replace", "overwrite existing files; otherwise they stay"),
                    FLAG("--create", "NAME", "first create this volume, and mount it at DIR"),
                    FLAG("--files-only", NULL, "restore no contract, quotas or labels"), ENCRYPTION,
                    FLAG("--dry-run", NULL, "list the files that already exist in DIR")),
     .examples = "pactfs backup restore /media/usb/backups ~/restored --only thesis --at '2d ago'\n"
                 "pactfs backup restore /media/usb/backups ~/work --create work",
     .as = "backup --restore $*"},
    {.name = "verify check",
     .words = "TARGET",
     .summary = "read and verify all backups in a directory",
     .text = "Exit code 4: damage was found.",
     .flags = FLAGS(ENCRYPTION),
     .examples = "pactfs backup verify /media/usb/backups",
     .as = "backup --check $*"},
    {.name = NULL},
};

const struct noun backup_noun = {
    .name = "backup backups",
    .summary = "create, verify and restore backups",
    .guide = "guides/backup.md",
    .verbs = verbs,
};
