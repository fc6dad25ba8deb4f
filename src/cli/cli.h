/* SPDX-License-Identifier: MIT
 *
 * cli.h: the commands of `pactfs`. Each returns an exit code of admin/admin.h.
 */
#ifndef PACTFS_CLI_CLI_H
#define PACTFS_CLI_CLI_H

#include "admin/admin.h"

/* line/line.c: a one-word command of commands/table.h, for parse_arguments; or NULL. It is valid
 * until the next call. */
const struct command *find_command(const char *name);

/* The commands. */
int command_up(const struct arguments *arguments);
int command_serve(const struct arguments *arguments);
int command_down(const struct arguments *arguments);
int command_status(const struct arguments *arguments);
int command_explain(const struct arguments *arguments);
int command_scrub(const struct arguments *arguments);
int command_backup(const struct arguments *arguments);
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
/* Has the node of a home with one volume mount that at `dir`; its answer, or NULL. */
json_t *ask_mount(const struct arguments *arguments, struct client *client, const char *dir);
/* `home`: as its user names it, or NULL. */
int umount_local(const struct arguments *arguments, const char *home);
int command_init(const struct arguments *arguments);
int command_join(const struct arguments *arguments);
int command_invite(const struct arguments *arguments);
int command_nodes(const struct arguments *arguments);
int command_ring(const struct arguments *arguments);
int command_s3(const struct arguments *arguments);
int command_disk(const struct arguments *arguments);
int command_quarantine(const struct arguments *arguments);
int command_leave(const struct arguments *arguments);
int command_certificates(const struct arguments *arguments);
int command_volume(const struct arguments *arguments);
int command_import(const struct arguments *arguments);
int command_quota(const struct arguments *arguments);
int command_agree(const struct arguments *arguments);
int command_snapshot(const struct arguments *arguments);
int command_restore(const struct arguments *arguments);
int command_trash(const struct arguments *arguments);
int command_versions(const struct arguments *arguments);
int command_apply(const struct arguments *arguments);
int command_token(const struct arguments *arguments);
int command_watch(const struct arguments *arguments);
int command_group(const struct arguments *arguments);
int command_records(const struct arguments *arguments);
int command_run(const struct arguments *arguments);
int command_jobs(const struct arguments *arguments);
int command_job_init(const struct arguments *arguments);
int command_take(const struct arguments *arguments);
int command_conflicts(const struct arguments *arguments);
int command_agent(const struct arguments *arguments);
int command_demo(const struct arguments *arguments);
int command_help(const struct arguments *arguments);
int command_complete(const struct arguments *arguments);
/* command_complete.c: the presets and keys as JSON, also for scripts/contract_keys.py. */
int print_contract_table(void);

/* command_up.c: waits until the running node of this home reaches the registry. */
int await_registry(const char *path);
/* restore_volume.c: runs the command `words`, which has room for two more, with this one's home. */
int run_command(const struct arguments *outer, const char *words[8]);

/* command_cell.c: a code as plain text, from `word` or, for "-", standard input. free() it. */
char *read_invitation(const char *word);

#endif
