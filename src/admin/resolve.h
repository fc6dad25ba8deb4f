/* SPDX-License-Identifier: MIT
 *
 * resolve.h: the volume that a word of the command line means. Every command asks here.
 *
 *     work, lab/work      a name, in the cell of the home or in another joined cell
 *     UUID, lab/UUID      without a cell or --home: in whichever joined cell has it
 *     a path in a mount   also through symbolic links and bind mounts
 *     a home              of a local volume
 *
 * Invariants
 *   RS1  A path means the mounted volume, by its UUID, whatever has become of its name.
 *   RS2  A name is resolved once. Later requests carry volume_key, so they cannot reach a namesake.
 *   RS3  A word that is both a name and a path has one meaning for each command. If the other
 *        meaning is another volume, a note on stderr says which was taken. A path into
 *        another cell than the one that --home names is refused then.
 */
#ifndef PACTFS_ADMIN_RESOLVE_H
#define PACTFS_ADMIN_RESOLVE_H

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "admin/path_mount.h"
#include "node/client/volume_id.h"

enum resolve_flag {
    /* RS3. By default `work` is a local volume's home if it is one, else a name, and a path only if
     * the cell has no such volume; `a/b` is a path if it leads into a volume. */
    RESOLVE_POINT_FIRST = 1 << 0, /* a mount point comes before a name */
    RESOLVE_PATH_FIRST = 1 << 1,  /* any path into a volume does */
    RESOLVE_NAME_ONLY = 1 << 2,   /* `work` is never a path, nor `lab/work` if lab is a cell */
    /* The word is a path, which may be missing; a symbolic link at its end is not followed. */
    RESOLVE_FILE = 1 << 3,
    /* A name may be followed by a path in the volume: work/a/b, lab/work/a/b. */
    RESOLVE_WITH_DIR = 1 << 4,

    RESOLVE_LOCAL = 1 << 5,     /* local volumes are taken; otherwise they are refused */
    RESOLVE_CELL_HOME = 1 << 6, /* so is the home of a machine in a cell */

    /* The command works while the cell is unreachable, or has lost the volume: a name then means
     * the volume that this machine has mounted or hoarded under it. */
    RESOLVE_OFFLINE = 1 << 7,
    /* The command's own request judges the volume's state, so it may be deleted or moving. A name
     * stays in its cell, and gets no UUID here: a second request takes it from the first answer. */
    RESOLVE_ANY_STATE = 1 << 8,
    /* It is not the command's subject, so hints keep their home. */
    RESOLVE_NO_HINTS = 1 << 9,
    /* A volume that is still arriving from another cell is taken too, and gets no UUID here. */
    RESOLVE_ARRIVING = 1 << 10,
    /* The command needs only the mount and volume_errand, so root's mount serves an ordinary user
     * who has no home in its cell. `home` is empty then, also for a local volume. */
    RESOLVE_RELAYED = 1 << 11,
};

enum ref_kind { REF_CELL_VOLUME, REF_LOCAL_VOLUME, REF_CELL_HOME, REF_RELAYED_VOLUME };

struct volume_ref {
    enum ref_kind kind;
    struct volume_id id; /* of a cell's volume */
    struct cell_home
        *cell; /* this machine's home in the cell where it is now; NULL if local or relayed */
    /* The local volume's home; or the home that was named or serves the mount, which has the
     * volume's mounts and hoard. It differs from `cell` after a move. */
    char home[HOME_PATH_MAX];
    char inside[HOME_PATH_MAX]; /* the named path within the volume: "" or "/a/b" */

    bool by_path;              /* the word leads into a mount, and the rest is set */
    struct path_mount through; /* that mount, which may be a bind mount */
    struct path_mount origin;  /* the same device, where its process has mounted it */
    char path[HOME_PATH_MAX];  /* the named path, below origin.point */
    /* The process behind a cell's volume. Without `runs` it is another user's or container's. */
    struct mount_entry mount;
    char relay[32]; /* of a relayed volume: as for relay_connect */
};

/* `word` NULL: the home of --home, or the default one. `flags`: of enum resolve_flag. Hints name
 * the volume's cell from then on (hint.h). After an error there is nothing to free, and *why has a
 * sentence; with ACCES for another user's mount, `by_path` and the paths are set. */
enum err volume_find(const struct arguments *arguments, const char *word, unsigned flags,
                     struct volume_ref *out, struct store_error *why);
/* Does its error say that there is no such thing? */
bool volume_is_absent(enum err err);
/* As volume_find, with an exit code, after saying what is wrong. */
int volume_resolve(const struct arguments *arguments, const char *word, unsigned flags,
                   struct volume_ref *out);
void volume_ref_free(struct volume_ref *ref);

/* A running mount that shows the whole volume as it is now, or else with `part` a subdirectory of
 * it. Returns false if this machine has none; else `home` is the home that it was made from. */
bool volume_ref_mount(const struct volume_ref *ref, bool part, char home[HOME_PATH_MAX],
                      struct mount_entry *out);
/* The directory of such a mount of the whole volume, which may also be local. */
bool volume_ref_dir(const struct volume_ref *ref, char dir[HOME_PATH_MAX]);

/* Of a node's answer about a volume. */
struct volume_id volume_id_of(const json_t *volume);
/* For the process of a mount: what `word`, a name or UUID, is in the cell of `home`. The cell gets
 * a moment to answer; otherwise the UUID stays unknown. */
void volume_identify(const char *home, const char *word, struct volume_id *out);
/* The same, but it asks about a UUID too, whose name *out then gets, and returns the refusal. */
enum err volume_look_up(const char *home, const char *word, struct volume_id *out);

#endif
