/* SPDX-License-Identifier: MIT
 *
 * probe.h: liveness probes of the driver's services. They do not ask the cell, because restarting a
 * service would not repair that. Each returns an exit code, after saying what it has found.
 */
#ifndef PACTFS_CSI_PROBE_H
#define PACTFS_CSI_PROBE_H

/* Calls the CSI's Identity.Probe. `endpoint` is the socket's absolute path. */
int probe_server(const char *endpoint);
int probe_mounter(const char *endpoint);

#endif
