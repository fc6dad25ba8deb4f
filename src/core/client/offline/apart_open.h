/* SPDX-License-Identifier: MIT
 *
 * apart_open.h: files that are open across a return; for the files of apart_private.h.
 */
#ifndef PACTFS_AGENT_APART_OPEN_H
#define PACTFS_AGENT_APART_OPEN_H

#include "core/client/offline/apart_private.h"

/* Was the file last used before a return? Then open_follow is as executor_ops.execute. */
bool open_is_old(const struct apart_agent *a, struct request *request);
bool open_follow(struct apart_agent *a, struct request *request);
void open_tell(const struct apart_agent *a, struct request *request); /* with its answer */

#endif
