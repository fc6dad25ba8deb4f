/* SPDX-License-Identifier: MIT
 *
 * errand.h: a command's way to a volume of the cell, for a few operations one after another. All of
 * these wait.
 */
#ifndef PACTFS_NODE_CLIENT_ERRAND_H
#define PACTFS_NODE_CLIENT_ERRAND_H

#include "core/contract/traits.h"
#include "core/replica/request.h"
#include "core/store/store.h"
#include "node/client/volume_id.h"

#define ERRAND_PATIENCE_MS 30000u /* people wait no longer for an answer */

struct errand;
struct remote;

/* A session with the volume, as the user who runs the process. `home`: absolute, of this machine in
 * the cell. NULL after `outage_ms` without a primary (0: one attempt of some seconds): `error` says
 * why. */
struct errand *errand_reach(const char *home, const struct volume_id *volume, uint32_t outage_ms,
                            struct store_error *error);
/* The same by a name or UUID, within ERRAND_PATIENCE_MS. */
struct errand *errand_open(const char *home, const char *name, struct store_error *error);
/* The same through root's mount at `point`, for a user without a home in the cell. `address` is as
 * for relay_connect. It has only the operations of cli/relay/operations.h, and no errand_remote. */
struct errand *errand_relay(const char *point, const char *address, struct store_error *error);
/* Of such an errand; else -1. */
int errand_channel(const struct errand *errand);
/* The volume's present name. */
const char *errand_volume(const struct errand *errand);
const struct contract *errand_contract(const struct errand *errand);
/* As the cell has it, without this client's adjustments. Not of a relayed errand. */
const char *errand_contract_text(const struct errand *errand);
/* This machine's home in the cell where the volume is now; empty for a relayed errand. */
const char *errand_home(const struct errand *errand);
/* As contract_offers, of the errand's volume. */
enum err errand_offers(const struct errand *errand, enum feature feature, struct store_error *why);
/* To be filled with an operation; its cred is set. Until the next one, or the end. */
struct request *errand_request(struct errand *errand);
/* Carries it out. It waits half a minute, and besides for a silent client's grace period. It then
 * fails: with UNSURE, if a change was sent. The result can be read until the next call. */
enum err errand_do(struct errand *errand);
/* `say` runs once for each request that a reachable volume has not answered within seconds. */
void errand_explain_waits(struct errand *errand, void (*say)(const struct errand *errand));
const struct fs_result *errand_result(const struct errand *errand);
bool errand_is_guest(const struct errand *errand);
bool errand_is_restricted(const struct errand *errand);
/* Its session, for a watcher. */
struct remote *errand_remote(struct errand *errand);
/* Waits until anything happens, for 100 ms at most. An error: as connection_refusal. */
enum err errand_wait(struct errand *errand, struct store_error *why);
/* OK: what was changed is durable, as the contract says. NULL: nothing. */
enum err errand_close(struct errand *errand);

#endif
