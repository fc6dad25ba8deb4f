/* SPDX-License-Identifier: MIT
 *
 * volume_print.c: a volume of a cell, as its nodes describe it, for people.
 */
#include <stdio.h>
#include <string.h>

#include "admin/chunk_state.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "cli/labels.h"
#include "cli/taken.h"
#include "cli/volume.h"
#include "cli/volume_evict.h"
#include "core/contract/duration.h"
#include "core/contract/keys.h"
#include "core/contract/pages.h"
#include "core/membership/view.h"
#include "io/json.h"

#define ASK_MOST      32u /* volumes, one after another */
#define FAILURES_MOST 4u

static void print_other_key(void *ctx, const char *key, const char *value)
{
    static const char *const printed[] = {"replicas", "min-replicas", "read",
                                          "failover", "replace",      "witness"};
    (void)ctx;
    for (size_t i = 0; i < sizeof printed / sizeof *printed; i++)
        if (strcmp(key, printed[i]) == 0)
            return;
    printf(", %s %s", key, value);
}

/* A new volume has the page cache wherever it can. */
static struct contract preset_of(const struct contract *c)
{
    struct contract preset = contract_of(c->preset);
    if (strcmp(contract_name(c), contract_preset_name(PRESET_LARGE)) == 0)
        preset = contract_of(PRESET_LARGE);
    preset.page_cache = !contract_pages_obstacle(c);
    return preset;
}

/* "strong: 3 replicas, min-replicas 2, read primary, failover 2s, replace 10m", and then each key
 * that differs from the preset. */
static void print_contract(const struct volume_report *volume)
{
    struct contract c;
    char a[DURATION_TEXT_MAX], b[DURATION_TEXT_MAX], read[24];
    if (!report_contract(volume, &c)) {
        printf("contract  written by a newer version\n");
        return;
    }
    snprintf(read, sizeof read, "%s",
             c.read == READ_ONE      ? "one"
             : c.read == READ_LATEST ? "latest"
                                     : "primary");
    if (c.read == READ_QUORUM)
        snprintf(read, sizeof read, "quorum(%u)", c.read_votes);
    printf("contract  %s: %u replica%s, min-replicas %u, read %s, failover %s, replace %s",
           contract_name(&c), c.replicas, c.replicas == 1 ? "" : "s", c.least, read,
           duration_print(c.failover_ns, a),
           c.replace_ns ? duration_print(c.replace_ns, b) : "never");
    if (c.witnesses || contract_of(c.preset).witnesses)
        printf(", witness %s", c.witness[0] ? c.witness : c.witnesses ? "any" : "0");
    const struct contract preset = preset_of(&c);
    contract_each_change(&preset, &c, print_other_key, NULL);
    putchar('\n');
    if (volume->min_replicas_due.n)
        printf("          min-replicas becomes %llu when so many replicas are current\n",
               volume->min_replicas_due.n);
}

/* What the primary remembers of those that use the volume. */
static void print_clients(const struct volume_report *volume)
{
    unsigned long long sessions = volume->sessions.n, locks = volume->locks.n;
    struct contract c;
    if (!volume->sessions.known || !report_contract(volume, &c))
        return;
    if (c.server == SERVER_STATELESS && !sessions) {
        say_hint("clients   not tracked (server = stateless); the connected ones: pactfs volume "
                 "clients %s\n",
                 volume->name);
        return;
    }
    printf("clients   %llu client session%s%s", sessions, sessions == 1 ? "" : "s",
           c.server == SERVER_STATELESS ? " for locks" : "");
    if (c.access != ACCESS_REMOTE)
        printf(", with leases on %llu files", volume->leases.n);
    printf(", %llu locks\n", locks);
    if (locks)
        say_hint("          to list them: pactfs volume locks %s\n", volume->name);
    else if (sessions)
        say_hint("          to list them: pactfs volume clients %s\n", volume->name);
}

