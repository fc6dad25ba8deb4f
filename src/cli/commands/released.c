/* SPDX-License-Identifier: MIT
 *
 * released.c: the commands of 0.3 that do several things each. Their lines keep their meaning, and
 * the verbs of the nouns are translated into them. A new verb needs no row here.
 */
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/caches.h"
#include "admin/cell_client.h"
#include "admin/resolve.h"
#include "automount/commands.h"
#include "cli/command_cache.h"
#include "cli/commands/table.h"
#include "cli/unsent/unsent.h"

/* --- Is the first argument, which looks like a verb, the name of something? --- */

static bool is_listed(const json_t *list, const char *key, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(answer_text(json_array_get(list, i), key), name) == 0)
            return true;
    return false;
}

static enum existence volume_exists(const struct arguments *arguments)
{
    struct volume_ref ref;
    struct store_error why = {""};
    enum err err =
        volume_find(arguments, arguments->words[0], RESOLVE_LOCAL | RESOLVE_NO_HINTS, &ref, &why);
    if (err != OK)
        return volume_is_absent(err) ? IS_ABSENT : IS_UNKNOWN;
    volume_ref_free(&ref);
    return IS_PRESENT;
}

static enum existence path_exists(const struct arguments *arguments)
{
    return access(arguments->words[0], F_OK) == 0 ? IS_PRESENT : IS_ABSENT;
}

/* A deleted file has versions too. */
static enum existence file_existed(const struct arguments *arguments)
{
    return path_exists(arguments) == IS_PRESENT ? IS_PRESENT : IS_UNKNOWN;
}

static enum existence cache_exists(const struct arguments *arguments)
{
    struct cell_home *home = cell_home_look(arguments);
    json_t *caches = home ? caches_list(home->path) : NULL;
    bool listed = is_listed(caches, "volume", arguments->words[0]);
    json_decref(caches);
    free(home);
    return listed ? IS_PRESENT : IS_ABSENT;
}

static enum existence host_exists(const struct arguments *arguments)
{
    struct addrinfo *found = NULL;
    if (getaddrinfo(arguments->words[0], NULL, NULL, &found) != 0)
        return IS_ABSENT;
    freeaddrinfo(found);
    return IS_PRESENT;
}

/* Does a local volume run in the home that `word` names, without being mounted? */
static bool awaits_mount(const char *word)
{
    char home[HOME_PATH_MAX];
    struct store_error error;
    struct client client;
    if (resolve_home(word, home, &error) != OK || !is_volume_home(home) ||
        !client_open(&client, home))
        return false;
    json_t *status = client_ask(&client, "status", ANSWER_MS);
    bool awaits = !answer_text(status, "mount")[0];
    json_decref(status);
    client_close(&client);
    return awaits;
}

/* `mount DIR [HOME]` creates DIR, so that line works whenever there is a volume to mount. */
static enum existence mount_exists(const struct arguments *arguments)
{
    const char *second = arguments->words[1];
    if (option_given(arguments, "--all") ||
        (!option_given(arguments, "--home") && awaits_mount(second)))
        return IS_PRESENT;
    return second ? volume_exists(arguments) : IS_ABSENT;
}

/* --- Whose is standard output? --- */

static bool backup_writes_data(const struct arguments *arguments)
{
    return arguments->word_count == 2 && strcmp(arguments->words[1], "-") == 0 &&
           !option_given(arguments, "--restore");
}

static bool versions_writes_data(const struct arguments *arguments)
{
    return option_given(arguments, "--show");
}

#define MANY (WORDS_MAX - 1)

