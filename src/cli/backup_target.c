/* SPDX-License-Identifier: MIT
 *
 * backup_target.c: see backup_target.h.
 */
#include "cli/backup_target.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/wait.h"
#include "cli/s3_options.h"
#include "core/base/assert.h"
#include "core/base/hex.h"
#include "node/saved_registry.h"

#define URL_FORM "s3://BUCKET/PREFIX --endpoint URL --keys FILE"
#define SAVED_MS 3000u /* for the node to save a store that was just defined */

static int usage(const char *sentence)
{
    complain("%s", sentence);
    return EXIT_USAGE;
}

/* As for scp and rsync, a colon before the first slash makes a name remote. */
int backup_check_local(const char *word)
{
    if (word[strcspn(word, ":/")] != ':' && strncmp(word, "\\\\", 2) != 0 &&
        strncasecmp(word, "s3(", 3) != 0)
        return EXIT_DONE;
    complain("'%s' looks like a remote location, which PactFS cannot use here. Mount it and name "
             "the mount point; for a local directory of that name, write ./%s",
             word, word);
    return EXIT_USAGE;
}

static void set_folder(struct s3_store *store, const char *below)
{
    snprintf(store->folder, sizeof store->folder, "%s%s%s", store->prefix,
             store->prefix[0] ? "/" : "", below);
}

/* The prefix may end with the folder of one volume. */
static void split_volume(struct offsite_address *address)
{
    char *prefix = address->store.prefix, *slash = strrchr(prefix, '/');
    address->of_one_volume =
        hex_read(slash ? slash + 1 : prefix, address->volume, sizeof address->volume);
    if (address->of_one_volume)
        *(slash ? slash : prefix) = '\0';
}

/* `path` is BUCKET[/PREFIX]. */
static int take_url(const struct arguments *arguments, const char *path,
                    struct offsite_address *out)
{
    struct store_error error = {""};
    const size_t len = strcspn(path, "/");
    if (!len || !option_given(arguments, "--endpoint") || !option_given(arguments, "--keys"))
        return usage("name a bucket as " URL_FORM ", or a store of the cell as s3:NAME");
    if (strstr(path + len, ".pactfs"))
        return usage("in S3, name the target and not one backup; choose with --volume and --at");
    json_t *parts = json_pack("{s:s%, s:s}", "bucket", path, len, "prefix", path + len);
    int code = parts ? s3_options_add(arguments, parts) : usage("the target is not UTF-8");
    if (code == EXIT_DONE && s3_store_take(parts, &out->store, &error) != OK)
        code = usage(error.text);
    json_decref(parts);
    split_volume(out);
    set_folder(&out->store, "");
    return code;
}

/* BA2 */
static enum err load_store(const char *home, const char *name, struct s3_store *out,
                           struct store_error *error)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct saved_registry saved;
    struct arena arena;
    arena_init(&arena);
    enum err err = saved_registry_load(home, SAVED_REGISTRY, &arena, &saved, error);
    const struct registry_item *item =
        err == OK ? saved_registry_get(&saved, record_key_text(key, "s3/store", name)) : NULL;
    if (err == OK && !(item && s3_store_decode(item->value, out)))
        err = err_say(error, ERR_NOENT, "the cell has no S3 store '%s'; see: pactfs s3 list", name);
    arena_free(&arena);
    return err;
}

/* `word` is s3:NAME, or s3(NAME) as in a contract. */
static int take_store(const struct arguments *arguments, const char *word, struct s3_store *out)
{
    char name[COLD_STORE_MAX] = "";
    struct store_error error = {""};
    const size_t len = strcspn(word + 3, "/)");
    if (!len || len >= sizeof name || strcmp(word + 3 + len, word[2] == '(' ? ")" : "") != 0)
        return usage("name a store of the cell as s3:NAME, or a bucket as " URL_FORM);
    for (size_t i = 0; i < len; i++)
        name[i] = (char)tolower((unsigned char)word[3 + i]);
    struct cell_home *home = cell_home_look(arguments);
    enum err err = err_say(&error, ERR_NOENT,
                           "only a node of a cell has the keys of %s. Name a node's home with "
                           "--home, or the bucket as " URL_FORM,
                           word);
    for (struct wait wait = {.interval_ms = 100, .deadline_ms = SAVED_MS};
         home && home->file.role == ROLE_NODE && err == ERR_NOENT && wait_next(&wait);)
        err = load_store(home->path, name, out, &error);
    free(home);
    out->encrypted = false; /* the store's key would be lost with the cell */
    set_folder(out, "backups/");
    return err == OK ? EXIT_DONE : complain_error(&error, err);
}

int backup_target_find(const struct arguments *arguments, const char *word, bool writes,
                       struct offsite_address **out)
{
    const bool is_url = strncasecmp(word, "s3://", 5) == 0;
    *out = NULL;
    if (!is_url && (option_given(arguments, "--endpoint") || option_given(arguments, "--keys") ||
                    option_given(arguments, "--region")))
        return usage("--endpoint, --region and --keys are for a target s3://BUCKET/PREFIX; the "
                     "encryption key is given with --key");
    if (strncasecmp(word, "s3:", 3) != 0 && strncasecmp(word, "s3(", 3) != 0)
        return !writes && access(word, F_OK) == 0 ? EXIT_DONE : backup_check_local(word);
    *out = zalloc(sizeof **out);
    int code =
        is_url ? take_url(arguments, word + 5, *out) : take_store(arguments, word, &(*out)->store);
    if (code == EXIT_DONE && writes && (*out)->of_one_volume)
        return usage("the target ends like the folder of one volume; name the prefix above it");
    return code;
}
