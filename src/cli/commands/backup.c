/* SPDX-License-Identifier: MIT
 *
 * backup.c: pactfs backup.
 */
#include <string.h>

#include "cli/commands/table.h"

#define ENCRYPTION                                             \
    FLAG("--key", "FILE", "the file with the encryption key"), \
        FLAG("--encrypt", NULL, "ask for a passphrase instead")
#define BUCKET                                                                    \
    FLAG("--endpoint", "URL", "for s3://: the S3 service"),                       \
        FLAG("--region", "REGION", "for s3://: the region (default: us-east-1)"), \
        FLAG("--keys", "FILE|-", "for s3://: the access keys, as in pactfs s3 create")
#define CHOICE                                                                      \
    FLAG("--at", "TIME", "the last backup made by then, instead of the newest"),    \
        FLAG("--snapshot", "NAME", "the files of this snapshot in the backup"),     \
        FLAG("--only", "PATH", "only this file or directory, without its parents"), \
        FLAG("--volume", "NAME", "which volume, by name, folder or start of its UUID")

static bool is_piped(const struct arguments *arguments)
{
    return arguments->word_count == 2 && strcmp(arguments->words[1], "-") == 0;
}

static const struct verb verbs[] = {
    {.name = "list show",
     .words = "TARGET",
     .summary = "list the backups in a directory or in S3, or their files",
     .text = "The options choose a backup as for restore. --at, --snapshot and --only imply "
             "--files.",
     .flags = FLAGS(FLAG("--files", NULL, "list the files of the newest backup"), CHOICE,
                    ENCRYPTION, BUCKET),
     .examples = "pactfs backup list /media/usb/backups\n"
                 "pactfs backup list /media/usb/backups --only thesis --at '2d ago'",
     .run = command_backup_list},
    {.name = "create",
     .words = "[VOLUME] TARGET|-",
     .summary = "back up a volume, in full or incrementally",
     .text = "TARGET is DIR, s3:NAME or s3://BUCKET/PREFIX.",
     .details = "s3:NAME is a store of the cell. A directory is for backups only: on another disk, "
                "or in a mount of another cell's "
                "volume. Several volumes can share a target. With -, a full backup goes to "
                "standard output, whatever --json says. VOLUME can also be the home of a local "
                "volume.",
     .flags =
         FLAGS(REPEATED("--where", "SELECTOR", "instead of VOLUME: all volumes whose labels match"),
               FLAG("--keep", "N", "keep the N newest backups, and let older ones go"),
               FLAG("--full", NULL, "make a full backup instead of an increment"),
               FLAG("--snapshots", NULL, "fail if the volume's snapshots cannot be included"),
               FLAG("--no-snapshots", NULL, "leave out the volume's snapshots"),
               FLAG("--limit-upload", "KIB", "write at most so many KiB per second"),
               FLAG("--at", "SNAPSHOT|TIME", "back up an earlier state"),
               FLAG("--state", "FILE", "with -: record what was sent, for later increments"),
               ENCRYPTION, FLAG("--no-encryption", NULL, "upload to S3 without a key"), BUCKET,
               FLAG("--dry-run", NULL, "list the backups that --keep would let go")),
     .examples = "pactfs backup create work /media/usb/backups --keep 30\n"
                 "pactfs backup create --where tier=gold s3:archive --key backup.key\n"
                 "pactfs backup create work - | ssh other 'cat > work.pactfs'",
     .run = command_backup_create,
     .writes_data = is_piped},
    {.name = "restore",
     .words = "TARGET|- DIR",
     .summary = "restore files from a backup into a directory",
     .text = "TARGET is as for create, or one backup's file. If DIR is an empty volume, it also "
             "gets the "
             "saved contract, quotas, labels and snapshots.\n"
             "Exit code 4: an older backup was restored, because a newer one cannot be read.",
     .flags =
         FLAGS(CHOICE, OVERWRITE("overwrite existing files; otherwise they stay"),
               FLAG("--create", "NAME", "first create this volume, and mount it at DIR"),
               FLAG("--files-only", NULL, "restore no contract, quotas, labels or snapshots"),
               ENCRYPTION, BUCKET, YES,
               FLAG("--dry-run", NULL, "list the files that exist in DIR, or cannot be restored")),
     .examples = "pactfs backup restore /media/usb/backups ~/restored --only thesis --at '2d ago'\n"
                 "pactfs backup restore /media/usb/backups ~/work --create work",
     .asks = "encloses other volumes with the saved path",
     .run = command_backup_restore},
    {.name = "verify check",
     .words = "TARGET",
     .summary = "read and verify all backups in a directory or in S3",
     .text = "Exit code 4: damage was found.",
     .flags = FLAGS(ENCRYPTION, BUCKET),
     .examples = "pactfs backup verify /media/usb/backups",
     .run = command_backup_verify},
    {.name = NULL},
};

const struct noun backup_noun = {
    .name = "backup backups",
    .summary = "create, verify and restore backups",
    .guide = "operate/backup.md",
    .verbs = verbs,
};
