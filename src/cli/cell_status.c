/* SPDX-License-Identifier: MIT
 *
 * cell_status.c: status and explain of a cell.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/caches.h"
#include "admin/hint.h"
#include "admin/mounts.h"
#include "cli/access/lost_grant.h"
#include "cli/cell_status.h"
#include "cli/lagging.h"
#include "cli/status_facts.h"
#include "cli/taken.h"
#include "cli/unsent/unsent.h"
#include "cli/volume.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/machines/renewal.h"
#include "node/worker_notes.h"

#define LOOK_MS 2000 /* a mount that runs answers within this time */

/* --- status --- */

struct found_mounts {
    const char *home;
    json_t *mounts;
    bool lacks_grant; /* one of them does */
};

/* What its process has to say for itself. */
static void add_trouble(const char *home, const struct mount_entry *entry, json_t *one)
{
    struct client client;
    if (!entry->runs || !mounts_open(home, entry, &client))
        return;
    json_t *status = client_ask(&client, "status", LOOK_MS);
    const char *trouble = answer_text(status, "trouble"), *state = answer_text(status, "state");
    if (state[0])
        json_object_set_new(one, "state", json_string(state));
    if (json_object_get(status, "restarts")) {
        json_object_set(one, "restarts", json_object_get(status, "restarts"));
        json_object_set(one, "crashes", json_object_get(status, "crashes"));
    }
    if (json_object_get(status, "lost_histories"))
        json_object_set(one, "lost_histories", json_object_get(status, "lost_histories"));
    if (trouble[0])
        json_object_set_new(one, "trouble", json_string(trouble));
    if (json_object_get(status, "cache"))
        json_object_set(one, "cache", json_object_get(status, "cache"));
    json_decref(status);
    client_close(&client);
}

static void add_mount(void *ctx, const struct mount_entry *entry)
{
    struct found_mounts *found = ctx;
    json_t *one = json_pack("{s:s, s:s, s:I, s:b}", "volume", entry->volume, "dir", entry->dir,
                            "pid", (json_int_t)entry->pid, "running", entry->runs);
    if (entry->at[0])
        json_object_set_new(one, "at", json_string(entry->at));
    add_trouble(found->home, entry, one);
    const char *cause = lost_grant(found->home, entry);
    if (cause)
        json_object_set_new(one, "trouble", json_sprintf("programs get errors: %s", cause));
    found->lacks_grant |= cause != NULL;
    json_array_append_new(found->mounts, one);
}

static const char *words_for(const char *state)
{
    return strcmp(state, "starting") == 0 ? ": it is being mounted"
           : strcmp(state, "ending") == 0 ? ": it is being unmounted, or still in use"
                                          : "";
}

static void print_mounts(const json_t *mounts)
{
    size_t i;
    json_t *one;
    json_array_foreach(mounts, i, one)
    {
        const char *at = json_get_string(one, "at");
        printf("mount     %s at %s%s%s", answer_text(one, "volume"), answer_text(one, "dir"),
               at ? ", as of " : "", at ? at : "");
        if (json_get_true(one, "running"))
            puts(words_for(answer_text(one, "state")));
        else
            say_hint(": its process has DIED; unmount it with: pactfs umount %s\n",
                     shell_word(answer_text(one, "dir")));
        if (answer_number(one, "restarts"))
            printf("          restarts of its process: %llu, of which %llu after a crash\n",
                   answer_number(one, "restarts"), answer_number(one, "crashes"));
        if (answer_number(one, "lost_histories"))
            printf("          the volume has LOST changes that this mount had seen; programs that "
                   "were "
                   "running then get errors\n"
                   "          restart them, also shells and Samba or NFS servers\n");
        if (json_object_get(one, "trouble"))
            printf("          TROUBLE: %s\n", hint_sentence(answer_text(one, "trouble")));
        const json_t *cache = json_object_get(one, "cache");
        if (json_object_get(cache, "trouble"))
            printf("          TROUBLE with the cache %s: %s\n", answer_text(cache, "path"),
                   answer_text(cache, "trouble"));
    }
}

/* What this machine has taken along. */
static void print_taken(const json_t *taken)
{
    char words[1024];
    size_t i;
    json_t *one;
    json_array_foreach(taken, i, one)
    {
        say_hint("taken     %s: %s\n", answer_text(one, "volume"),
                 taken_words(one, words, sizeof words));
    }
}

