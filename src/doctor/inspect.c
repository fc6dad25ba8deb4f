/* SPDX-License-Identifier: MIT
 *
 * inspect.c: the facts that homes and data disks hold; see doctor.h.
 */
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "core/replica/lineage.h"
#include "doctor/doctor.h"
#include "io/etcd/child.h"
#include "io/etcd/program.h"
#include "io/os/inodes.h"
#include "io/tls/transport.h"
#include "io/whole_file.h"
#include "node/cell/chunks/label.h"
#include "node/mount/unsent_file.h"
#include "node/quarantine.h"
#include "node/salvage/read_only_env.h"
#include "node/salvage/stopped.h"
#include "node/saved_registry.h"

struct path {
    char text[HOME_PATH_MAX + 320];
};

/* Returns path->text. */
static const char *join(struct path *path, const char *dir, const char *name)
{
    snprintf(path->text, sizeof path->text, "%.4100s/%.300s", dir, name);
    return path->text;
}

static bool has_file(const char *dir, const char *name)
{
    return access(join(&(struct path){""}, dir, name), F_OK) == 0;
}

static const char *copy_of(struct doctor *doctor, const char *text)
{
    return report_text(&doctor->arena, "%s", text);
}

/* Reads `json`, which it consumes, as the member `key` of a home. */
static const struct home_facts *read_member(struct doctor *doctor, const char *key, json_t *json)
{
    return REPORT_OF(home_facts, doctor_keep(doctor, json_pack("{s:o*}", key, json)),
                     &doctor->arena);
}

static enum err note_cell(struct doctor *doctor, const char *uuid, const char *path,
                          struct store_error *error)
{
    if (doctor->facts.cell && strcmp(doctor->facts.cell, uuid) != 0)
        return err_say(error, ERR_USAGE,
                       "%.300s belongs to another cell than the paths before it. Name one cell at "
                       "a time.",
                       path);
    doctor->facts.cell = copy_of(doctor, uuid);
    return OK;
}

/* --- replicas --- */

static struct count stamp_us(struct stamp stamp)
{
    return count_of(stamp_wall_ns(stamp) / 1000);
}

static struct stored_facts stored_facts_of(struct doctor *doctor,
                                           const struct stopped_replica *replica,
                                           const struct lineage *lineage)
{
    char uuid[33];
    record_uuid_print(replica->identity.uuid, uuid);
    struct stored_facts facts = {
        .uuid = copy_of(doctor, uuid),
        .name = copy_of(doctor, replica->name[0] ? replica->name : uuid),
        .state.text = stopped_state_name(replica->state),
        .last_us = stamp_us(replica->last),
        .contents_us = stamp_us(lineage->view.number ? lineage_contents(lineage) : replica->last)};
    for (uint32_t i = 0; i < lineage->gap_count; i++)
        *ADD_ROW(&doctor->arena, facts.gaps) = (struct gap_facts){
            true, stamp_us(lineage->gaps[i].after), stamp_us(lineage->gaps[i].before)};
    return facts;
}

/* `in_use`: a node may change the index meanwhile, so only the log is read. */
static struct stored_facts inspect_replica(struct doctor *doctor, const char *path,
                                           const uint8_t uuid[16], bool in_use)
{
    struct stopped_replica replica;
    struct lineage lineage = {.gap_count = 0};
    uv_loop_t loop;
    INVARIANT(uv_loop_init(&loop) == 0);
    struct env *env = read_only_env_new(&loop, true);
    bool known = stopped_identify(env, path, &replica);
    replica.index_rebuilt = in_use;
    struct store *store = known ? stopped_load(env, &replica) : NULL;
    if (store) {
        lineage_load(&lineage, store);
        store_abandon(store);
    }
    read_only_env_free(env);
    uv_run(&loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&loop) == 0);
    memcpy(replica.identity.uuid, uuid, sizeof replica.identity.uuid);
    return stored_facts_of(doctor, &replica, &lineage);
}

