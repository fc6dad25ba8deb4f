/* SPDX-License-Identifier: MIT
 *
 * ldap.c: see ldap.h.
 */
#include "node/cell/labels/ldap.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/grow.h"
#include "core/labels/ldap_settings.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/whole_file.h"
#include "node/cell/labels/labels.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/manager.h"
#include "node/discovery/helper.h"
#include "node/discovery/homes.h"

#define POLL_NS      (20 * CELL_MS)
#define SILENT_NS    (20000 * CELL_MS) /* without output, before a program is killed */
#define VERIFY_NS    (60000 * CELL_MS) /* between comparisons: others may change the map */
#define RETRY_NS     (1000 * CELL_MS)  /* after a failure; it doubles */
#define RETRY_MAX_NS (16000 * CELL_MS)
#define OUTPUT_MAX   (64 << 20)
#define WORDS_MAX    32u
#define CHANGES_FILE "ldap.ldif"

/* Result codes of LDAP, with which the programs exit. */
#define SIZE_LIMIT_EXCEEDED 4
#define NO_SUCH_OBJECT      32
#define SERVER_DOWN         255

struct ldap_sync {
    struct cell *cell;
    struct ldap_settings settings;
    bool configured, valid; /* the file exists; `settings` are its contents */
    uint64_t file_sum;
    /* a round: one search, then one modification if needed */
    struct ldap_server server;
    uint32_t server_index; /* in the list; a round tries them in order */
    struct helper program;
    struct env_timer timer;
    bool modifying;
    int output;
    off_t output_size;
    uint64_t heard_ns;
    uint64_t version; /* of volumes and labels, that the last round used */
    uint64_t due_ns, retry_ns;
    uint32_t entries;
    bool current;
    struct store_error left_out, trouble;
};

static const char *path_of(const struct ldap_sync *sync, const char *name,
                           char path[HOME_PATH_MAX + 16])
{
    snprintf(path, HOME_PATH_MAX + 16, "%s/%s", sync->cell->home.path, name);
    return path;
}

static void set_trouble(struct ldap_sync *sync, const char *sentence)
{
    if (sentence[0] && strcmp(sentence, sync->trouble.text) != 0)
        journal_error("LDAP: %s", sentence);
    snprintf(sync->trouble.text, sizeof sync->trouble.text, "%s", sentence);
}

/* --- the cell's side --- */

/* LD2 */
static bool may_write(const struct cell *cell)
{
    return leads_cell(cell) && catalog_is_own(cell->catalog) && !registry_trouble(cell)[0];
}

/* Changes whenever a volume's record or a label does. */
static uint64_t version_of(const struct cell *cell)
{
    struct key_range labels = catalog_keys(cell->catalog, "label/");
    uint64_t sum = 0;
    for (uint32_t i = 0; i < labels.count; i++)
        sum += checksum64(&labels.entries[i].revision, sizeof(uint64_t), 1);
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        sum += checksum64(&v->revision, sizeof v->revision, 0);
    return sum;
}

struct entries {
    const struct cell *cell;
    const char *selector;
    struct ldap_volume *volumes;
    uint32_t count, room;
};

static void add_entry(struct entries *entries, const char *name, const uint8_t uuid[16],
                      int64_t created)
{
    const char *labels = labels_of_uuid(entries->cell, uuid);
    if (!selector_matches(entries->selector, labels))
        return;
    entries->volumes =
        grow(entries->volumes, entries->count, &entries->room, sizeof *entries->volumes);
    entries->volumes[entries->count++] = (struct ldap_volume){name, labels, created};
}

/* A volume that has moved to another cell is mounted by its old name, so it keeps its entry. */
static void add_moved(void *ctx, const struct migration *record)
{
    struct entries *entries = ctx;
    const struct cell_volume *volume = volume_of(entries->cell, record->other.subject);
    bool recorded = volume && volume->revision;
    if (!recorded || volume->record.deleted)
        add_entry(entries, record->name, record->other.subject,
                  recorded ? volume->record.created : record->changed);
}

void ldap_report_moved(const struct cell *cell, const char *selector, json_t *answer)
{
    struct entries entries = {.cell = cell, .selector = selector};
    migration_each_forwarded(cell, add_moved, &entries);
    json_t *list = entries.count ? json_array() : NULL;
    for (uint32_t i = 0; i < entries.count; i++) {
        const struct ldap_volume *one = &entries.volumes[i];
        json_array_append_new(list, json_pack("{s:s, s:o, s:o}", "name", one->name, "labels",
                                              labels_json(one->labels), "created",
                                              json_number((uint64_t)one->created / 1000000000u)));
    }
    if (list)
        json_object_set_new(answer, "moved", list);
    free(entries.volumes);
}

