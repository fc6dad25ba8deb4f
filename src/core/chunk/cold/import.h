/* SPDX-License-Identifier: MIT
 *
 * import.h: why the import of chunks (../origin.h) makes no progress.
 */
#ifndef PACTFS_CHUNK_COLD_IMPORT_H
#define PACTFS_CHUNK_COLD_IMPORT_H

struct chunk_keeper;

/* The numbers are sent to the origin. */
enum import_obstacle {
    IMPORT_UNOBSTRUCTED,
    IMPORT_UNREADABLE, /* no copy in the origin could be read */
    IMPORT_NO_PLACE,   /* too few failure domains take a copy */
    IMPORT_S3_FAILS,   /* the store here does not take the object */
    IMPORT_OBSTACLES,
};

/* The last failure since a chunk was imported, in this term. */
enum import_obstacle chunk_keeper_import_obstacle(const struct chunk_keeper *keeper);

#endif