static void add_replicas(struct doctor *doctor, struct home_facts *home)
{
    struct path volumes, volume, store;
    DIR *dir = opendir(join(&volumes, home->path, "volumes"));
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        uint8_t uuid[16];
        join(&store, join(&volume, volumes.text, entry->d_name), "store");
        if (record_uuid(entry->d_name, uuid))
            *ADD_ROW(&doctor->arena, home->replicas) =
                inspect_replica(doctor, store.text, uuid, home->running);
    }
    if (dir)
        closedir(dir);
}

/* --- data disks --- */

/* 0: there is no such file. */
static uint64_t number_in(const char *dir, const char *name)
{
    char *text = whole_file_read(join(&(struct path){""}, dir, name), NULL);
    uint64_t number = text ? strtoull(text, NULL, 10) : 0;
    free(text);
    return number;
}

static enum err add_disk(struct doctor *doctor, const char *path, struct store_error *error)
{
    char name[32], cell[33] = "";
    uint32_t number = disk_label_number(path);
    snprintf(name, sizeof name, "chunks/disk-%08x", number);
    char *label = whole_file_read(join(&(struct path){""}, path, name), NULL);
    const char *rest = label && strncmp(label, "cell ", 5) == 0 ? strstr(label, " node ") : NULL;
    uint64_t node = rest ? strtoull(rest + 6, NULL, 10) : 0;
    if (node)
        snprintf(cell, sizeof cell, "%.32s", label + 5);
    free(label);
    *ADD_ROW(&doctor->arena, doctor->facts.disks) =
        (struct data_disk_facts){true, path, count_of(number), (uint32_t)node};
    return node ? note_cell(doctor, cell, path, error) : OK;
}

static void add_listed_disks(struct doctor *doctor, struct home_facts *home)
{
    json_t *list = json_load_file(join(&(struct path){""}, home->path, "disks"), 0, NULL);
    home->disks = read_member(doctor, "disks", list)->disks;
    EACH_ROW (disk, home->disks) {
        char name[48];
        snprintf(name, sizeof name, "disk-%08llx.generation", disk->number.n);
        disk->generation = count_of(number_in(home->path, name));
    }
}

/* --- homes --- */

static void add_ports(struct home_facts *home, const struct cell_file *file)
{
    struct store_error error;
    const char *port = strrchr(file->listen, ':');
    enum err err = transport_can_listen(file->listen, &error);
    home->foreign_address = err == ERR_IO;
    if (home->running)
        return;
    if (err == ERR_BUSY && port)
        home->busy_port = count_of(strtoull(port + 1, NULL, 10));
    const uint16_t ports[] = {file->client_port, file->peer_port};
    for (size_t i = 0; i < 2 && port && home->member; i++) {
        char address[RECORD_ADDR_MAX + 8];
        snprintf(address, sizeof address, "%.*s:%u", (int)(port - file->listen), file->listen,
                 ports[i]);
        if (ports[i] && transport_can_listen(address, &error) == ERR_BUSY)
            home->busy_port = count_of(ports[i]);
    }
}

/* Seconds since 1970; 0: not known. */
static uint64_t valid_from(const char *path)
{
    BIO *file = BIO_new_file(path, "r");
    X509 *certificate = file ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
    struct tm parts;
    bool known = certificate && ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &parts) == 1;
    time_t from = known ? timegm(&parts) : 0;
    X509_free(certificate);
    BIO_free(file);
    return from > 0 ? (uint64_t)from : 0;
}

static void add_certificate(struct doctor *doctor, struct home_facts *home,
                            const struct cell_file *file)
{
    struct store_error error = {""};
    struct identity identity;
    const char *name = file->node                              ? "tls/node.crt"
                       : has_file(home->path, "tls/admin.crt") ? "tls/admin.crt"
                                                               : "tls/client.crt";
    if (identity_load(join(&(struct path){""}, home->path, name), &identity, &error) != OK) {
        home->error = copy_of(doctor, error.text);
        return;
    }
    char key[REGISTRY_KEY_MAX + 1];
    home->revocation = copy_of(doctor, record_key_number(key, "revoked", identity.serial));
    home->not_after = count_of((uint64_t)identity.not_after);
    home->not_before = count_of(valid_from(join(&(struct path){""}, home->path, name)));
}