static void make_plan(struct ldap_sync *sync, const struct bytes *found, struct text *ldif)
{
    const struct cell *cell = sync->cell;
    char name[RECORD_NAME_MAX];
    struct entries entries = {.cell = cell, .selector = sync->settings.where};
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        if (v->revision && !v->record.deleted)
            add_entry(&entries, v->record.name, v->record.identity.uuid, v->record.created);
    migration_each_forwarded(cell, add_moved, &entries);
    struct ldap_plan plan = {.map = &sync->settings.map,
                             .cell =
                                 cell_name_plain(cell->file.name, name) ? name : cell->file.name,
                             .volumes = entries.volumes,
                             .count = entries.count};
    ldap_map_plan(&plan, found);
    free(plan.volumes);
    sync->version = version_of(cell);
    sync->entries = plan.entries;
    sync->left_out = plan.left_out;
    *ldif = plan.ldif;
}

/* --- a round --- */

static void round_failed(struct ldap_sync *sync, const char *sentence)
{
    set_trouble(sync, sentence);
    sync->server_index = 0;
    sync->current = false;
    sync->retry_ns = sync->retry_ns ? 2 * sync->retry_ns : RETRY_NS;
    if (sync->retry_ns > RETRY_MAX_NS)
        sync->retry_ns = RETRY_MAX_NS;
    sync->due_ns = cell_now(sync->cell) + sync->retry_ns;
}

/* The next tick tries the next server, if there is one. */
static void server_failed(struct ldap_sync *sync, const char *sentence)
{
    struct ldap_server next;
    if (!ldap_settings_server(&sync->settings, sync->server_index + 1, &next)) {
        round_failed(sync, sentence);
        return;
    }
    sync->server_index++;
    sync->due_ns = 0;
}

static void round_done(struct ldap_sync *sync)
{
    sync->server_index = 0;
    if (sync->modifying || !sync->current)
        journal("LDAP: %s has %u entries of this cell", sync->settings.map.dn, sync->entries);
    set_trouble(sync, sync->left_out.text);
    sync->current = true;
    sync->retry_ns = 0;
    sync->due_ns = cell_now(sync->cell) + VERIFY_NS;
}

/* `rest` ends with NULL. The password is the program's standard input (LD3). */
static void start(struct ldap_sync *sync, const char *program, const char *const *rest)
{
    const struct ldap_settings *settings = &sync->settings;
    const char *const simple[] = {"-x", "-D", settings->bind, "-y", "/dev/stdin", NULL};
    const char *const external[] = {"-Q", "-Y", "EXTERNAL", NULL};
    const char *words[WORDS_MAX] = {program, "-H", sync->server.uri};
    uint32_t count = 3;
    if (sync->server.starttls)
        words[count++] = "-ZZ";
    for (const char *const *word = settings->bind[0] ? simple : external; *word; word++)
        words[count++] = *word;
    while (*rest)
        words[count++] = *rest++;
    INVARIANT(count < WORDS_MAX);
    bool started = helper_start(&sync->program, words, settings->password);
    sync->output = started ? fcntl(sync->program.said, F_DUPFD_CLOEXEC, 0) : -1;
    if (sync->output < 0) {
        helper_stop(&sync->program);
        round_failed(sync, "The system has no resources to start a program.");
        return;
    }
    sync->output_size = 0;
    sync->heard_ns = cell_now(sync->cell);
    sync->cell->env->ops->timer_start(sync->cell->env, &sync->timer, POLL_NS);
}

static void search(struct ldap_sync *sync)
{
    const struct ldap_map *map = &sync->settings.map;
    bool listed = ldap_settings_server(&sync->settings, sync->server_index, &sync->server);
    INVARIANT(listed);
    sync->modifying = false;
    start(sync, "ldapsearch",
          (const char *const[]){"-LLL", "-E", "pr=500/noprompt", "-s", "one", "-b", map->dn,
                                "(objectClass=*)", map->schema->key, map->schema->information,
                                "description", NULL});
}

static void modify(struct ldap_sync *sync, const struct bytes *found)
{
    char path[HOME_PATH_MAX + 16];
    struct store_error error = {""};
    struct text ldif;
    if (!may_write(sync->cell))
        return;
    make_plan(sync, found, &ldif);
    if (ldif.len == 0) {
        round_done(sync);
    } else if (whole_file_write(path_of(sync, CHANGES_FILE, path), bytes_from(ldif.data), 0600,
                                &error) != OK) {
        round_failed(sync, error.text);
    } else {
        sync->modifying = true;
        start(sync, "ldapmodify", (const char *const[]){"-a", "-c", "-f", path, NULL});
    }
    text_free(&ldif);
}

