/* SPDX-License-Identifier: MIT
 *
 * restore_volume.c: see restore_volume.h.
 */
#include "cli/restore_volume.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "admin/hint.h"
#include "admin/resolve.h"
#include "admin/tree.h"
#include "admin/wait.h"
#include "backup/settings.h"
#include "cli/cli.h"
#include "cli/restore_preview.h"
#include "core/contract/contract.h"
#include "io/json.h"

/* NULL: the backup is of a release before 0.4. */
static json_t *settings_of(const struct restore *r)
{
    const struct bytes text = archive_begin(r->chain->archives[0])->settings;
    return text.len ? json_loadb((const char *)text.data, text.len, 0, NULL) : NULL;
}

/* For the cell of `home`, which may be NULL. */
static json_t *fitted_settings(const struct restore *r, struct cell_home *home, bool tells)
{
    json_t *settings = settings_of(r);
    if (home && settings_fit_contract(settings, home) && tells)
        fprintf(
            stderr,
            "pactfs: warning: the backup's contract names nodes that this cell lacks, so the cell "
            "chooses the nodes, and each replica has one vote\n");
    free(home);
    return settings;
}

/* Before the volume is created, so that a refused mount leaves none behind. */
static int check_mount_point(const char *dir)
{
    char parent[HOME_PATH_MAX];
    const struct dirent *entry;
    DIR *folder = opendir(dir);
    if (!folder) {
        const int number = errno;
        snprintf(parent, sizeof parent, "%s", dir);
        if (number == ENOTCONN || (number == ENOENT && access(dirname(parent), W_OK) == 0))
            return EXIT_DONE; /* mounting clears a dead mount, and creates the directory */
        return complain("the new volume cannot be mounted at %s: %s. Name another directory", dir,
                        strerror(errno));
    }
    do
        entry = readdir(folder);
    while (entry && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    const bool empty = !entry;
    closedir(folder);
    return empty ? EXIT_DONE
                 : complain("%s is not empty, so the new volume cannot be mounted there. Name an "
                            "empty or a new directory, or leave --create out",
                            dir);
}

/* NULL: none, or an interrupted run of this restore has created and mounted it. */
static const char *volume_to_create(const struct arguments *arguments, struct restore *r)
{
    const char *name = option_value(arguments, "--create");
    struct place place;
    bool resumes = name && backup_place_mounted(r->dir, &place) && place.of_cell &&
                   strcmp(place.volume, name) == 0 && restore_is_into_empty(r);
    return resumes ? NULL : name;
}

static int check_create(const char *name, const json_t *settings, const char *dir)
{
    if (name && !record_name_sound(name))
        return complain("'%s' is not a valid volume name", name);
    if (name && !json_get_string(settings, "contract"))
        return complain("this backup has no contract, as none before release 0.4 has; create and "
                        "mount the volume yourself, and leave --create out");
    return name ? check_mount_point(dir) : EXIT_DONE;
}

/* volume create would accept it, and the restore would mix its files with those that are there. */
static int check_name_is_free(const struct arguments *arguments, const char *name)
{
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    json_auto_t *volume =
        cell_ask_patiently(home, cell_request("volume-show", "volume", name), CELL_ASK_MS);
    free(home);
    if (!answer_ok(volume))
        return volume_is_absent(refusal_code(volume)) ? EXIT_DONE : complain_answer(volume);
    return answer_number(volume, "deleted")
               ? EXIT_DONE
               : complain("There is a volume '%s' already. Choose another name for --create", name);
}

static int create(const struct arguments *arguments, const char *name, const char *contract)
{
    char file[48];
    int fd = memfd_create("contract", MFD_CLOEXEC), code;
    snprintf(file, sizeof file, "/proc/self/fd/%d", fd);
    if (fd < 0 || write(fd, contract, strlen(contract)) != (ssize_t)strlen(contract))
        code = complain("the contract cannot be passed on: %s", strerror(errno));
    else
        code =
            run_command(arguments, option_value(arguments, "--home"),
                        (const char *[]){"volume", "create", "--contract", file, "--", name, NULL});
    if (fd >= 0)
        close(fd);
    return code;
}

int restore_volume_create(const struct arguments *arguments, struct restore *r)
{
    const char *name = volume_to_create(arguments, r);
    if (!name)
        return EXIT_DONE;
    json_t *settings = fitted_settings(r, cell_home_look(arguments), true);
    int code = check_create(name, settings, r->dir);
    if (code == EXIT_DONE)
        code = check_name_is_free(arguments, name);
    if (code == EXIT_DONE &&
        (create(arguments, name, json_get_string(settings, "contract")) != EXIT_DONE ||
         run_command(arguments, option_value(arguments, "--home"),
                     (const char *[]){"mount", "create", "--", name, r->dir, NULL}) != EXIT_DONE))
        code = complain("nothing was restored. Once the volume is mounted, leave --create out; "
                        "--dry-run prints the contract");
    json_decref(settings);
    return code;
}

static bool wants_settings(const struct arguments *arguments)
{
    return !option_given(arguments, "--only") && !option_given(arguments, "--files-only");
}

int restore_volume_begin(const struct arguments *arguments, struct restore *r, bool *applies)
{
    struct place place;
    *applies = false;
    if (!wants_settings(arguments) || !backup_place_mounted(r->dir, &place))
        return EXIT_DONE;
    const bool is_empty = restore_is_into_empty(r);
    json_t *settings =
        fitted_settings(r, place.of_cell && is_empty ? cell_home_at(place.home) : NULL,
                        !option_given(arguments, "--create"));
    *applies = settings && is_empty; /* RV1 */
    if (!*applies)
        printf("the volume keeps its contract, quotas and labels: %s\n",
               settings ? "it is not empty" : "backups before release 0.4 have none");
    int contract = *applies ? settings_apply_contract(settings, &place) : EXIT_DONE;
    int labels = *applies ? settings_apply_labels(settings, &place) : EXIT_DONE;
    json_decref(settings);
    return contract != EXIT_DONE ? contract : labels;
}

/* The volume's name is the path that it has by default. */
static bool has_chosen_path(const json_t *volume)
{
    const char *path = json_get_string(volume, "path");
    return path && strcmp(path, answer_text(volume, "name")) != 0;
}

static bool is_path_free(const struct cell_home *home, const char *path)
{
    struct tree_rows rows = {};
    bool is_free = true;
    json_decref(tree_ask(home, CELL_ASK_MS, &rows));
    for (size_t i = 0; i < rows.count; i++)
        is_free &= strcmp(rows.at[i].path, path) != 0;
    free(rows.at);
    return is_free;
}

static int set_path(const struct arguments *arguments, const char *home, const char *name,
                    const char *path)
{
    return run_command(
        arguments, home,
        option_given(arguments, "--yes")
            ? (const char *[]){"volume", "set", "--yes", "--path", path, "--", name, NULL}
            : (const char *[]){"volume", "set", "--path", path, "--", name, NULL});
}

/* After the files, because the path may put mount points of inner volumes into this one. It is no
 * failure if the path is taken, as when a copy is restored beside the original, or if the volume
 * was given another. */
static int apply_path(const struct arguments *arguments, const char *path, const char *dir)
{
    struct place place;
    struct cell_home *home = path && backup_place_mounted(dir, &place) && place.of_cell
                                 ? cell_home_at(place.home)
                                 : NULL;
    if (!home)
        return EXIT_DONE;
    json_auto_t *volume = cell_ask_patiently(
        home, cell_request("volume-show", "volume", volume_key(&place.id)), CELL_ASK_MS);
    const bool has_other = answer_ok(volume) && has_chosen_path(volume);
    const bool is_due = !has_other && is_path_free(home, path);
    free(home);
    if (strcmp(answer_text(volume, "path"), path) == 0 ||
        (answer_ok(volume) && !has_other &&
         set_path(arguments, place.home, answer_text(volume, "name"), path) == EXIT_DONE))
        return EXIT_DONE;
    (void)complain("%sthe volume has not got the backup's path. To put it there later: "
                   "pactfs volume set %s --path %s",
                   is_due ? "the files are restored, but " : "warning: ", place.volume,
                   shell_word(path));
    return is_due ? EXIT_FAILED : EXIT_DONE;
}

int restore_volume_finish(const struct arguments *arguments, const struct restore *r)
{
    json_t *settings = settings_of(r);
    const int quotas = settings_apply_quotas(settings, &r->chain->tree, r->dir);
    const int path = apply_path(arguments, json_get_string(settings, "path"), r->dir);
    json_decref(settings);
    return quotas != EXIT_DONE ? quotas : path;
}

static bool has_named(const json_t *rows, const char *name)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strcmp(answer_text(json_array_get(rows, i), "name"), name) == 0)
            return true;
    return false;
}

