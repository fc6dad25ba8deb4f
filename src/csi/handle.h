/* SPDX-License-Identifier: MIT
 *
 * handle.h: the IDs of volumes and snapshots, which Kubernetes stores. Their forms never change.
 *
 *     NAME[:UUID][/DIRECTORY]   a volume. With the UUID, the name is only for people
 *     UUID@NAME                 a snapshot of the volume with this UUID
 */
#ifndef PACTFS_CSI_HANDLE_H
#define PACTFS_CSI_HANDLE_H

#include "core/fs/fs.h"
#include "node/client/volume_id.h"

#define HANDLE_MAX      512u   /* bytes of an ID, with its NUL */
#define CSI_NAME_MAX    128u   /* bytes of the name in a request to create something */
#define SNAPSHOT_PREFIX "csi-" /* of the names of the driver's own snapshots */

struct handle {
    char text[HANDLE_MAX];
    char name[RECORD_NAME_MAX];
    char uuid[VOLUME_UUID_TEXT]; /* "": none */
    char directory[HANDLE_MAX];  /* relative; "": the whole volume */
};

struct snapshot_id {
    char uuid[VOLUME_UUID_TEXT];
    char name[FS_NAME_MAX + 1];
};

/* Is it UTF-8 without control characters? */
bool is_plain_text(const char *text);

/* False: nothing can have this ID. */
bool handle_parse(const char *text, struct handle *out);
bool snapshot_id_parse(const char *text, struct snapshot_id *out);
/* How the cell's requests name the volume: by its UUID, if the ID has one. */
const char *handle_volume(const struct handle *handle);

/* A valid volume name for any requested name: its beginning, and a hash of all of it. So it is not
 * the name of a volume that somebody has created by hand. */
void handle_derive_name(struct bytes requested, char out[RECORD_NAME_MAX]);

#endif
