/* SPDX-License-Identifier: MIT
 *
 * command.h: `pactfs csi`, the driver for Kubernetes. See docs/internals/csi.md.
 */
#ifndef PACTFS_CSI_COMMAND_H
#define PACTFS_CSI_COMMAND_H

#include "admin/admin.h"

int command_csi(const struct arguments *arguments);

#endif