const struct released released_commands[] = {
    {.form = {.name = "backup",
              .words = "VOLUME TARGET|-\n"
                       "--restore TARGET|- DIR [--replace]\n"
                       "--list|--check TARGET",
              .run = command_backup,
              .writes_data = backup_writes_data},
     .noun = "backup",
     .most_words = 2,
     .name_words = 2,
     .name_exists = volume_exists},
    {.form = {.name = "cache",
              .words = "[VOLUME] [--clear]\n"
                       "--recover ID FILE [--force]\n"
                       "--discard ID",
              .run = command_cache},
     .noun = "cache",
     .most_words = 1,
     .name_words = 1,
     .name_exists = cache_exists},
    {.form = {.name = "certificates",
              .words = "[--revoke SERIAL|--guests]",
              .run = command_certificates},
     .noun = "certificate"},
    {.form = {.name = "conflicts",
              .words = "VOLUME\n"
                       "--forget|--keep SIDE|--merge METHOD VOLUME [PATTERN]...",
              .run = command_conflicts},
     .noun = "conflict",
     .least_words = 1,
     .most_words = MANY,
     .name_words = 1,
     .name_exists = volume_exists},
    {.form = {.name = "demo", .words = "[VERB]", .run = command_demo, .home = HOME_AS_DIR},
     .noun = "demo",
     .verbs = "kill stop cont cut slow corrupt heal status down",
     .most_words = 3},
    {.form = {.name = "disk", .words = "[list|add DIR|remove DIR]", .run = command_disk},
     .noun = "disk",
     .verbs = "list add remove",
     .most_words = 2},
    {.form = {.name = "jobs",
              .words = "QUEUE [--why|--log|--wait|--cancel|--move|--remove] [JOB]",
              .run = command_jobs,
              .home = HOME_NOT_NEEDED},
     .noun = "job",
     .least_words = 1,
     .most_words = 2,
     .name_words = 2,
     .name_exists = path_exists},
    {.form = {.name = "mount",
              .words = "VOLUME DIR\n"
                       "DIR [HOME]\n"
                       "--all [DIR]",
              .run = command_mount_any},
     .noun = "mount",
     .most_words = 2,
     .name_words = 2,
     .name_exists = mount_exists},
    {.form = {.name = "nodes",
              .words = "[HOST[:PORT]]\n"
                       "label NODE [LABEL=VALUE|LABEL-]...",
              .run = command_nodes},
     .noun = "node",
     .verbs = "label",
     .most_words = MANY,
     .name_words = 1,
     .name_exists = host_exists},
    {.form = {.name = "quarantine",
              .words = "[list|mount ID DIR|purge ID...|acknowledge ID...]",
              .run = command_quarantine},
     .noun = "quarantine",
     .verbs = "list mount purge acknowledge",
     .most_words = MANY},
    {.form = {.name = "quota",
              .words = "DIR|VOLUME\n"
                       "show|set|remove DIR|VOLUME [SIZE]",
              .run = command_quota},
     .noun = "quota",
     .verbs = "show set remove",
     .least_words = 1,
     .most_words = 3,
     .name_words = 1,
     .name_exists = volume_exists},
    {.form = {.name = "records",
              .words = "put|get|delete|scan|load FILE [KEY [VALUE]|TABLE]",
              .run = command_records,
              .takes_data = true,
              .home = HOME_NOT_NEEDED},
     .noun = "records",
     .verbs = "put get delete scan load",
     .least_words = 1,
     .most_words = 4},
    {.form = {.name = "ring", .words = "[show|invite|join CODE|leave]", .run = command_ring},
     .noun = "ring",
     .verbs = "invite join show leave",
     .most_words = 2},
    {.form = {.name = "run",
              .words = "QUEUE -- COMMAND...\n"
                       "--serve QUEUE",
              .run = command_run},
     .least_words = 1,
     .most_words = MANY},
    {.form = {.name = "s3",
              .words = "[list|add NAME|set NAME|key NAME|remove NAME]",
              .run = command_s3},
     .noun = "s3",
     .verbs = "add set list key remove",
     .most_words = 2},
    {.form = {.name = "snapshot",
              .words = "VOLUME NAME\n"
                       "VOLUME --mkdir root|anywhere",
              .run = command_snapshot},
     .noun = "snapshot",
     .verbs = "create list delete",
     .least_words = 1,
     .most_words = 3,
     .name_words = 2,
     .name_exists = volume_exists},
    {.form = {.name = "take",
              .words = "[--off] VOLUME [PATH]...\n"
                       "--list|--machines VOLUME|--gone MACHINE VOLUME",
              .run = command_take},
     .noun = "hoard",
     .most_words = MANY},
    {.form = {.name = "trash", .words = "VOLUME", .run = command_trash},
     .noun = "trash",
     .least_words = 1,
     .most_words = 1,
     .name_words = 1,
     .name_exists = volume_exists},
    {.form = {.name = "unsent", .words = "[--recover ID DIR|--discard ID]", .run = command_unsent},
     .noun = "unsent",
     .most_words = 1},
    {.form = {.name = "versions",
              .words = "FILE [--show VERSION|--restore VERSION]",
              .run = command_versions,
              .writes_data = versions_writes_data},
     .noun = "version",
     .least_words = 1,
     .most_words = 1,
     .name_words = 1,
     .name_exists = file_existed},
    {.form = {.name = "volume", .words = "VERB [VOLUME] [ARGUMENT]...", .run = command_volume},
     .noun = "volume",
     .verbs = "create list show set label delete purge restore move rescue",
     .least_words = 1,
     .most_words = MANY},
    {.form = {.name = NULL}},
};
