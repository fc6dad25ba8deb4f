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

enum ldap_starttls { LDAP_STARTTLS_DEFAULT, LDAP_STARTTLS_YES, LDAP_STARTTLS_NO };

struct ldap_settings {
    struct ldap_map map;
    char uri[LDAP_VALUE_MAX];                            /* a list of servers */
    char bind[LDAP_VALUE_MAX], password[LDAP_VALUE_MAX]; /* both "": SASL EXTERNAL */
    char where[LDAP_VALUE_MAX];                          /* a selector of volumes, or "" */
    enum ldap_starttls starttls;
};

struct ldap_server {
    char uri[LDAP_VALUE_MAX];
    bool starttls;
};

/* Reads the file's contents as an editor saved them. USAGE, with a sentence that names the line
 * and never quotes the password. */
enum err ldap_settings_parse(struct bytes saved, struct ldap_settings *out,
                             struct store_error *error);

/* The server at `index` of the list; false if there is none. Whether to use StartTLS is decided for
 * each: an ldap:// server goes without only with starttls = no. */
bool ldap_settings_server(const struct ldap_settings *settings, uint32_t index,
                          struct ldap_server *out);

#endif