static int check_store(const struct cell_home *home, const char *text)
{
    struct contract contract;
    struct contract_fault fault;
    if (contract_parse(bytes_from(text), &contract, &fault) != OK)
        return complain("the backup's contract is not valid: %s", fault.text);
    if (contract.cold.kind != COLD_S3)
        return EXIT_DONE;
    json_t *answer = cell_ask(home, cell_request("s3-list", NULL, NULL), CELL_ASK_MS);
    int code = answer_ok(answer) ? EXIT_DONE : complain("%s", answer_text(answer, "error"));
    if (code == EXIT_DONE && !has_named(json_object_get(answer, "stores"), contract.cold.store))
        code = complain("the contract needs the S3 store '%s'; define it with: pactfs s3 create",
                        contract.cold.store);
    json_decref(answer);
    return code;
}

/* Placement is not tried. */
static int preview_create(const struct arguments *arguments, const char *name, const char *contract)
{
    if (!name)
        return EXIT_DONE;
    struct cell_home *home = cell_home_find(arguments, NULL);
    if (!home)
        return EXIT_FAILED;
    json_t *answer = cell_volumes(home, CELL_ASK_MS);
    int code = answer_ok(answer) ? check_store(home, contract)
                                 : complain("%s", answer_text(answer, "error"));
    if (has_named(json_object_get(answer, "volumes"), name))
        code = complain("the volume '%s' exists; mount it and leave --create out", name);
    json_decref(answer);
    free(home);
    return code;
}

int restore_dry_run(const struct arguments *arguments, struct restore *r)
{
    struct place place;
    struct restore_plan plan;
    struct store_error error = {""};
    const char *name = volume_to_create(arguments, r);
    json_auto_t *settings = fitted_settings(r, name ? cell_home_look(arguments) : NULL, true);
    if (check_create(name, settings, r->dir) != EXIT_DONE)
        return EXIT_FAILED;
    bool applies = settings && wants_settings(arguments) &&
                   (option_given(arguments, "--create") ||
                    (backup_place_mounted(r->dir, &place) && restore_is_into_empty(r)));
    if (applies)
        output_lines(stdout, answer_text(settings, "contract"));
    if (preview_create(arguments, name, answer_text(settings, "contract")) != EXIT_DONE)
        return EXIT_FAILED;
    const enum err err = restore_preview(r, name != NULL, &plan, &error);
    if (err != OK)
        return complain_error(&error, err);
    if (applies) /* the journal may be that of the first snapshot */
        plan.strays = 0;
    const int code = restore_print_plan(arguments, r, &plan, settings, applies);
    plan_free(&plan);
    return code;
}
