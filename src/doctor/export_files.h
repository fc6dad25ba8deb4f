/* SPDX-License-Identifier: MIT
 *
 * export_files.h: the exports in the configuration of an NFS or SMB server, and their settings
 * that matter to a shared volume. The parsers accept any text, and skip what they do not know.
 */
#ifndef PACTFS_DOCTOR_EXPORT_FILES_H
#define PACTFS_DOCTOR_EXPORT_FILES_H

#include <jansson.h>

/* The one need that belongs into [global]. Samba before 4.22 ignores it. */
#define SAMBA_NO_DIRECTORY_LEASES "smb3 directory leases = no"

/* `text` is plain (core/base/saved.h), contains the included files, and is overwritten. The result
 * is the caller's: [{path, submounts, needs}]. submounts: mounts below the path are exported too.
 * needs: the lines that the configuration lacks, as an array. */
typedef json_t *export_parser(char *text);

export_parser exports_of_nfsd, exports_of_ganesha, exports_of_samba;

#endif