/* Where each replica answers alone: what the node that answered has told nobody. */
static void print_alone(const struct volume_report *volume)
{
    unsigned long long unsent = volume->unsent.n;
    unsigned long long tentative = volume->tentative.n;
    unsigned long long undone = volume->undone.n;
    if (!volume->unsent.known)
        return;
    if (unsent)
        printf("changes   %llu %s on no other node yet: NOT safe to unplug\n", unsent,
               unsent == 1 ? "is" : "are");
    else
        printf("changes   safe to unplug: other nodes have all changes made here\n");
    if (tentative)
        printf("          %llu %s tentative: other changes may still be ordered before them\n",
               tentative, tentative == 1 ? "is" : "are");
    if (undone)
        say_hint("undone    %llu %s, after a network partition: pactfs conflict list %s\n", undone,
                 undone == 1 ? "transaction" : "transactions", volume->name);
}

static void cell_lag(struct table *table, const struct replica_report *replica)
{
    char bytes[32];
    unsigned long long lag = replica->lag_bytes.n, ms = replica->lag_ms.n;
    unsigned long long lacks = replica->lacks.n;
    unsigned long long commit_s = replica->commit_lag_ms.n / 1000;
    if (commit_s && replica->part.is != PLAYS_AWAY && replica->part.is != PLAYS_JOINING)
        table_cell(table, "at least %llu s", commit_s);
    else if (replica->needs_transfer)
        table_cell(table, "%s", "needs a state transfer");
    else if (lacks)
        table_cell(table, "%llu %s", lacks, lacks == 1 ? "change" : "changes");
    else if (replica->part.is == PLAYS_PRIMARY || (lag == 0 && ms == 0))
        table_cell(table, "%s", "");
    else
        table_cell(table, "%s, %llu.%llu s", print_bytes(lag, bytes, sizeof bytes), (ms / 1000),
                   (ms % 1000 / 100));
}

static void cell_repair(struct table *table, const struct replica_report *replica)
{
    char bytes[32], rate[32];
    const struct repair_report *repair = &replica->repair;
    if (!repair->known) {
        table_cell(table, "%s", "");
        return;
    }
    print_bytes(repair->bytes.n, bytes, sizeof bytes);
    print_bytes(repair->rate.n, rate, sizeof rate);
    if (repair->left_ms.known)
        table_cell(table, "%llu objects, %s at %s/s, %llu s left", repair->objects.n, bytes, rate,
                   ((repair->left_ms.n + 999) / 1000));
    else
        table_cell(table, "%llu objects, %s at %s/s", repair->objects.n, bytes, rate);
}

/* Not all have one vote. */
static bool votes_differ(const struct volume_report *volume)
{
    EACH_ROW (one, volume->replicas) {
        if (one->votes.known && one->votes.n != 1)
            return true;
    }
    return false;
}

static void print_replicas(const struct volume_report *volume)
{
    static const char *const heads[] = {"REPLICA ON", "PART", "BEHIND", "REPAIRED", "VOTES"};
    bool differ = votes_differ(volume);
    struct table table = {.columns = differ ? 5 : 4, .indent = "  "};
    EACH_ROW (one, volume->replicas) {
        const char *name = one->name;
        if (name[0])
            table_cell(&table, "%s%s", name, one->removed ? " (removed)" : "");
        else
            table_cell(&table, "node %u", one->node);
        const char *witness = one->witness.yes ? "witness, " : "";
        if (one->part.is == PLAYS_AWAY && one->away_ms.n >= 1000)
            table_cell(&table, "%saway for %llu s", witness, (one->away_ms.n / 1000));
        else
            table_cell(&table, "%s%s", one->part.is == PLAYS_WITNESS ? "" : witness,
                       one->part.text);
        cell_lag(&table, one);
        cell_repair(&table, one);
        if (differ)
            table_cell(&table, "%llu", one->votes.n);
    }
    table_print(&table, heads);
}

