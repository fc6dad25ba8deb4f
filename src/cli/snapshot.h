/* SPDX-License-Identifier: MIT
 *
 * snapshot.h: see admin/snapshot.h.
 */
#include "admin/snapshot.h"
