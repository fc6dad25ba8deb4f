/* SPDX-License-Identifier: MIT
 *
 * logged_pages.h: with data = chunks, the pages that this client has lately written into the log.
 *
 * A change of part of a page needs the rest, which a chunk server or an S3 store may take a minute
 * to give. All that a client does follows the changes that it has answered, and so do its recalls.
 * It therefore answers such a change only if the page is in the log (write_back.c, D10).
 *
 * Invariants
 *   LP1  A page counts as logged for 10 s after this client wrote part of it, or wrote it in a
 *        request too small for direct I/O. The primary migrates a file after an idle minute.
 *   LP2  It no longer counts when the cache has dropped its inode: others may have written since.
 *   LP3  This is only a hint. A backlog makes the primary migrate sooner; the change then waits for
 *        servers that have just stored the page, and its session is not ended for that (J8).
 *
 * remote->write_back.logged is NULL until a primary says that the volume has chunks.
 */
#ifndef PACTFS_CLIENT_CACHE_LOGGED_PAGES_H
#define PACTFS_CLIENT_CACHE_LOGGED_PAGES_H

#include "core/wire/message.h"

struct remote;
struct request;
struct slot;
struct workspace;

/* OPENED or RENEWED. The table is freed with write-back. */
void logged_pages_offered(struct remote *remote, const struct message *message);
/* The request's change has been answered here, and is asked for as `sent` (joining.h). */
void logged_pages_answered(struct remote *remote, const struct request *request,
                           const struct fs_op *sent);
/* The primary has answered the slot's request, and the cache has taken what came with that. */
void logged_pages_replied(struct remote *remote, const struct slot *slot);
/* Does the workspace need a page that may be in a chunk? */
bool logged_pages_lack(const struct remote *remote, const struct workspace *ws);

#endif