static bool knows_only_own_member(const struct cell_file *file)
{
    char host[RECORD_ADDR_MAX], url[CELL_URL_MAX];
    cell_address_url_host(file->listen, host);
    snprintf(url, sizeof url, "https://%s:%u", host, file->client_port);
    return file->url_count == 1 && strcmp(file->urls[0], url) == 0;
}

static void add_etcd(struct doctor *doctor, struct home_facts *home)
{
    char advice[ETCD_ADVICE_MAX];
    struct etcd_program program;
    const struct etcd_stored stored =
        etcd_stored_in(join(&(struct path){""}, home->path, "registry"));
    if (!stored.version)
        return;
    etcd_program_choose("etcd", stored, &program);
    if (program.version && !program.fits)
        home->etcd_advice = copy_of(doctor, etcd_program_advice(&program, stored, advice));
    home->false_learners = etcd_stores_false_learners(&program, stored);
}

static void describe_member(struct doctor *doctor, struct home_facts *home,
                            const struct cell_file *file)
{
    const char *path = home->path;
    bool embedded = file->registry == CELL_REGISTRY_EMBEDDED;
    bool member = embedded || etcd_data_there(join(&(struct path){""}, path, "registry"));
    home->role.text = cell_role_name(file->role);
    home->name = copy_of(doctor, file->self);
    home->nodes = read_member(doctor, "nodes", cell_nodes_json(file))->nodes;
    add_certificate(doctor, home, file);
    home->unsent = unsent_awaits_user(path);
    if (!file->node)
        return;
    home->listen = copy_of(doctor, file->listen);
    home->quarantine = read_member(doctor, "quarantine", quarantine_list(path))->quarantine;
    home->node = file->node;
    home->member = member;
    home->embedded = embedded;
    home->sole_member = member && (embedded || knows_only_own_member(file));
    home->removed = has_file(path, "tls/revoked");
    home->clone = has_file(path, "clone");
    add_ports(home, file);
    add_etcd(doctor, home);
    add_listed_disks(doctor, home);
}

static struct home_facts *add_home(struct doctor *doctor, const char *path, enum home_word role)
{
    struct home_facts *home = ADD_ROW(&doctor->arena, doctor->facts.homes);
    struct client client;
    struct statvfs space;
    home->path = path;
    home->role.is = role;
    home->running = client_open(&client, path);
    client_close(&client);
    home->authority_key = has_file(path, "tls/ca.key");
    home->read_only = access(path, W_OK) != 0;
    home->lacks_inodes = inodes_are_scarce(path);
    if (statvfs(path, &space) == 0) {
        home->total = count_of((uint64_t)space.f_blocks * space.f_frsize);
        home->available = count_of((uint64_t)space.f_bavail * space.f_frsize);
    }
    return home;
}

static enum err add_cell_home(struct doctor *doctor, const char *path, struct store_error *error)
{
    struct cell_file *file = zalloc(sizeof *file);
    struct home_facts *home = add_home(doctor, path, HOME_OF_NOBODY);
    enum err err = cell_file_load(path, file, error);
    char uuid[33];
    if (err == OK && file->role == ROLE_GUEST) {
        err = err_say(error, ERR_PERM, "a guest may not examine the cell; run doctor on a node.");
    } else if (err == OK && is_restricted_home(path)) {
        err = err_say(error, ERR_PERM,
                      "a restricted client may not examine the cell; run doctor on a node.");
    } else if (err == OK) {
        describe_member(doctor, home, file);
        record_uuid_print(file->uuid, uuid);
        err = note_cell(doctor, uuid, path, error);
    } else if (err != ERR_ACCES) {
        home->error = copy_of(doctor, error->text);
        err = OK;
    }
    free(file);
    return err;
}

static void add_local_home(struct doctor *doctor, const char *path)
{
    struct home_state state;
    struct home_facts *home = add_home(doctor, path, HOME_OF_LOCAL_VOLUME);
    home_load_state(path, &state);
    if (state.last[0])
        home->last_mount = copy_of(doctor, state.last);
    home->last_flags = copy_of(doctor, state.last_flags);
}

