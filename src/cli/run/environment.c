/* SPDX-License-Identifier: MIT
 *
 * environment.c: the submitter's variables that a job inherits. The queue stores them, and so do
 * its snapshots and backups, and no rule can tell every secret. So a job gets only the variables
 * that its command or --env names, and those that are known to be harmless.
 */
#include <ctype.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <locale.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/run/run.h"
#include "core/base/assert.h"
#include "jobs/reach.h"

/* These describe the submitter's machine or session. PATH has its own rules (search_path.c). */
static const char *const local_names[] = {
    "PATH",      "HOME",     "USER",          "LOGNAME",    "HOSTNAME",  "MAIL",
    "TMPDIR",    "TMP",      "TEMP",          "PWD",        "OLDPWD",    "SHLVL",
    "_",         "DISPLAY",  "WAYLAND_*",     "XAUTHORITY", "XDG_*",     "DBUS_*",
    "SSH_*",     "SUDO_*",   "TMUX*",         "STY",        "MAKEFLAGS", "MFLAGS",
    "MAKELEVEL", "LISTEN_*", "NOTIFY_SOCKET", "PACTFS_*",   NULL};
static const char *const harmless_names[] = {"LANG",
                                             "LANGUAGE",
                                             "LC_*",
                                             "TZ",
                                             "TERM",
                                             "COLORTERM",
                                             "NO_COLOR",
                                             "COLUMNS",
                                             "LINES",
                                             "CC",
                                             "CXX",
                                             "CFLAGS",
                                             "CXXFLAGS",
                                             "CPPFLAGS",
                                             "LDFLAGS",
                                             "PKG_CONFIG_PATH",
                                             "SOURCE_DATE_EPOCH",
                                             "*_NUM_THREADS",
                                             "PYTHONUNBUFFERED",
                                             "PYTHONHASHSEED",
                                             NULL};
static const char *const secret_names[] = {
    "*SECRET*",  "*TOKEN", "*TOKEN_*", "*PASSW*",      "*PASSPHRASE*", "*PASS",    "*_PWD",
    "*KEY",      "*KEYS",  "*_KEY_*",  "*CREDENTIAL*", "*_AUTH",       "*_AUTH_*", "*COOKIE*",
    "*_SESSION", "*_PAT",  NULL};
/* These choose the code that a program loads. */
static const char *const code_names[] = {
    "PYTHONPATH", "PYTHONHOME", "LD_LIBRARY_PATH", "LD_PRELOAD", "PERL5LIB",
    "RUBYLIB",    "NODE_PATH",  "CLASSPATH",       "R_LIBS*",    NULL};
/* These do so through PATH. */
static const char *const prefix_names[] = {"VIRTUAL_ENV", "CONDA_PREFIX", "JAVA_HOME", NULL};

static bool is_among(const char *name, const char *const *patterns, int flags)
{
    for (; *patterns; patterns++)
        if (fnmatch(*patterns, name, flags) == 0)
            return true;
    return false;
}

static bool is_secret(const char *name, const char *value)
{
    return is_among(name, secret_names, FNM_CASEFOLD) || fnmatch("*://*:*@*", value, 0) == 0 ||
           strstr(value, "PRIVATE KEY-----");
}

const char *job_variable(const struct fields *job, const char *name)
{
    const size_t len = strlen(name);
    const char *variable, *value = NULL;
    for (uint32_t at = 0; (variable = fields_next(job, "env", &at));)
        if (strncmp(variable, name, len) == 0 && variable[len] == '=')
            value = variable + len + 1;
    return value;
}

static bool is_in_name(char c)
{
    return c == '_' || isalnum((unsigned char)c);
}

/* As a whole word, and not as the target of an assignment. */
static bool command_names(const struct fields *job, const char *name)
{
    const size_t len = strlen(name);
    const char *word;
    for (uint32_t at = 0; (word = fields_next(job, "arg", &at));)
        for (const char *found = word; (found = strstr(found, name)); found++)
            if ((found == word || !is_in_name(found[-1])) && !is_in_name(found[len]) &&
                found[len] != '=')
                return true;
    return false;
}

/* A library that is missing altogether makes its program fail. */
static bool hides_library(const char *dir)
{
    struct fields names = {0};
    struct text pattern = {0};
    bool hides = false;
    int fd = dir_open(AT_FDCWD, dir);
    dir_names(fd, &names);
    for (uint32_t i = 0; i < names.count && !hides; i++) {
        glob_t found;
        text_clear(&pattern);
        text_add(&pattern, "/usr/{lib,lib64,lib/*-linux-*}/%s", names.list[i].value);
        hides =
            strstr(names.list[i].value, ".so") && glob(pattern.data, GLOB_BRACE, NULL, &found) == 0;
        if (hides)
            globfree(&found);
    }
    text_free(&pattern);
    fields_free(&names);
    file_close(&fd);
    return hides;
}

static void warn_of_unseen(const char *name, const char *value)
{
    char *list = allocated(strdup(value)), *rest = list, path[PATH_MAX];
    struct mounted_volume volume;
    for (const char *entry; (entry = strsep(&rest, ":"));)
        if (entry[0] == '/' && realpath(entry, path) && !job_path_of_system(path) &&
            !volume_holding(path, &volume) &&
            (strcmp(name, "LD_LIBRARY_PATH") != 0 || hides_library(path)))
            complain("warning: the job cannot see %s, which is in %s, so it may load other code. "
                     "Put it into a volume, or pass --env %s=",
                     entry, name, name);
    free(list);
}

static void inherit(struct fields *job, const char *variable, struct fields *others)
{
    char *name = allocated(strndup(variable, strcspn(variable, "=")));
    const char *value = variable + strlen(name);
    if (name[0] && *value++ && !job_variable(job, name) && !is_among(name, local_names, 0)) {
        const bool named = command_names(job, name);
        if (is_secret(name, value)) {
            if (named)
                complain("warning: %s looks like a secret, so the job does not get it. To store it "
                         "in the queue, pass --env %s",
                         name, name);
        } else if (is_among(name, code_names, 0) || is_among(name, prefix_names, 0)) {
            fields_add(job, "env", variable);
        } else if (named || is_among(name, harmless_names, 0)) {
            fields_add(others, "env", variable);
        }
        if (is_among(name, code_names, 0))
            warn_of_unseen(name, value);
    }
    free(name);
}

/* The worker's /etc/localtime may name another. */
static void add_time_zone(struct fields *variables)
{
    char link[PATH_MAX] = "", variable[PATH_MAX];
    const char *zone =
        readlink("/etc/localtime", link, sizeof link - 1) > 0 ? strstr(link, "/zoneinfo/") : NULL;
    if (!zone)
        return;
    snprintf(variable, sizeof variable, "TZ=%s", zone + strlen("/zoneinfo/"));
    fields_add(variables, "env", variable);
}

static bool has_own_locale(const struct fields *job)
{
    const char *variable;
    for (uint32_t at = 0; (variable = fields_next(job, "env", &at));)
        if (strncmp(variable, "LANG=", 5) == 0 || strncmp(variable, "LC_", 3) == 0)
            return true;
    return false;
}

void inherit_environment(struct fields *job, struct fields *others)
{
    locale_t locale = newlocale(LC_ALL_MASK, "", (locale_t)0);
    if (locale && !has_own_locale(job))
        fields_add(job, "locale", "yes");
    if (locale)
        freelocale(locale);
    for (char **variable = environ; *variable; variable++)
        inherit(job, *variable, others);
    if (!getenv("TZ") && !job_variable(job, "TZ"))
        add_time_zone(others);
}