/* Volumes of which this node has a copy that answers alone. */
static void print_alone(const struct status_report *status)
{
    EACH_ROW (one, status->volumes) {
        unsigned long long unsent = one->unsent.n;
        if (!one->unsent.known || one->deleted.n)
            continue;
        printf("replica   %s: ", one->name);
        if (unsent)
            printf("%llu %s only on this node\n", unsent,
                   unsent == 1 ? "change is" : "changes are");
        else
            printf("safe to unplug\n");
        unsigned long long undone = one->undone.n;
        if (undone)
            say_hint("undone    %s: %llu %s, after a network partition: pactfs conflict list %s\n",
                     one->name, undone, undone == 1 ? "transaction" : "transactions", one->name);
    }
}

static void print_workers(const json_t *workers)
{
    for (size_t i = 0; i < json_array_size(workers); i++) {
        const json_t *one = json_array_get(workers, i);
        const char *paused = json_get_string(one, "paused");
        printf("worker    %s of %s: %llu of %llu slots in use%s%s\n", answer_text(one, "worker"),
               answer_text(one, "queue"), answer_number(one, "running"),
               answer_number(one, "slots"), paused ? "; paused: " : "", paused ? paused : "");
    }
}

static void print_ldap(const json_t *ldap)
{
    if (answer_text(ldap, "trouble")[0])
        printf("ldap      NOT CURRENT: %s\n", answer_text(ldap, "trouble"));
    else if (json_get_true(ldap, "current"))
        printf("ldap      %s is current, with %llu of the volumes\n", answer_text(ldap, "map"),
               answer_number(ldap, "entries"));
    else if (ldap)
        printf("ldap      %s is %s\n", answer_text(ldap, "map"),
               json_get_true(ldap, "leader")
                   ? "being updated"
                   : "maintained by the running node with the lowest number");
}

/* A node that has only its home says nothing. */
static void print_disks(const struct status_report *status)
{
    char available[32], total[32];
    if (status->disks.count < 2)
        return;
    EACH_ROW (disk, status->disks) {
        printf("disk      %s: %s", disk->path, disk->state.text);
        if (disk->total.n)
            printf(", %s of %s free", print_bytes(disk->available.n, available, sizeof available),
                   print_bytes(disk->total.n, total, sizeof total));
        putchar('\n');
    }
}

static void print_registry(const struct registry_report *registry)
{
    const size_t count = registry->members.count, away = registry->away.count;
    const struct registry_facts quorum = quorum_facts(&registry->quorum);
    const struct tolerance tolerance = tolerance_of_registry(&quorum);
    printf("registry  %s", registry->kind.text);
    EACH_ROW (member, registry->members)
        printf("%s%u",
               member > registry->members.at ? ", "
               : count > 1                   ? " on nodes "
                                             : " on node ",
               *member);
    if (is_no(registry->reachable))
        printf("; UNREACHABLE: %s%s", registry->trouble,
               count > 1 ? "\n"
                           "          (if most of these nodes are permanently lost, see "
                           "--rescue-registry in: pactfs up --help)"
                         : "");
    else if (tolerance.failures < tolerance.designed)
        printf(": %u of %u up; %s%s", tolerance_working_members(&quorum),
               quorum.count > quorum.wanted ? quorum.count : quorum.wanted,
               tolerance.failures ? "" : "one more failure loses the quorum: ", tolerance.text);
    else if (away > 0 && !quorum.count) /* as a node of release 0.4 says it */
        printf(": %zu of %zu up%s", count - away, count,
               count - away == count / 2 + 1 ? "; one more failure loses the quorum" : "");
    else if (count == 1)
        printf(": a single point of failure for the cell's configuration; three nodes tolerate one "
               "failure");
    else if (count == 2)
        printf(": both are needed until a third node joins");
    putchar('\n');
}

static void print_refused(const struct refused_report *refused)
{
    if (refused->certificate.n + refused->message.n + refused->rights.n)
        printf(
            "refused   %llu without an accepted certificate, %llu malformed, %llu not permitted\n",
            refused->certificate.n, refused->message.n, refused->rights.n);
}

static void print_quarantine(const struct quarantine_report *quarantine)
{
    char bytes[32];
    if (quarantine->entries.n)
        say_hint("kept      %llu %s in quarantine, %s; see: pactfs quarantine list\n",
                 quarantine->entries.n, quarantine->entries.n == 1 ? "entry" : "entries",
                 print_bytes(quarantine->bytes.n, bytes, sizeof bytes));
    EACH_ROW (node, quarantine->elsewhere)
        printf("kept      node %s has data in quarantine\n", *node);
}

