/* SPDX-License-Identifier: MIT
 *
 * ldap_map.h: a cell's volumes as the entries of an automount map in LDAP, and the changes that
 * make a directory's map current. Each label is a "description: KEY=VALUE", so LDAP filters work
 * without a new schema.
 *
 * Invariants
 *   LM1  The volumes alone determine the entries. The directory's contents only decide which
 *        changes are needed.
 *   LM2  Only the cell's own entries are changed or deleted: those that mount the cell's volume of
 *        the entry's name. A map can therefore hold NFS entries and other cells, too.
 *   LM3  No two entries have names that differ only in case, which LDAP ignores. The older volume
 *        gets the entry.
 */
#ifndef PACTFS_CORE_LABELS_LDAP_MAP_H
#define PACTFS_CORE_LABELS_LDAP_MAP_H

#include "core/labels/labels.h"

#define LDAP_VALUE_MAX 512u /* bytes of a DN or another setting, with its NUL */

/* One of the three schemas that autofs reads. */
struct ldap_schema {
    const char *map_class, *map_attribute, *entry_class, *key, *information;
    bool names_map; /* entries repeat the map's attribute */
};

struct ldap_map {
    const struct ldap_schema *schema;
    char dn[LDAP_VALUE_MAX], name[LDAP_VALUE_MAX];
    char options[LDAP_VALUE_MAX]; /* further mount options, or "" */
};

/* Sets the DN, whose first attribute selects the schema: ou, automountMapName or nisMapName.
 * USAGE, with a sentence. */
enum err ldap_map_name(struct ldap_map *map, const char *dn, struct store_error *error);

struct ldap_volume {
    const char *name; /* as record_name_sound accepts it */
    const char *labels;
    int64_t created;
};

struct ldap_plan {
    /* in */
    const struct ldap_map *map;
    const char *cell;
    struct ldap_volume *volumes; /* will be reordered */
    size_t count;
    /* out */
    struct text ldif;            /* for ldapmodify -a; the caller frees it */
    uint32_t entries;            /* of the cell, after the changes */
    struct store_error left_out; /* why a volume has no entry; "": all have one */
};

/* `found`: the map's entries as LDIF; NULL: the map does not exist, and is created. */
void ldap_map_plan(struct ldap_plan *plan, const struct bytes *found);

#endif