/* An empty directory is what a wiped or unmounted disk leaves. */
static enum err add_place(struct doctor *doctor, const char *path, struct store_error *error)
{
    enum home_kind kind = HOME_MISSING;
    if (has_file(path, CELL_FILE_NAME) || has_file(path, "volumes"))
        return add_cell_home(doctor, path, error);
    if (disk_label_number(path))
        return add_disk(doctor, path, error);
    enum err err = home_inspect(path, &kind, error);
    if (err == OK && kind == HOME_VOLUME)
        add_local_home(doctor, path);
    else if (err == ERR_NOT_A_STORE || (err == OK && kind == HOME_MISSING))
        err = err_say(error, ERR_NOENT, "there is no home and no data disk at %.300s.", path);
    return err;
}

/* --- what the homes know of the cell --- */

/* Replaces the nodes by those that this home knows. */
static void take_nodes(struct doctor *doctor, const struct home_facts *home,
                       const struct saved_registry *saved)
{
    doctor->facts.nodes.count = 0;
    EACH_ROW (known, home->nodes) {
        char key[REGISTRY_KEY_MAX + 1];
        struct record_node record;
        struct node_facts *node = ADD_ROW(&doctor->arena, doctor->facts.nodes);
        const struct registry_item *item =
            saved_registry_get(saved, record_key_number(key, "node", known->number));
        *node = (struct node_facts){
            .number = known->number, .name = known->name, .address = known->address};
        if (item && record_decode_node(item->value, &record) == OK) {
            node->registry = flag_of(record.registry);
            node->leaving = flag_of(record.leaving);
        }
    }
}

static void add_history(struct doctor *doctor, struct home_facts *home,
                        const struct saved_registry *saved)
{
    struct registry_state state = saved_registry_state(saved);
    struct hello_report report = {.reaches = false};
    branch_of(&state, &report.branch);
    keys_free(&state.keys);
    home->revision = count_of(saved->revision);
    home->history = saved_history_text(&report, &doctor->arena);
}

static void read_registries(struct doctor *doctor)
{
    const struct home_facts *newest = NULL;
    EACH_ROW (home, doctor->facts.homes) {
        struct saved_registry saved;
        struct store_error error;
        LOCAL_ARENA(arena);
        saved_registry_load(home->path, SAVED_REGISTRY, &arena, &saved, &error); /* or empty */
        add_history(doctor, home, &saved);
        EACH_ROW (other, doctor->facts.homes)
            if (saved_registry_get(&saved, or_empty(other->revocation)))
                other->removed = true;
        if (!newest || compare_homes(home, newest) > 0 || !doctor->facts.nodes.count) {
            newest = home;
            take_nodes(doctor, home, &saved);
        }
    }
}

static bool has_twin(const struct cell_facts *facts, const struct home_facts *home)
{
    EACH_ROW (other, facts->homes)
        if (other != home && other->node == home->node && !other->clone)
            return true;
    return false;
}

enum err doctor_inspect(struct doctor *doctor, text_rows paths, struct store_error *error)
{
    struct cell_facts *facts = &doctor->facts;
    INVARIANT(paths.count > 0);
    facts->now_s = count_of((uint64_t)time(NULL));
    EACH_ROW (path, paths) {
        const enum err err = add_place(doctor, *path, error);
        if (err != OK)
            return err;
    }
    if (!facts->homes.count && !facts->disks.count)
        return err_say(error, ERR_NOENT, "%.300s holds no home. Is its disk mounted?", *paths.at);
    read_registries(doctor);
    EACH_ROW (home, facts->homes) {
        if (!home->running || has_twin(facts, home))
            add_replicas(doctor, home);
        if (home->node && !home->removed && !node_numbered(facts, home->node))
            *ADD_ROW(&doctor->arena, facts->nodes) = (struct node_facts){
                .number = home->node, .name = home->name, .address = home->listen};
    }
    report_complete(cell_facts_schema(), facts);
    return OK;
}