/* `here`: of the node of this machine; otherwise another one has answered for the cell. */
static void print_status(const struct status_report *status, const json_t *ldap, bool here)
{
    char memory[32], day[32];
    const struct cell_report *cell = &status->cell;
    const struct address_report *node = &status->node;
    uint64_t up = status->up_seconds.n;
    uint64_t until = status->certificate.not_after.n;
    printf("cell      %s (%s)\n", cell->name, cell->uuid);
    printf("node      %s%u '%s', listening on %s%s\n",
           here ? "" : "client only; the cell as seen by node ", node->number, node->name,
           node->address, status->isolated.yes ? ", PARTITIONED on request" : "");
    if (status->restricted) {
        say_hint("identity  this machine is a restricted client; see: pactfs grant list\n");
        return;
    }
    if (status->guest) {
        printf(
            "identity  this machine is a guest: it may read the volumes that are open to guests\n");
        return;
    }
    if (!here) {
        print_registry(&status->registry);
        return;
    }
    printf("running   process %llu, for %llu h %llu min, %s resident\n", status->pid.n,
           (unsigned long long)(up / 3600), (unsigned long long)(up % 3600 / 60),
           print_bytes(status->resident_bytes.n, memory, sizeof memory));
    print_registry(&status->registry);
    if (status->read_only.yes)
        printf("home      its disk REFUSES WRITES; the node gets no new replicas\n");
    print_disks(status);
    print_quarantine(&status->quarantine);
    print_ldap(ldap);
    if (until)
        printf("identity  certificate valid until %s; renews automatically\n",
               certificate_day((int64_t)until, day));
    print_refused(&status->refused);
}

/* Of this machine, whatever the cell says. */
struct own {
    json_t *mounts, *taken, *caches, *workers, *unsent;
};

static void print_own(const struct own *own)
{
    print_mounts(own->mounts);
    print_taken(own->taken);
    caches_print(own->caches);
    print_workers(own->workers);
    unsent_print(own->unsent, 10);
}

/* The table has the volumes' verdicts. A guest learns nothing of the cell. */
static void print_diagnosis(const struct diagnosis *diagnosis, bool knows_cell)
{
    const struct volume_report *weakest = diagnosis->weakest;
    char words[32];
    if (weakest)
        printf("survives  %s (%s: %s)\n", failures_words(weakest->tolerance.failures.n, words),
               weakest->name, weakest->tolerance.text);
    EACH_ROW (one, diagnosis->findings) {
        const struct finding *finding = *one;
        if (!finding->volume && (knows_cell || finding->kind->traits & TRAIT_OF_TIME))
            printf("%-9s %s: %s\n", severity_name(finding->severity), finding->subject,
                   finding->text);
    }
}

static json_t *time_warnings(const struct diagnosis *diagnosis)
{
    json_t *warnings = json_array();
    EACH_ROW (finding, diagnosis->findings)
        if ((*finding)->kind->traits & TRAIT_OF_TIME)
            json_array_append_new(warnings, json_name((*finding)->text));
    return warnings;
}

static int print_whole(const struct arguments *arguments, const struct cell_home *home,
                       json_t *answer, const struct own *own)
{
    json_t *volumes = json_object_get(answer, "volumes");
    bool here = home->file.node != 0;
    volume_add_health(home, volumes);
    LOCAL_ARENA(arena);
    const struct status_report *status = REPORT_OF(status_report, answer, &arena);
    struct cell_facts facts = status_facts(home, status, &arena);
    const struct diagnosis diagnosis = diagnose(&facts, &arena);
    if (option_given(arguments, "--json")) {
        json_object_set_new(answer, "time_warnings", time_warnings(&diagnosis));
        json_object_set(answer, "mounts", own->mounts);
        json_object_set(answer, "taken", own->taken);
        json_object_set(answer, "caches", own->caches);
        json_object_set(answer, "unsent", own->unsent);
        json_object_set(answer, "workers", own->workers);
        if (!here) /* the process of another machine */
            json_object_del(answer, "pid");
        print_json(json_incref(answer));
        return EXIT_DONE;
    }
    print_status(status, json_object_get(answer, "ldap"), here);
    print_diagnosis(&diagnosis, status->registry.known);
    print_own(own);
    if (here)
        print_alone(status);
    if (json_array_size(volumes)) {
        putchar('\n');
        volume_name_primaries(home, volumes);
        volume_print_list(volumes);
    }
    return EXIT_DONE;
}

