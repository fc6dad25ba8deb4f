/* SPDX-License-Identifier: MIT
 *
 * ldap_settings.c: see ldap_settings.h.
 */
#include "core/labels/ldap_settings.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/base/saved.h"
#include "core/labels/ldif.h"

#define OPTION_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789,=_./-"

enum key { KEY_URI, KEY_MAP, KEY_BIND, KEY_PASSWORD, KEY_STARTTLS, KEY_WHERE, KEY_OPTIONS, KEYS };

static const char *const key_names[KEYS] = {"uri",      "map",   "bind",   "password",
                                            "starttls", "where", "options"};

/* The bytes of the blank at `at`, which may be a no-break space; or 0. */
static size_t blank_at(const char *at)
{
    return *at == ' ' || *at == '\t' ? 1 : strncmp(at, "\xc2\xa0", 2) == 0 ? 2 : 0;
}

static char *trim(char *text)
{
    while (blank_at(text))
        text += blank_at(text);
    char *end = text;
    for (char *at = text; *at;)
        if (blank_at(at))
            at += blank_at(at);
        else
            end = ++at;
    *end = '\0';
    return text;
}

/* Returns the comment behind a trimmed value, or NULL. */
static char *find_comment(char *value)
{
    char *closing = value[0] == '"' ? strchr(value + 1, '"') : NULL;
    for (char *at = closing ? closing : value; *at; at++)
        if (blank_at(at) && at[blank_at(at)] == '#')
            return at;
    return NULL;
}

static char *unquote(char *value)
{
    size_t len = strlen(value);
    if (len < 2 || value[0] != '"' || value[len - 1] != '"')
        return value;
    value[len - 1] = '\0';
    return value + 1;
}

/* --- servers --- */

static size_t separator_at(const char *at)
{
    return *at == ',' || *at == ';' ? 1 : blank_at(at);
}

/* Copies the list's next URI, and advances. */
static bool next_uri(const char **at, char uri[LDAP_VALUE_MAX])
{
    size_t len = 0;
    while (separator_at(*at))
        *at += separator_at(*at);
    for (; **at && !separator_at(*at); (*at)++)
        uri[len++] = **at;
    INVARIANT(len < LDAP_VALUE_MAX);
    uri[len] = '\0';
    return len > 0;
}

static bool has_scheme(const char *uri, const char *scheme)
{
    char prefix[16];
    snprintf(prefix, sizeof prefix, "%.*s", (int)strlen(scheme), uri);
    return ldif_compare(prefix, scheme) == 0;
}

static bool is_one_uri(const char *uri)
{
    return (has_scheme(uri, "ldap://") || has_scheme(uri, "ldaps://") ||
            has_scheme(uri, "ldapi://")) &&
           !strstr(strchr(uri, '/'), "://");
}

static bool is_uri_list(const char *list)
{
    char uri[LDAP_VALUE_MAX];
    bool valid = false;
    while (next_uri(&list, uri))
        if (!(valid = is_one_uri(uri)))
            break;
    return valid;
}

bool ldap_settings_server(const struct ldap_settings *settings, uint32_t index,
                          struct ldap_server *out)
{
    const char *at = settings->uri;
    for (uint32_t i = 0; i <= index; i++)
        if (!next_uri(&at, out->uri))
            return false;
    INVARIANT(is_one_uri(out->uri));
    if (has_scheme(out->uri, "ldap://"))
        out->starttls = settings->starttls != LDAP_STARTTLS_NO;
    else
        out->starttls = settings->starttls == LDAP_STARTTLS_YES && has_scheme(out->uri, "ldapi://");
    return true;
}

/* --- lines --- */

