/* SPDX-License-Identifier: MIT
 *
 * schema.h: declarations of administrative requests, and their validation.
 *
 * A request is {"request": NAME, PARAMETER: VALUE, ...}. Its answer has "ok": true, or is a refusal
 * (refusal.h). Each process that answers requests has one table of them.
 *
 *   SC1  A handler sees only declared parameters of the declared types, and all required ones.
 *   SC2  A dry run has a name of its own, DRY_RUN_PREFIX NAME.
 */
#ifndef PACTFS_IO_CONTROL_SCHEMA_H
#define PACTFS_IO_CONTROL_SCHEMA_H

#include <jansson.h>
#include <stdbool.h>

#define DRY_RUN_PREFIX "dry-run:"
#define PARAMETERS_MAX 12u

enum parameter_type {
    PARAMETER_TEXT,
    PARAMETER_NUMBER, /* an integer */
    PARAMETER_FLAG,
    PARAMETER_LIST,
    PARAMETER_OBJECT,
    PARAMETER_NODE,     /* its name or its number */
    PARAMETER_NODES,    /* a list of their numbers, or of one label selector */
    PARAMETER_CONTRACT, /* a text */
    PARAMETER_SECRET,   /* a text that must not be logged */
    PARAMETER_OPAQUE,   /* a text that would tell the reader of a log nothing */
    PARAMETER_UNUSED    /* released programs send it; it means nothing */
};

struct parameter {
    const char *name;
    enum parameter_type type;
    bool required;
};

/* clang-format off */
#define NEEDS(type, name) {name, PARAMETER_##type, true}
#define MAY(type, name)   {name, PARAMETER_##type, false}
#define NO_PARAMETERS     {MAY(UNUSED, NULL)}
/* clang-format on */

enum request_trait {
    REQUEST_ONCE = 0,
    REQUEST_REPEATABLE = 1, /* it may be sent again when its outcome is unknown */
    REQUEST_DRY_RUN = 2,    /* its handler can check it without changing anything */
    REQUEST_LOCAL = 4,      /* a node accepts it on its control socket only */
    REQUEST_LOGGED = 8      /* a node logs it like a command, although it does not run as one */
};

struct request_spec {
    const char *name;
    unsigned traits; /* enum request_trait */
    struct parameter parameters[PARAMETERS_MAX];
};

/* A table whose rows each begin with a struct request_spec. */
struct schema {
    const void *rows;
    size_t count, row_size;
};
#define SCHEMA_OF(rows) ((struct schema){rows, sizeof(rows) / sizeof *(rows), sizeof *(rows)})

bool schema_is_dry_run(const json_t *request);
/* The row that declares the request, or NULL. */
const void *schema_find(struct schema schema, const json_t *request);
/* Returns NULL if the request is valid, else a refusal, which the caller owns. Removes parameters
 * that are null. `request` may be NULL or any JSON value. */
json_t *schema_check(struct schema schema, json_t *request);

#endif
