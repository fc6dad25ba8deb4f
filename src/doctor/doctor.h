/* SPDX-License-Identifier: MIT
 *
 * doctor.h: pactfs doctor. It gathers facts from disks and nodes, and presents their diagnosis
 * (core/cell/diagnosis/diagnosis.h).
 *
 * Invariant
 *   DR1  Gathering writes nothing, takes no lock, and sends only requests that change nothing.
 */
#ifndef PACTFS_DOCTOR_DOCTOR_H
#define PACTFS_DOCTOR_DOCTOR_H

#include "admin/admin.h"
#include "core/cell/diagnosis/diagnosis.h"
#include "node/report_json.h"

/* The facts point into the arena and into `kept`, an array. They are complete (report_complete)
 * between the functions below. */
struct doctor {
    struct cell_facts facts;
    struct arena arena;
    json_t *kept;
};

/* Consumes `json`, which may be NULL, and returns it. */
static inline json_t *doctor_keep(struct doctor *doctor, json_t *json)
{
    if (json)
        json_array_append_new(doctor->kept, json);
    return json;
}

/* inspect.c: adds what these absolute paths hold. An error: one is neither a home nor a data disk,
 * or they are of different cells. */
enum err doctor_inspect(struct doctor *doctor, text_rows paths, struct store_error *error);
/* exports.c: adds the unsafe NFS and SMB exports of this machine. */
void doctor_inspect_exports(struct doctor *doctor);
/* updatedb.c: adds the mounts of this machine that are indexed every night. */
void doctor_inspect_updatedb(struct doctor *doctor);
/* ask_nodes.c: adds what the running nodes say. */
void doctor_ask_nodes(struct doctor *doctor);
/* command.c: the output of --json, as docs/reference/commands.md describes it. */
json_t *doctor_json(const struct diagnosis *diagnosis);

int command_doctor(const struct arguments *arguments);

#endif
