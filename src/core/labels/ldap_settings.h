/* SPDX-License-Identifier: MIT
 *
 * ldap_settings.h: HOME/ldap.conf, which says where a cell keeps its automount map. It has
 * KEY = VALUE lines, and comments from a '#' that begins a line or follows a blank. Values keep
 * their case, and may stand in double quotes.
 */
#ifndef PACTFS_CORE_LABELS_LDAP_SETTINGS_H
#define PACTFS_CORE_LABELS_LDAP_SETTINGS_H

#include "core/labels/ldap_map.h"

#define LDAP_SETTINGS_FILE "ldap.conf"

struct ldap_settings {
    struct ldap_map map;
    char uri[LDAP_VALUE_MAX];
    char bind[LDAP_VALUE_MAX], password[LDAP_VALUE_MAX]; /* both "": SASL EXTERNAL */
    char where[LDAP_VALUE_MAX];                          /* a selector of volumes, or "" */
    bool starttls;
};

/* Reads the file's contents as an editor saved them. USAGE, with a sentence that names the line
 * and never quotes the password. */
enum err ldap_settings_parse(struct bytes saved, struct ldap_settings *out,
                             struct store_error *error);

#endif