static int at_rest(const struct arguments *arguments, const struct cell_home *home,
                   const json_t *answer, const struct own *own)
{
    const char *why = answer_text(answer, "error");
    if (option_given(arguments, "--json")) {
        print_json(json_pack("{s:b, s:b, s:o, s:s, s:s, s:O, s:O, s:O, s:O}", "ok", 1, "running", 0,
                             "home", json_name(home->path), "cell", home->file.name, "error", why,
                             "mounts", own->mounts, "taken", own->taken, "caches", own->caches,
                             "unsent", own->unsent));
        return EXIT_STOPPED;
    }
    printf("cell      %s\nhome      %s, of %s\n", home->file.name, home->path,
           home->file.node ? "a node" : "a client");
    print_own(own);
    complain("%s", why);
    return EXIT_STOPPED;
}

static bool has_volume(const json_t *volumes, const char *uuid)
{
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (strcmp(answer_text(json_array_get(volumes, i), "uuid"), uuid) == 0)
            return true;
    return false;
}

/* A node's status has only the volumes of which it has a replica. Which node answers a client is
 * an accident, so a client lists all. */
static json_t *status_for_client(const struct cell_home *home)
{
    json_t *status = cell_ask(home, with_health(cell_request("status", NULL, NULL)), CELL_ASK_MS),
           *one;
    json_t *volumes = json_object_get(status, "volumes");
    size_t i;
    if (!answer_ok(status) || !volumes || json_get_true(status, "guest") ||
        json_get_true(status, "restricted"))
        return status;
    json_t *all = cell_volumes_where(home, NULL, CELL_ASK_MS);
    if (!answer_ok(all)) {
        complain("the list of volumes may be incomplete: %s",
                 hint_sentence(answer_text(all, "error")));
        json_object_set_new(status, "volumes_incomplete", json_true());
    }
    json_array_foreach(json_object_get(all, "volumes"), i, one)
    {
        if (!answer_number(one, "deleted") && !has_volume(volumes, answer_text(one, "uuid")))
            json_array_append(volumes, one);
    }
    json_decref(all);
    return status;
}

int cell_status(const struct arguments *arguments, const struct cell_home *home)
{
    struct client client;
    json_t *answer;
    struct own own = {json_array(), taken_all(home->path), caches_list(home->path),
                      worker_notes_read(home->path), unsent_sets(home->path)};
    struct found_mounts found = {.home = home->path, .mounts = own.mounts};
    mounts_each(home->path, add_mount, &found);
    if (!home->file.node) {
        answer = status_for_client(home);
    } else if (client_open(&client, home->path)) {
        answer = client_ask_work(&client, with_health(cell_request("status", NULL, NULL)),
                                 &(struct cell_work){.timeout_ms = ANSWER_MS});
        client_close(&client);
    } else {
        answer = cell_not_running(home);
    }
    int code = answer_ok(answer) ? print_whole(arguments, home, answer, &own)
               : answer          ? at_rest(arguments, home, answer, &own)
                                 : complain_answer(answer); /* a silent node may still run */
    if (json_get_true(answer, "volumes_incomplete") || (code == EXIT_DONE && found.lacks_grant))
        code = EXIT_FAILED;
    json_decref(answer);
    json_decref(own.mounts);
    json_decref(own.taken);
    json_decref(own.caches);
    json_decref(own.workers);
    json_decref(own.unsent);
    return code;
}

/* --- explain --- */

/* First, because the other topics do not hold for these clients. */
static void explain_lagging(const struct cell_home *home, const json_t *volume, json_t *explained)
{
    struct contract contract;
    json_auto_t *lagging = volume_contract(volume, &contract)
                               ? lagging_clients(home, answer_text(volume, "uuid"), &contract, 0)
                               : NULL;
    if (json_array_size(lagging))
        json_array_insert_new(json_object_get(explained, "topics"), 0,
                              json_pack("{s:s, s:s, s:O}", "topic", "lagging", "heading",
                                        "Running mounts with other guarantees", "sentences",
                                        lagging));
}

json_t *cell_explain(const struct cell_home *home, const char *name)
{
    json_t *answer = volume_ask(home, name);
    if (!answer_ok(answer))
        return answer;
    bool deleted = answer_number(answer, "deleted") != 0;
    json_t *explained = volume_explained(answer);
    if (explained && !deleted)
        explain_lagging(home, answer, explained);
    json_decref(answer);
    if (deleted) {
        json_decref(explained);
        return json_refusal(ERR_NO_VOLUME,
                            "the volume is deleted; restore it with: pactfs volume restore NAME");
    }
    return explained ? explained
                     : json_refusal(ERR_NEWER_FORMAT,
                                    "the volume's contract was written by a newer version of "
                                    "PactFS; upgrade this machine to explain it.");
}

/* --- which is meant --- */
