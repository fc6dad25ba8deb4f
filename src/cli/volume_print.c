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
#include "core/membership/view.h"
#include "io/json.h"

#define ASK_MOST      32u /* volumes, one after another */
#define FAILURES_MOST 4u

static bool part_is(const json_t *replica, const char *part)
{
    return strcmp(answer_text(replica, "part"), part) == 0;
}

/* "strong: 3 replicas, min-replicas 2, read primary, failover 2s, replace 10m" */
static void print_contract(const json_t *volume)
{
    struct contract c;
    char a[DURATION_TEXT_MAX], b[DURATION_TEXT_MAX], kept[KEPT_TEXT_MAX], read[24];
    if (!volume_contract(volume, &c)) {
        printf("contract  written by a newer version\n");
        return;
    }
    snprintf(read, sizeof read, "%s",
             c.read == READ_ONE      ? "one"
             : c.read == READ_LATEST ? "latest"
                                     : "primary");
    if (c.read == READ_QUORUM)
        snprintf(read, sizeof read, "quorum(%u)", c.read_votes);
    printf("contract  %s: %u replicas, min-replicas %u, read %s, failover %s, replace %s",
           contract_name(&c), c.replicas, c.least, read, duration_print(c.failover_ns, a),
           c.replace_ns ? duration_print(c.replace_ns, b) : "never");
    if (c.witnesses)
        printf(", witness %s", c.witness[0] ? c.witness : "any");
    if (c.versions != VERSIONS_NONE)
        printf(", versions %s(%s)", c.versions == VERSIONS_CLOSE ? "close" : "write",
               duration_print_days(c.versions_ns, a));
    if (c.versions_last)
        printf("*%u", c.versions_last);
    if (kept_any(c.snapshots))
        printf(", snapshots %s", kept_print(c.snapshots, kept));
    if (c.share != SHARE_UNIX)
        printf(", share %s", contract_share_name(c.share));
    putchar('\n');
}

/* What the primary remembers of those that use the volume. */
static void print_clients(const json_t *volume)
{
    uint64_t sessions = answer_number(volume, "sessions"), locks = answer_number(volume, "locks");
    struct contract c;
    if (!json_object_get(volume, "sessions") || !volume_contract(volume, &c))
        return;
    if (c.server == SERVER_STATELESS && !sessions) {
        printf("clients   not tracked (server = stateless)\n");
        return;
    }
    printf("clients   %llu client session%s%s", (unsigned long long)sessions,
           sessions == 1 ? "" : "s", c.server == SERVER_STATELESS ? " for locks" : "");
    if (c.access != ACCESS_REMOTE)
        printf(", with leases on %llu files", answer_number(volume, "leases"));
    printf(", %llu locks\n", (unsigned long long)locks);
}

/* Where each replica answers alone: what the node that answered has told nobody. */
static void print_alone(const json_t *volume)
{
    unsigned long long unsent = answer_number(volume, "unsent");
    unsigned long long tentative = answer_number(volume, "tentative");
    unsigned long long undone = answer_number(volume, "undone");
    if (!json_object_get(volume, "unsent"))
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
        say_hint("undone    %llu %s, after a network partition: pactfs conflicts %s\n", undone,
                 undone == 1 ? "transaction" : "transactions", answer_text(volume, "name"));
}

static void cell_lag(struct table *table, const json_t *replica)
{
    char bytes[32];
    uint64_t lag = answer_number(replica, "lag_bytes"), ms = answer_number(replica, "lag_ms");
    unsigned long long lacks = answer_number(replica, "lacks");
    unsigned long long commit_s = answer_number(replica, "commit_lag_ms") / 1000;
    if (commit_s && !part_is(replica, "away") && !part_is(replica, "joining"))
        table_cell(table, "at least %llu s", commit_s);
    else if (json_get_true(replica, "needs_transfer"))
        table_cell(table, "%s", "needs a state transfer");
    else if (lacks)
        table_cell(table, "%llu %s", lacks, lacks == 1 ? "change" : "changes");
    else if (part_is(replica, "primary") || (lag == 0 && ms == 0))
        table_cell(table, "%s", "");
    else
        table_cell(table, "%s, %llu.%llu s", print_bytes(lag, bytes, sizeof bytes),
                   (unsigned long long)(ms / 1000), (unsigned long long)(ms % 1000 / 100));
}

