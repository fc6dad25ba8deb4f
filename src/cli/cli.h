/* SPDX-License-Identifier: MIT
 *
 * cli.h: the commands of `pactfs`. Each returns an exit code of admin/admin.h.
 */
#ifndef PACTFS_CLI_CLI_H
#define PACTFS_CLI_CLI_H

#include "admin/admin.h"

struct cell_home;

/* The commands. */
int command_up(const struct arguments *arguments);
int command_serve(const struct arguments *arguments);
int command_down(const struct arguments *arguments);
int command_status(const struct arguments *arguments);
int command_explain(const struct arguments *arguments);
int command_scrub(const struct arguments *arguments);
int command_mount(const struct arguments *arguments);
int command_handover(const struct arguments *arguments);
int command_umount(const struct arguments *arguments);
int command_store(const struct arguments *arguments); /* sync, checkpoint, clean */
int command_sim(const struct arguments *arguments);
int command_check(const struct arguments *arguments);
int command_record(const struct arguments *arguments);
int command_record_client(const struct arguments *arguments);
int command_txn(const struct arguments *arguments);
int mount_local(const struct arguments *arguments);
/* Do the options ask for nosuid, nodev or noexec, and the local mount has not got it? */
bool lacks_mount_flags(const struct arguments *arguments, const char *mount);
/* The command that mounts a local volume as its `status` describes, and with the given options. */
const char *mount_local_again(const struct arguments *arguments, const char *dir, const char *home,
                              const json_t *status);
/* Has the node of a home with one volume mount that at `dir`; its answer, or NULL. */
json_t *ask_mount(const struct arguments *arguments, struct client *client, const char *dir);
/* `home`: as its user names it, or NULL. */
int umount_local(const struct arguments *arguments, const char *home);
/* Does a process serve this home? */
bool node_runs(const char *home);
int command_init(const struct arguments *arguments);
int command_join(const struct arguments *arguments);
int command_invite(const struct arguments *arguments);
int command_leave(const struct arguments *arguments);
int command_import(const struct arguments *arguments);
int command_agree(const struct arguments *arguments);
int command_restore(const struct arguments *arguments);
int command_trash(const struct arguments *arguments);
int command_apply(const struct arguments *arguments);
int command_token(const struct arguments *arguments);
int command_watch(const struct arguments *arguments);
int command_group(const struct arguments *arguments);
int command_run(const struct arguments *arguments);
int command_job_init(const struct arguments *arguments);
int command_agent(const struct arguments *arguments);
int command_demo(const struct arguments *arguments);
/* `up cell:NAME` for the demo in `dir`: starts or resumes each node that needs it. */
int demo_up(const struct arguments *arguments, const char *dir);
int command_help(const struct arguments *arguments);
int command_complete(const struct arguments *arguments);

/* The verbs of nouns. */
int command_backup_list(const struct arguments *arguments);
int command_backup_create(const struct arguments *arguments);
int command_backup_restore(const struct arguments *arguments);
int command_backup_verify(const struct arguments *arguments);
int command_cache_list(const struct arguments *arguments, const struct cell_home *home);
int command_cache_clear(const struct arguments *arguments, const struct cell_home *home);
int command_cache_settle(const struct arguments *arguments, const struct cell_home *home);
int command_unsent_list(const struct arguments *arguments, const struct cell_home *home);
int command_unsent_settle(const struct arguments *arguments, const struct cell_home *home);
int command_certificate_list(const struct arguments *arguments, const struct cell_home *home);
int command_certificate_revoke(const struct arguments *arguments, const struct cell_home *home);
int command_disk_list(const struct arguments *arguments, const struct cell_home *home);
int command_disk_add(const struct arguments *arguments, const struct cell_home *home);
int command_disk_delete(const struct arguments *arguments, const struct cell_home *home);
int command_quarantine_list(const struct arguments *arguments, const struct cell_home *home);
int command_quarantine_mount(const struct arguments *arguments, const struct cell_home *home);
int command_quarantine_acknowledge(const struct arguments *arguments, const struct cell_home *home);
int command_quarantine_delete(const struct arguments *arguments, const struct cell_home *home);
int command_hoard_list(const struct arguments *arguments, const struct cell_home *home);
int command_hoard_create(const struct arguments *arguments);
int command_hoard_delete(const struct arguments *arguments);
int command_conflict_list(const struct arguments *arguments);
int command_conflict_keep(const struct arguments *arguments);
int command_conflict_merge(const struct arguments *arguments);
int command_conflict_forget(const struct arguments *arguments);
int command_job_list(const struct arguments *arguments);
int command_job_show(const struct arguments *arguments);
int command_job_log(const struct arguments *arguments);
int command_job_wait(const struct arguments *arguments);
int command_job_move(const struct arguments *arguments);
int command_job_cancel(const struct arguments *arguments);
int command_job_delete(const struct arguments *arguments);
int command_node_list(const struct arguments *arguments);
int command_quota_show(const struct arguments *arguments);
int command_quota_set(const struct arguments *arguments);
int command_quota_delete(const struct arguments *arguments);
int command_ring_show(const struct arguments *arguments, const struct cell_home *home);
int command_ring_invite(const struct arguments *arguments, const struct cell_home *home);
int command_ring_join(const struct arguments *arguments, const struct cell_home *home);
int command_ring_leave(const struct arguments *arguments, const struct cell_home *home);
int command_s3_list(const struct arguments *arguments, const struct cell_home *home);
int command_s3_create(const struct arguments *arguments);
int command_s3_set(const struct arguments *arguments);
int command_s3_key(const struct arguments *arguments, const struct cell_home *home);
int command_s3_delete(const struct arguments *arguments, const struct cell_home *home);
int command_snapshot_list(const struct arguments *arguments);
int command_snapshot_create(const struct arguments *arguments);
int command_snapshot_set(const struct arguments *arguments);
int command_snapshot_delete(const struct arguments *arguments);
int command_version_list(const struct arguments *arguments);
int command_version_show(const struct arguments *arguments);
int command_version_restore(const struct arguments *arguments);
int command_demo_slow(const struct arguments *arguments);
int command_demo_status(const struct arguments *arguments);
int command_demo_heal(const struct arguments *arguments);
int command_demo_down(const struct arguments *arguments);
int command_demo_kill(const struct arguments *arguments);
int command_demo_stop(const struct arguments *arguments);
int command_demo_cont(const struct arguments *arguments);
int command_demo_cut(const struct arguments *arguments);
int command_demo_corrupt(const struct arguments *arguments);

/* command_complete.c: the presets and keys as JSON, also for scripts/contract_keys.py. */
int print_contract_table(void);

/* command_up.c: waits until the running node of this home reaches the registry. */
int await_registry(const char *path);
/* line/line.c: runs the command `words`, which end with NULL, as a step of `outer`. `home` is for
 * its --home, or NULL. */
int run_command(const struct arguments *outer, const char *home, const char *const *words);

/* command_cell.c: a code as plain text, from `word` or, for "-", standard input. free() it. */
char *read_invitation(const char *word);

#endif