/* Nodes that have to join, and those that somebody named. */
static void print_places(const struct volume_report *volume)
{
    unsigned long long missing = volume->missing.n;
    if (or_empty(volume->on_labels)[0]) {
        printf("on        nodes with the labels %s", or_empty(volume->on_labels));
        if (volume->misplaced.n)
            printf("; %llu of its replicas still on others", volume->misplaced.n);
        putchar('\n');
    } else if (volume->on.count && !volume->charter) { /* which fixes them */
        printf("on        ");
        EACH_ROW (one, volume->on) {
            if (one->name[0])
                printf("%s%s", one > volume->on.at ? ", " : "", one->name);
            else
                printf("%snode %u, which has left", one > volume->on.at ? ", " : "", one->node);
        }
        say_hint(" and nowhere else; change that with: pactfs volume set %s --on NODE,NODE... (or "
                 "any)\n",
                 volume->name);
    }
    if (missing && !volume->on.count)
        say_hint("missing   %llu %s to join for all its replicas: pactfs invite\n", missing,
                 missing == 1 ? "more machine has" : "more machines have");
}

/* A mount of the volume that others may have. */
struct exported {
    const json_t *volume;
    char dir[HOME_PATH_MAX];
};

/* Of several it is the first by name: the same each time. */
static void find_exported(void *ctx, const struct mount_entry *entry)
{
    struct exported *exported = ctx;
    bool ours = strcmp(entry->volume, answer_text(exported->volume, "name")) == 0 ||
                strcmp(entry->volume, answer_text(exported->volume, "uuid")) == 0;
    if (ours && entry->runs && !entry->at[0] &&
        (!exported->dir[0] || strcmp(entry->dir, exported->dir) < 0))
        snprintf(exported->dir, sizeof exported->dir, "%s", entry->dir);
}

/* As exports(5) has it: what separates words, or has a meaning, by its number. */
static void write_exported(const char *dir, char *out, size_t size)
{
    size_t used = 0;
    for (; *dir && used + 4 < size; dir++) {
        unsigned char c = (unsigned char)*dir;
        bool plain = c > ' ' && c != '"' && c != '#' && c != '\\' && c != 0x7f;
        used += (size_t)snprintf(out + used, size - used, plain ? "%c" : "\\%03o", c);
    }
    out[used] = 0;
}

/* The number by which clients know the volume is its own, not that of the mount: it is the same
 * after a remount, and on another machine. */
void volume_add_exports(const struct cell_home *home, json_t *volume)
{
    struct exported exported = {.volume = volume};
    char dir[4 * HOME_PATH_MAX] = "DIR";
    mounts_each(home->path, find_exported, &exported);
    if (exported.dir[0])
        write_exported(exported.dir, dir, sizeof dir);
    json_object_set_new(
        volume, "exports",
        json_sprintf("%s CLIENTS(rw,no_subtree_check,fsid=%s)", dir, answer_text(volume, "uuid")));
}

static const char *replica_name(const struct volume_report *volume, uint64_t node)
{
    EACH_ROW (one, volume->replicas) {
        if (one->node == node)
            return one->name;
    }
    return "a node that has left";
}

/* Of whom the volume has proofs: two things that they signed, and that contradict each other. */
static void print_liars(const struct volume_report *volume)
{
    EACH_ROW (one, volume->liars) {
        printf(
            "FAULTY    %s %s (change %llu); it is ignored. Check who has access to that machine.\n",
            replica_name(volume, one->node), one->what, one->place.n);
    }
}

static void print_labels(const json_t *volume)
{
    struct text labels = {0};
    if (labels_text(volume, &labels)[0])
        printf("labels    %s\n", labels.data);
    text_free(&labels);
}

/* A node of release 0.4 does not say. */
static void print_backup(const struct volume_report *volume)
{
    char age[32];
    if (volume->last_backup.n)
        printf("backup    %s ago\n", time_roughly(1000 * volume->last_backup_age_s.n, age));
    else if (volume->last_backup.known)
        printf("backup    none recorded\n");
}

static void print_move(const struct move_report *move)
{
    char words[256];
    if (move->known)
        printf("move      from %s to %s, %s\n", move->from, move->to, move_words(move, words));
}

static void print_tolerance(const struct volume_health *health)
{
    char words[32];
    if (health_shows(health, SYMPTOM_NOT_JUDGED) || health_shows(health, SYMPTOM_CALLS_WAIT) ||
        health_shows(health, SYMPTOM_CHANGES_WAIT))
        return;
    printf("survives  %s: %s\n", failures_words(health->tolerance.failures, words),
           health->tolerance.text);
}