static void cell_repair(struct table *table, const json_t *replica)
{
    char bytes[32], rate[32];
    const json_t *repair = json_object_get(replica, "repair");
    const json_t *left = json_object_get(repair, "left_ms");
    if (!repair || json_is_null(repair)) {
        table_cell(table, "%s", "");
        return;
    }
    print_bytes(answer_number(repair, "bytes"), bytes, sizeof bytes);
    print_bytes(answer_number(repair, "rate"), rate, sizeof rate);
    if (json_is_integer(left) && json_integer_value(left) >= 0)
        table_cell(table, "%llu objects, %s at %s/s, %llu s left", answer_number(repair, "objects"),
                   bytes, rate,
                   (unsigned long long)((answer_number(repair, "left_ms") + 999) / 1000));
    else
        table_cell(table, "%llu objects, %s at %s/s", answer_number(repair, "objects"), bytes,
                   rate);
}

/* Not all have one vote. */
static bool votes_differ(const json_t *volume)
{
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(volume, "replicas"), i, one)
    {
        if (json_object_get(one, "votes") && answer_number(one, "votes") != 1)
            return true;
    }
    return false;
}

static void print_replicas(const json_t *volume)
{
    static const char *const heads[] = {"REPLICA ON", "PART", "BEHIND", "REPAIRED", "VOTES"};
    bool differ = votes_differ(volume);
    struct table table = {.columns = differ ? 5 : 4, .indent = "  "};
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(volume, "replicas"), i, one)
    {
        const char *name = answer_text(one, "name");
        if (name[0])
            table_cell(&table, "%s", name);
        else
            table_cell(&table, "node %llu", answer_number(one, "node"));
        const char *witness = json_get_true(one, "witness") ? "witness, " : "";
        if (part_is(one, "away") && answer_number(one, "away_ms") >= 1000)
            table_cell(&table, "%saway for %llu s", witness,
                       (unsigned long long)(answer_number(one, "away_ms") / 1000));
        else
            table_cell(&table, "%s%s", part_is(one, "witness") ? "" : witness,
                       answer_text(one, "part"));
        cell_lag(&table, one);
        cell_repair(&table, one);
        if (differ)
            table_cell(&table, "%llu", answer_number(one, "votes"));
    }
    table_print(&table, heads);
}

/* Nodes that have to join, and those that somebody named. */
static void print_places(const json_t *volume)
{
    const json_t *on = json_object_get(volume, "on");
    unsigned long long missing = answer_number(volume, "missing");
    if (answer_text(volume, "on_labels")[0]) {
        printf("on        nodes with the labels %s", answer_text(volume, "on_labels"));
        if (answer_number(volume, "misplaced"))
            printf("; %llu of its replicas still on others", answer_number(volume, "misplaced"));
        putchar('\n');
    } else if (json_array_size(on) && !json_object_get(volume, "charter")) { /* which fixes them */
        printf("on        ");
        for (size_t i = 0; i < json_array_size(on); i++) {
            const json_t *one = json_array_get(on, i);
            if (answer_text(one, "name")[0])
                printf("%s%s", i ? ", " : "", answer_text(one, "name"));
            else
                printf("%snode %llu, which has left", i ? ", " : "", answer_number(one, "node"));
        }
        say_hint(" and nowhere else; change that with: pactfs volume set %s --on NODE,NODE... (or "
                 "any)\n",
                 answer_text(volume, "name"));
    }
    if (missing && !json_array_size(on))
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

static const char *replica_name(const json_t *volume, uint64_t node)
{
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(volume, "replicas"), i, one)
    {
        if (answer_number(one, "node") == node)
            return answer_text(one, "name");
    }
    return "a node that has left";
}