static void explain_failure(struct ldap_sync *sync, int code, const char *output)
{
    static const char detail[] = "\tadditional info: ";
    struct store_error error;
    const char *later = strstr(output, "\nldap_");
    const char *line = later && strncmp(output, "ldap_", 5) != 0 ? later + 1 : output;
    const char *more = strstr(line, detail);
    more = more ? more + strlen(detail) : "";
    if (code == HELPER_MISSING)
        err_say(&error, ERR_IO,
                "ldapsearch and ldapmodify are not installed (package ldap-utils).");
    else if (code == SIZE_LIMIT_EXCEEDED)
        err_say(&error, ERR_IO,
                "The server does not list the whole map: raise its size limit for this account.");
    else
        err_say(&error, ERR_IO, "%.100s: %.*s%s%.*s%s", sync->server.uri, (int)strcspn(line, "\n"),
                line, more[0] ? ": " : "", (int)strcspn(more, "\n"), more,
                strstr(line, "ldap_start_tls") ? ". For a server without TLS, set starttls = no."
                                               : ".");
    if (code == SERVER_DOWN || strstr(line, "ldap_start_tls"))
        server_failed(sync, error.text);
    else
        round_failed(sync, error.text);
}

static void ended(struct ldap_sync *sync, int code)
{
    size_t size = (size_t)sync->output_size;
    char *output = zalloc(size + 1);
    bool whole = pread(sync->output, output, size, 0) == (ssize_t)size;
    close(sync->output);
    if (!whole)
        round_failed(sync, "The program's output cannot be read.");
    else if (!sync->modifying && code == NO_SUCH_OBJECT)
        modify(sync, NULL);
    else if (code != 0)
        explain_failure(sync, code, output);
    else if (!sync->modifying)
        modify(sync, &(struct bytes){(const uint8_t *)output, size});
    else
        round_done(sync);
    free(output);
}

static void abandon(struct ldap_sync *sync)
{
    if (!sync->program.pid)
        return;
    sync->cell->env->ops->timer_stop(sync->cell->env, &sync->timer);
    helper_stop(&sync->program);
    close(sync->output);
}

static void poll_program(struct env_timer *timer)
{
    struct ldap_sync *sync = OWNER(timer, struct ldap_sync, timer);
    struct stat file = {.st_size = 0};
    uint64_t now = cell_now(sync->cell);
    char line[8];
    int code = helper_ended(&sync->program, line, sizeof line);
    INVARIANT(fstat(sync->output, &file) == 0);
    if (file.st_size != sync->output_size)
        sync->heard_ns = now;
    sync->output_size = file.st_size;
    if (code >= 0) {
        ended(sync, code);
    } else if (now - sync->heard_ns > SILENT_NS || file.st_size > OUTPUT_MAX) { /* LD1 */
        abandon(sync);
        if (file.st_size > OUTPUT_MAX)
            round_failed(sync, "The map is larger than 64 MiB.");
        else
            server_failed(sync, "The server does not answer.");
    } else {
        sync->cell->env->ops->timer_start(sync->cell->env, timer, POLL_NS);
    }
}

/* --- the settings --- */

static void read_settings(struct ldap_sync *sync)
{
    char path[HOME_PATH_MAX + 16];
    struct store_error error = {""};
    size_t len = 0;
    char *text = whole_file_read(path_of(sync, LDAP_SETTINGS_FILE, path), &len);
    int number = text ? 0 : errno;
    uint64_t sum = text ? checksum64(text, len, 0) : (uint64_t)number;
    if (sum != sync->file_sum) {
        abandon(sync);
        sync->file_sum = sum;
        sync->server_index = 0;
        sync->configured = number != ENOENT;
        sync->valid = text && ldap_settings_parse((struct bytes){(const uint8_t *)text, len},
                                                  &sync->settings, &error) == OK;
        if (!text && sync->configured)
            err_say(&error, ERR_IO, LDAP_SETTINGS_FILE " cannot be read: %s.", strerror(number));
        set_trouble(sync, error.text);
        sync->current = false;
        sync->due_ns = sync->retry_ns = 0;
    }
    free(text);
}

struct ldap_sync *ldap_sync_new(struct cell *cell)
{
    struct ldap_sync *sync = zalloc(sizeof *sync);
    sync->cell = cell;
    sync->timer.fire = poll_program;
    return sync;
}

void ldap_sync_tick(struct ldap_sync *sync)
{
    read_settings(sync);
    if (!sync->valid || sync->program.pid || !may_write(sync->cell))
        return;
    if (cell_now(sync->cell) >= sync->due_ns ||
        (sync->current && sync->version != version_of(sync->cell)))
        search(sync);
}

void ldap_sync_end(struct ldap_sync *sync)
{
    abandon(sync);
}

void ldap_sync_report(const struct ldap_sync *sync, json_t *status)
{
    if (!sync->configured)
        return;
    bool leader = leads_cell(sync->cell);
    bool current = leader && sync->current && !(sync->program.pid && sync->modifying) &&
                   sync->version == version_of(sync->cell);
    json_object_set_new(status, "ldap",
                        json_pack("{s:o, s:b, s:b, s:o, s:o}", "map",
                                  json_name(sync->valid ? sync->settings.map.dn : ""), "leader",
                                  leader, "current", current, "entries", json_number(sync->entries),
                                  "trouble",
                                  json_name(leader || !sync->valid ? sync->trouble.text : "")));
}