static void print_standby(const struct standby_report *standby)
{
    if (standby->known)
        printf("standby   cell '%s': %s\n", standby->cell, standby->text);
}

void volume_print(const json_t *answer)
{
    LOCAL_ARENA(arena);
    const struct volume_report *volume = REPORT_OF(volume_report, answer, &arena);
    const struct volume_health health = report_health(volume);
    char words[1024], a[32], b[32];
    printf("volume    %s (%s)\n", volume->name, volume->uuid);
    if (volume->deleted.n)
        say_hint("deleted   restore it with: pactfs volume restore %s\n", volume->name);
    if (or_empty(volume->path)[0])
        printf("path      %s\n", volume->path);
    print_contract(volume);
    print_labels(answer);
    if (or_empty(volume->trouble)[0])
        printf("trouble   %s\n", or_empty(volume->trouble));
    printf("state     %s\n", health.text);
    print_tolerance(&health);
    if (or_empty(volume->cause)[0])
        printf("cause     %s\n", or_empty(volume->cause));
    print_move(&volume->move);
    if (volume->blocked.known && !volume->move.known && !volume->migration.known)
        printf("move      of the primary, waiting for %s\n", volume->blocked.text);
    if (volume->migration.known)
        printf("move      %s\n", volume->migration.text);
    if (volume->migration.remedy)
        printf("          %s\n", or_empty(volume->migration.remedy));
    print_standby(&volume->standby);
    if (!volume->away.known)
        printf("view      %llu\n", volume->view.number.n);
    print_alone(volume);
    if (volume->live_bytes.known)
        printf("data      %s in a log of %s\n", print_bytes(volume->live_bytes.n, a, sizeof a),
               print_bytes(volume->log_bytes.n, b, sizeof b));
    chunks_print(volume, json_object_get(answer, "return"));
    print_backup(volume);
    if (volume->limits.yes)
        say_hint("quotas    for users, groups or directories: pactfs quota show %s\n",
                 volume->name);
    print_places(volume);
    print_clients(volume);
    volume_print_silent(volume);
    if (json_object_get(answer, "taken"))
        say_hint("hoarded   by this machine: %s\n",
                 taken_words(json_object_get(answer, "taken"), words, sizeof words));
    if (is_no(volume->registry))
        printf("registry  UNREACHABLE: the volume keeps its view, but cannot fail over\n");
    print_liars(volume);
    if (report_damage(volume))
        say_hint("damage    %llu places; pactfs scrub repairs them\n",
                 (unsigned long long)report_damage(volume));
    print_replicas(volume);
    if (answer_text(answer, "exports")[0])
        printf("for NFS, turn delegations off (sysctl fs.leases-enable=0), and add to "
               "/etc/exports:\n  %s\n",
               answer_text(answer, "exports"));
}

void volume_name_primaries(const struct cell_home *home, json_t *volumes)
{
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume)
    {
        json_t *view = json_object_get(volume, "view");
        /* where each replica answers alone, none is special */
        uint64_t number = json_object_get(volume, "away") ? 0 : answer_number(view, "primary");
        const struct cell_place *place =
            number ? cell_file_node(&home->file, (uint32_t)number) : NULL;
        if (place)
            json_object_set_new(view, "primary_name", json_string(place->name));
    }
}

/* The view of a quorum volume stays when no election succeeds, so only a survey finds the cause. */
static bool hides_cause(const struct volume_report *row)
{
    return row->votes.known && !row->votes.away.count && row->health.is != IS_HEALTHY;
}

/* Only the primary knows them. */
static bool hides_chunks(const struct volume_report *row)
{
    struct contract c;
    return !row->chunks.known && report_contract(row, &c) && c.data == DATA_CHUNKS;
}