/* Of whom the volume has proofs: two things that they signed, and that contradict each other. */
static void print_liars(const json_t *volume)
{
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(volume, "liars"), i, one)
    {
        printf(
            "FAULTY    %s %s (change %llu); it is ignored. Check who has access to that machine.\n",
            replica_name(volume, answer_number(one, "node")), answer_text(one, "what"),
            answer_number(one, "place"));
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
static void print_backup(const json_t *volume)
{
    char age[32];
    if (answer_number(volume, "last_backup"))
        printf("backup    %s ago\n",
               time_roughly(1000 * answer_number(volume, "last_backup_age_s"), age));
    else if (json_object_get(volume, "last_backup"))
        printf("backup    none recorded\n");
}

static void print_move(const json_t *move)
{
    char words[256];
    if (move)
        printf("move      from %s to %s, %s\n", answer_text(move, "from"), answer_text(move, "to"),
               volume_move_phase(move, words, sizeof words));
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

static void print_standby(const json_t *standby)
{
    if (standby)
        printf("standby   cell '%s': %s\n", answer_text(standby, "cell"),
               answer_text(standby, "text"));
}

void volume_print(const json_t *volume)
{
    struct volume_health health = volume_health(volume);
    char words[1024], a[32], b[32];
    printf("volume    %s (%s)\n", answer_text(volume, "name"), answer_text(volume, "uuid"));
    if (answer_number(volume, "deleted"))
        say_hint("deleted   restore it with: pactfs volume restore %s\n",
                 answer_text(volume, "name"));
    print_contract(volume);
    print_labels(volume);
    if (answer_text(volume, "trouble")[0])
        printf("trouble   %s\n", answer_text(volume, "trouble"));
    printf("state     %s\n", health.text);
    print_tolerance(&health);
    if (answer_text(volume, "cause")[0])
        printf("cause     %s\n", answer_text(volume, "cause"));
    print_move(json_object_get(volume, "move"));
    if (json_object_get(volume, "blocked") && !json_object_get(volume, "move") &&
        !json_object_get(volume, "migration"))
        printf("move      of the primary, waiting for %s\n",
               answer_text(json_object_get(volume, "blocked"), "text"));
    if (json_object_get(volume, "migration"))
        printf("move      %s\n", answer_text(json_object_get(volume, "migration"), "text"));
    if (json_object_get(json_object_get(volume, "migration"), "remedy"))
        printf("          %s\n", answer_text(json_object_get(volume, "migration"), "remedy"));
    print_standby(json_object_get(volume, "standby"));
    if (!json_object_get(volume, "away"))
        printf("view      %llu\n", answer_number(json_object_get(volume, "view"), "number"));
    print_alone(volume);
    if (json_object_get(volume, "live_bytes"))
        printf("data      %s in a log of %s\n",
               print_bytes(answer_number(volume, "live_bytes"), a, sizeof a),
               print_bytes(answer_number(volume, "log_bytes"), b, sizeof b));
    chunks_print(volume);
    print_backup(volume);
    if (json_get_true(volume, "limits"))
        say_hint("quotas    for users, groups or directories: pactfs quota %s\n",
                 answer_text(volume, "name"));
    print_places(volume);
    print_clients(volume);
    volume_print_silent(volume);
    if (json_object_get(volume, "taken"))
        say_hint("hoarded   by this machine: %s\n",
                 taken_words(json_object_get(volume, "taken"), words, sizeof words));
    if (json_is_false(json_object_get(volume, "registry")))
        printf("registry  UNREACHABLE: the volume keeps its view, but cannot fail over\n");
    print_liars(volume);
    if (volume_damage(volume))
        say_hint("damage    %llu places; pactfs scrub repairs them\n",
                 (unsigned long long)volume_damage(volume));
    print_replicas(volume);
    if (answer_text(volume, "exports")[0])
        printf("for NFS, turn delegations off (sysctl fs.leases-enable=0), and add to "
               "/etc/exports:\n  %s\n",
               answer_text(volume, "exports"));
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
static bool hides_cause(const json_t *volume)
{
    const json_t *votes = json_object_get(volume, "votes");
    return votes && !json_array_size(json_object_get(votes, "away")) &&
           strcmp(answer_text(volume, "health"), "healthy") != 0;
}

/* Only the primary knows them. */
static bool hides_chunks(const json_t *volume)
{
    struct contract c;
    return !json_object_get(volume, "chunks") && volume_contract(volume, &c) &&
           c.data == DATA_CHUNKS;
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
        bool judged = json_object_get(volume, "health") != NULL;
        if (!judged)
            volume_health_put(volume, volume);
        if ((judged && !hides_cause(volume) && !hides_chunks(volume)) ||
            answer_number(volume, "deleted") || json_get_true(volume, "elsewhere") ||
            failures >= FAILURES_MOST)
            continue;
        json_t *answer = volume_ask(home, answer_text(volume, "uuid"));
        for (size_t k = 0; k < sizeof taken / sizeof *taken; k++)
            json_object_set(volume, taken[k], json_object_get(answer, taken[k]));
        failures += !answer_ok(answer) ? FAILURES_MOST
                                       : strcmp(answer_text(answer, "health"), "unknown") == 0;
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
static void add_size(struct table *table, const json_t *volume, const struct contract *c)
{
    char live[32], most[32];
    /* A witness stores only its votes. */
    bool known = json_object_get(volume, "live_bytes") &&
                 strcmp(answer_text(volume, "here"), "witness") != 0;
    uint64_t in_chunks = answer_number(json_object_get(volume, "chunks"), "bytes");
    print_bytes(answer_number(volume, "live_bytes") + in_chunks, live, sizeof live);
    if (known && c->size_bytes)
        table_cell(table, "%s of %s", live, print_bytes(c->size_bytes, most, sizeof most));
    else
        table_cell(table, "%s", known ? live : "");
}

void volume_print_list(const json_t *volumes)
{
    static const char *const heads[] = {"NAME",     "REPLICAS", "SIZE",  "PRIMARY",
                                        "CONTRACT", "STATE",    "LABELS"};
    bool labelled = labels_any(volumes);
    struct table table = {.columns = labelled ? 7 : 6};
    struct text labels = {0};
    size_t i;
    json_t *one;
    json_array_foreach(volumes, i, one)
    {
        struct contract c = contract_default();
        const json_t *view = json_object_get(one, "view");
        const char *primary = answer_text(view, "primary_name");
        bool known = volume_contract(one, &c);
        table_cell(&table, "%s", answer_text(one, "name"));
        if (json_get_true(one, "elsewhere") && json_object_get(one, "standby"))
            table_cell(&table, "%s", answer_text(json_object_get(one, "standby"), "role"));
        else if (c.witnesses)
            table_cell(&table, "%u of %u, %u witness%s", volume_members(one), c.replicas,
                       c.witnesses, c.witnesses == 1 ? "" : "es");
        else
            table_cell(&table, "%u of %u", volume_members(one), c.replicas);
        add_size(&table, one, &c);
        if (primary[0])
            table_cell(&table, "%s", primary);
        else if (answer_number(view, "primary") && !json_object_get(one, "away"))
            table_cell(&table, "node %llu", answer_number(view, "primary"));
        else
            table_cell(&table, "%s", "");
        table_cell(&table, "%s", known ? contract_name(&c) : "newer");
        table_cell(&table, "%s", answer_text(one, "health_text"));
        if (labelled)
            table_cell(&table, "%s", labels_text(one, &labels));
    }
    text_free(&labels);
    table_print(&table, heads);
}
