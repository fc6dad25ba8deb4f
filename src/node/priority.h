/* SPDX-License-Identifier: MIT
 *
 * priority.h: a node and the process behind a mount go before ordinary work of their machine.
 *
 * Whoever answers late counts as dead, and an operation passes through several processes: on a
 * machine that is busy with other things each of them would wait its turn. So they raise their
 * priority (nice PRIORITY_NICE) where they may, and ask for short turns; children inherit both.
 */
#ifndef PACTFS_NODE_PRIORITY_H
#define PACTFS_NODE_PRIORITY_H

#define PRIORITY_NICE (-10)

/* Where it may not be raised (it takes root), nothing happens. A nice value other than 0 stays:
 * whoever started the process has chosen it. */
void priority_raise(void);

#endif