static enum err take(enum key key, const char *value, struct ldap_settings *out,
                     struct store_error *why)
{
    char *const fields[KEYS] = {[KEY_URI] = out->uri,
                                [KEY_BIND] = out->bind,
                                [KEY_PASSWORD] = out->password,
                                [KEY_WHERE] = out->where,
                                [KEY_OPTIONS] = out->map.options};
    if (!value[0] || strlen(value) >= LDAP_VALUE_MAX)
        return err_say(why, ERR_USAGE, "'%s' needs a value of 1 to %u bytes.", key_names[key],
                       LDAP_VALUE_MAX - 1);
    if (fields[key])
        memcpy(fields[key], value, strlen(value) + 1);
    if (key == KEY_URI && !is_uri_list(value))
        return err_say(why, ERR_USAGE,
                       "Each server in 'uri' must begin with ldap://, ldaps:// or ldapi://; "
                       "separate them by blanks.");
    if (key == KEY_OPTIONS && value[strspn(value, OPTION_LETTERS)])
        return err_say(why, ERR_USAGE, "'options' are mount options without blanks, as ro,nosuid.");
    if (key == KEY_STARTTLS) {
        out->starttls = ldif_compare(value, "no") == 0 ? LDAP_STARTTLS_NO : LDAP_STARTTLS_YES;
        if (ldif_compare(value, "yes") != 0 && ldif_compare(value, "no") != 0)
            return err_say(why, ERR_USAGE, "'starttls' is yes or no.");
    }
    if (key == KEY_MAP)
        return ldap_map_name(&out->map, value, why);
    return key == KEY_WHERE ? selector_check(value, why) : OK;
}

static enum err take_line(char *line, bool given[KEYS], struct ldap_settings *out,
                          struct store_error *why)
{
    char *equals = strchr(line, '=');
    if (!line[0] || line[0] == '#')
        return OK;
    if (equals)
        *equals = '\0';
    for (enum key key = 0; equals && key < KEYS; key++) {
        if (ldif_compare(trim(line), key_names[key]) != 0)
            continue;
        if (given[key])
            return err_say(why, ERR_USAGE, "'%s' is set twice.", key_names[key]);
        given[key] = true;
        char *value = trim(equals + 1), *comment = find_comment(value);
        if (comment && key == KEY_PASSWORD && value[0] != '"')
            return err_say(why, ERR_USAGE,
                           "Put the password in double quotes: its '#' could begin a comment.");
        if (comment)
            *comment = '\0';
        return take(key, unquote(trim(value)), out, why);
    }
    return err_say(why, ERR_USAGE,
                   "Write KEY = VALUE, with one of the keys uri, map, bind, password, starttls, "
                   "where and options.");
}

static enum err take_lines(struct text *plain, bool given[KEYS], struct ldap_settings *out,
                           struct store_error *error)
{
    struct store_error why = {""};
    unsigned number = 1;
    for (size_t at = 0, len; at < plain->len; at += len + 1, number++) {
        char *line = plain->data + at;
        len = strcspn(line, "\n");
        line[len] = '\0';
        if (take_line(trim(line), given, out, &why) != OK)
            return err_say(error, ERR_USAGE, LDAP_SETTINGS_FILE ", line %u: %s", number, why.text);
    }
    return OK;
}

enum err ldap_settings_parse(struct bytes saved, struct ldap_settings *out,
                             struct store_error *error)
{
    struct text plain = {0};
    bool given[KEYS] = {false};
    memset(out, 0, sizeof *out);
    bool is_text = saved_text(saved, &plain) && strlen(text_string(&plain)) == plain.len;
    enum err err = is_text ? take_lines(&plain, given, out, error)
                           : err_say(error, ERR_USAGE, LDAP_SETTINGS_FILE " is not a text file.");
    text_free(&plain);
    if (err != OK)
        return err;
    if (!given[KEY_URI] || !given[KEY_MAP])
        return err_say(error, ERR_USAGE, LDAP_SETTINGS_FILE " needs the keys 'uri' and 'map'.");
    if (given[KEY_BIND] != given[KEY_PASSWORD])
        return err_say(error, ERR_USAGE,
                       LDAP_SETTINGS_FILE " needs both 'bind' and 'password', or neither.");
    return OK;
}