void volume_add_health(const struct cell_home *home, json_t *volumes)
{
    static const char *const taken[] = {"cause",  "chunks",      "size_reached",
                                        "health", "health_text", "tolerance"};
    unsigned failures = 0; /* each costs a timeout */
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume)
    {
        LOCAL_ARENA(arena);
        const struct volume_report *row = REPORT_OF(volume_report, volume, &arena);
        if (!row->health.is)
            volume_health_put(volume, volume);
        if ((row->health.is && !hides_cause(row) && !hides_chunks(row)) || row->deleted.n ||
            row->elsewhere || failures >= FAILURES_MOST)
            continue;
        json_t *answer = volume_ask(home, row->uuid);
        for (size_t k = 0; k < sizeof taken / sizeof *taken; k++)
            json_object_set(volume, taken[k], json_object_get(answer, taken[k]));
        failures += !answer_ok(answer)
                        ? FAILURES_MOST
                        : REPORT_OF(volume_report, answer, &arena)->health.is == IS_UNDECIDED;
        json_decref(answer);
    }
}

void volume_add_sizes(const struct cell_home *home, json_t *volumes)
{
    unsigned asked = 0;
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume)
    {
        if (json_object_get(volume, "live_bytes") || answer_number(volume, "deleted") ||
            asked == ASK_MOST)
            continue;
        json_t *answer = cell_ask(
            home, cell_request("volume-show", "volume", answer_text(volume, "uuid")), CELL_ASK_MS);
        json_t *size = json_object_get(answer, "live_bytes");
        if (size)
            json_object_set(volume, "live_bytes", size);
        if (json_get_true(answer, "size_reached"))
            json_object_set_new(volume, "size_reached", json_true());
        asked = answer_ok(answer) ? asked + 1 : ASK_MOST;
        json_decref(answer);
    }
}

/* "3.2 GiB of 10 GiB" */
static void add_size(struct table *table, const struct volume_report *volume,
                     const struct contract *c)
{
    char live[32], most[32];
    /* A witness stores only its votes. */
    bool known = volume->live_bytes.known && volume->here.is != PLAYS_WITNESS;
    uint64_t in_chunks = volume->chunks.bytes.n;
    print_bytes(volume->live_bytes.n + in_chunks, live, sizeof live);
    if (known && c->size_bytes)
        table_cell(table, "%s of %s", live, print_bytes(c->size_bytes, most, sizeof most));
    else
        table_cell(table, "%s", known ? live : "");
}

/* Has any volume another path than its name? */
static bool has_paths(const json_t *volumes)
{
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *row = json_array_get(volumes, i);
        if (answer_text(row, "path")[0] &&
            strcmp(answer_text(row, "path"), answer_text(row, "name")) != 0)
            return true;
    }
    return false;
}

void volume_print_list(const json_t *volumes)
{
    const bool labelled = labels_any(volumes), placed = has_paths(volumes);
    const char *const heads[] = {
        "NAME",  "REPLICAS", "SIZE", "PRIMARY", "CONTRACT", "STATE", placed ? "PATH" : "LABELS",
        "LABELS"};
    struct table table = {.columns = 6u + placed + labelled};
    struct text labels = {0};
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        LOCAL_ARENA(arena);
        const struct volume_report *volume =
            REPORT_OF(volume_report, json_array_get(volumes, i), &arena);
        struct contract c = contract_default();
        const char *primary = or_empty(volume->view.primary_name);
        bool known = report_contract(volume, &c);
        table_cell(&table, "%s", volume->name);
        if (volume->elsewhere && volume->standby.known)
            table_cell(&table, "%s", volume->standby.role.text);
        else if (c.witnesses)
            table_cell(&table, "%u of %u, %u witness%s", report_members(volume), c.replicas,
                       c.witnesses, c.witnesses == 1 ? "" : "es");
        else
            table_cell(&table, "%u of %u", report_members(volume), c.replicas);
        add_size(&table, volume, &c);
        if (primary[0])
            table_cell(&table, "%s", primary);
        else if (volume->view.primary.n && !volume->away.known)
            table_cell(&table, "node %llu", volume->view.primary.n);
        else
            table_cell(&table, "%s", "");
        table_cell(&table, "%s", known ? contract_name(&c) : "newer");
        table_cell(&table, "%s", or_empty(volume->health_text));
        if (placed)
            table_cell(&table, "%s", or_empty(volume->path));
        if (labelled)
            table_cell(&table, "%s", labels_text(json_array_get(volumes, i), &labels));
    }
    text_free(&labels);
    table_print(&table, heads);
}
