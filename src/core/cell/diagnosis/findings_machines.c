/* SPDX-License-Identifier: MIT
 *
 * findings_machines.c: what is wrong with nodes, their disks, and the homes at hand.
 */
#include "core/cell/diagnosis/step.h"

#define NOTICE   SEVERITY_NOTICE
#define WARNING  SEVERITY_WARNING
#define CRITICAL SEVERITY_CRITICAL

#define SLOW_MS 250u   /* a call, in the mean */
#define SKEW_MS 120000 /* of the observer: more than its command may take */

#define OF_MACHINE(name, code, traits, ...) KIND(name, code, LAYER_MACHINE, traits, __VA_ARGS__)
#define STOPS                               TRAIT_STOPS_NODE

/* clang-format off */
OF_MACHINE(old_home, "old-home", STOPS, "@ runs from an outdated home", NULL);
OF_MACHINE(node_stopped, "node-stopped", STOPS, "@ is not running", "@ are not running");
OF_MACHINE(address_changed, "address-changed", STOPS, "@ has lost its address", NULL);
OF_MACHINE(port_taken, "port-taken", STOPS, "A port of @ is in use", NULL);
OF_MACHINE(disk_full, "disk-full", STOPS | TRAIT_LACKS_SPACE, "The disk of @ is full", NULL);
OF_MACHINE(disk_read_only, "disk-read-only", STOPS, "The disk of @ refuses writes", NULL);
OF_MACHINE(node_hangs, "node-hangs", STOPS, "@ hangs", "@ hang");
OF_MACHINE(node_silent, "node-silent", STOPS, "@ does not answer", "@ do not answer");
KIND(node_leaving, "node-leaving", LAYER_CONTROLLER, TRAIT_OF_NODE, "@ is leaving the cell",
     "@ are leaving the cell");
OF_MACHINE(node_slow, "node-slow", 0, "@ is slow", "@ are slow");
OF_MACHINE(node_busy, "node-slow", TRAIT_CUTS_LINK, "@ is slow", "@ are slow");
OF_MACHINE(partitioned, "partitioned", STOPS, "@ is partitioned, as requested", NULL);
OF_MACHINE(link_cut, "link-cut", TRAIT_CUTS_LINK, "@ cannot reach a running node",
           "@ cannot reach running nodes");
OF_MACHINE(space_low, "space-low", TRAIT_LACKS_SPACE, "A disk of @ is nearly full",
           "Disks of @ are nearly full");
OF_MACHINE(inodes_low, "inodes-low", TRAIT_LACKS_SPACE, "A disk of @ lacks inodes",
           "Disks of @ lack inodes");
OF_MACHINE(disk_ahead, "disk-ahead", 0, "A disk of @ is newer than its home", NULL);
OF_MACHINE(disk_unusable, "disk", 0, "A data disk of @ is not in use", NULL);
OF_MACHINE(disk_orphaned, "disk-orphaned", 0, "No node uses @", NULL);
OF_MACHINE(wrong_clock, "clock", TRAIT_OF_TIME, "The clock of @ is wrong",
           "The clocks of @ are wrong");
OF_MACHINE(time_jumped, "time-jumped", TRAIT_OF_TIME, "The time has jumped on @",
           "The time has jumped on @");
OF_MACHINE(certificate_overdue, "certificate-ends", TRAIT_OF_TIME,
           "The certificate of @ was not renewed", "The certificates of @ were not renewed");
OF_MACHINE(certificate_unreadable, "certificate-unreadable", 0,
           "The certificate of @ is unreadable", NULL);
OF_MACHINE(registry_refused, "registry-refused", 0, "@ refuses the registry",
           "@ refuse the registry");
OF_MACHINE(registry_unreachable, "registry-unreachable", TRAIT_CUTS_LINK,
           "@ cannot reach the registry", "@ cannot reach the registry");
OF_MACHINE(registry_conflict, "registry-conflict", 0, "The registry lacks changes of @", NULL);
OF_MACHINE(registry_written_back, "registry-written-back", 0, "@ has repaired the registry", NULL);
KIND(registry_unsaved, "registry-unsaved", LAYER_CONTROLLER, TRAIT_OF_NODE,
     "@ cannot save its copy of the registry", NULL);
OF_MACHINE(old_version, "old-version", 0, "@ runs an older release", NULL);
OF_MACHINE(etcd_unfit, "etcd-unfit", 0, "The installed etcd cannot open @", NULL);
OF_MACHINE(etcd_learners, "etcd-learners", 0, "@ is not ready for etcd 3.6", NULL);
OF_MACHINE(quarantine_used, "quarantine", 0, "@ has data in quarantine",
           "@ have data in quarantine");
OF_MACHINE(changes_lost, "changes-lost", 0, "@ knows of lost changes", NULL);
OF_MACHINE(replica_held, "replica-in-quarantine", 0, "@ has a replica in quarantine", NULL);
OF_MACHINE(clone_refused, "clone", 0, "@ has refused a clone", "@ have refused a clone");
OF_MACHINE(volume_stopped, "volume-stopped", 0, "The volume in @ is not running", NULL);
OF_MACHINE(volume_damaged, "volume-damaged", 0, "The volume in @ is damaged", NULL);
OF_MACHINE(home_damaged, "home-damaged", 0, "@ is damaged", NULL);
OF_MACHINE(home_removed, "home-removed", 0, "@ was removed from the cell", NULL);
OF_MACHINE(home_copy, "home-copy", 0, "@ is a copy of a home", NULL);
OF_MACHINE(home_diverged, "home-diverged", 0, "@ may have changes that the cell lacks", NULL);
OF_MACHINE(address_unknown, "address-unknown", 0, "@ lacks a node's address", NULL);
OF_MACHINE(unsent_changes, "unsent-changes", 0, "@ has unsent changes", NULL);
OF_MACHINE(export_unsafe, "export-unsafe", 0, "@ is exported unsafely", NULL);
OF_MACHINE(mount_indexed, "mount-indexed", 0, "updatedb walks @", NULL);
/* clang-format on */

/* --- of nodes and of homes --- */

/* `disk` has the path and the sizes. */
static struct finding *check_space(struct exam *exam, const char *subject, struct disk_report disk,
                                   const struct held_space *use)
{
    char available[32], total[32], held[256] = "";
    if (disk.lacks_inodes)
        FIND(exam, &inodes_low, WARNING, subject, "%s has almost no free inodes, as df -i shows",
             disk.path);
    if (!space_is_low(disk.total, disk.available))
        return NULL;
    return FIND(exam, &space_low, WARNING, subject, "%s has only %s of %s free%s", disk.path,
                bytes_roughly(disk.available.n, available, sizeof available),
                bytes_roughly(disk.total.n, total, sizeof total),
                use ? space_words(use, held) : "");
}

static struct disk_report disk_of(const struct home_facts *home)
{
    return (struct disk_report){.path = home->path,
                                .total = home->total,
                                .available = home->available,
                                .lacks_inodes = home->lacks_inodes};
}

/* `what` is the certificate. */
static void check_expiry(struct exam *exam, const char *subject, const char *what,
                         struct count not_after)
{
    char day[48];
    if (certificate_ends(exam->facts, not_after))
        FIND(exam, &certificate_overdue, WARNING, subject,
             "%s %s on %.10s, and is not renewed yet. Renewal needs the registry, correct clocks "
             "and a writable home",
             what, not_after.n < exam->facts->now_s.n ? "expired" : "expires",
             print_moment(not_after.n * 1000000, day));
}

static void check_held(struct exam *exam, const char *subject, const struct entry_report *entry)
{
    if (entry->kind.is == ENTRY_IS_WITNESS)
        FIND(exam, &changes_lost, WARNING, subject, "%s has lost committed changes: %s",
             entry->volume, entry->reason);
    else
        FIND(exam, &replica_held, WARNING, subject, "a replica of %s is in quarantine: %s",
             entry->volume, entry->reason);
}

static void find_skew(struct exam *exam, const char *subject, const char *whose, long long skew_ms)
{
    FIND(exam, &wrong_clock, WARNING, subject, "%s clock is %lld s %s the cell's time; set it",
         whose, skew_ms / (skew_ms < 0 ? -1000 : 1000), skew_ms > 0 ? "ahead of" : "behind");
}

/* --- nodes --- */

static void find_silent(struct exam *exam, const struct node_facts *node)
{
    struct finding *finding = FIND(exam, &node_silent, WARNING, node->name, "no answer from %s%s%s",
                                   node->address, node->error ? ". " : "", or_empty(node->error));
    finding->since_ms = count_if(node->gone_ms.n > 0, node->gone_ms.n);
    note_absence(exam, finding, node);
    if (exam->facts->any_home && !node->leaving.yes)
        hint_on(exam, finding, node, "when the machine is on", ARGV("up", exam->facts->any_home));
}

static void find_stopped_here(struct exam *exam, const struct node_facts *node)
{
    struct finding *finding =
        FIND(exam, &node_silent, WARNING, node->name, "the node on this machine is not running");
    finding->since_ms = count_if(node->gone_ms.n > 0, node->gone_ms.n);
    note_absence(exam, finding, node);
    *ADD_ROW(exam->arena, finding->hints) =
        step_run(exam, step_new(exam, "hint", "to start it"), "", ARGV("up", node->stopped_home));
}

static void check_condition(struct exam *exam, const struct node_facts *node)
{
    const struct home_facts *home = best_home(exam->facts, node);
    const char *name = node->name;
    switch (node_condition(exam->facts, node)) {
    case NODE_RUNNING:
    case NODE_UNASKED:
        break;
    case NODE_OLD_HOME:
        FIND(exam, &old_home, CRITICAL, name, "the node runs from an outdated copy of %s",
             home->path);
        break;
    case NODE_STOPPED:
        FIND(exam, &node_stopped, WARNING, name, "the node is not running");
        break;
    case NODE_MOVED:
        FIND(exam, &address_changed, WARNING, name, "this machine does not have the address %s",
             node->address);
        break;
    case NODE_PORT_TAKEN:
        FIND(exam, &port_taken, WARNING, name,
             "the node is not running, and its port %llu is in use", home->busy_port.n);
        break;
    case NODE_DISK_FULL:
        FIND(exam, &disk_full, WARNING, name, "the node is not running, and its disk is full");
        break;
    case NODE_READ_ONLY:
        FIND(exam, &disk_read_only, WARNING, name, "the disk of its home refuses writes");
        break;
    case NODE_HUNG:
        FIND(exam, &node_hangs, SEVERITY_UNKNOWN, name, "the node's process does not answer");
        break;
    case NODE_UNREACHABLE:
    case NODE_ABSENT:
        if (node->stopped_home)
            find_stopped_here(exam, node);
        else if (is_busy_copying(exam->facts, node))
            FIND(exam, &node_busy, WARNING, name, "it is copying a volume, and answers too slowly");
        else if (!shut_out(exam->facts))
            find_silent(exam, node);
        break;
    }
}

static void check_time(struct exam *exam, const struct node_facts *node)
{
    const struct clock_report *clock = &node->status.clock;
    const long long ahead_ms = node->clock_ms.n;
    char words[32];
    if (clock->state.is == TIME_OUTVOTED)
        find_skew(exam, node->name, "its", clock->skew_ms.n);
    else if (clock_is_wrong(node))
        FIND(exam, &wrong_clock, WARNING, node->name, "its clock is %s %s this machine's",
             time_roughly(ahead_ms < 0 ? -(uint64_t)ahead_ms : (uint64_t)ahead_ms, words),
             ahead_ms > 0 ? "ahead of" : "behind");
    if (clock->state.is == TIME_DISPUTED)
        FIND(exam, &wrong_clock, WARNING, node->name,
             "the nodes' clocks differ, and none has a majority; set them");
    if (clock->expiry_lag_s.n)
        FIND(exam, &time_jumped, NOTICE, node->name,
             "the time has jumped by %llu h, or the node was off. Check the clock: within a day, "
             "old versions and deleted volumes will expire by it",
             (clock->expiry_lag_s.n + 1800) / 3600);
    check_expiry(exam, node->name, "its certificate", node->status.certificate.not_after);
}

static void check_registry_copy(struct exam *exam, const struct node_facts *node)
{
    const struct writeback_report *note = &node->status.written_back;
    if (node->status.registry_refused)
        FIND(exam, &registry_refused, WARNING, node->name, "%s", node->status.registry_refused);
    else if (lacks_registry(exam->facts, node))
        FIND(exam, &registry_unreachable, WARNING, node->name,
             "the node runs, but cannot reach the registry");
    if (note->conflicts.n)
        FIND(exam, &registry_conflict, WARNING, node->name,
             "the registry went back, and %llu of this node's changes were not put back, because "
             "both sides had changed them: %s",
             note->conflicts.n, note->conflict_keys);
    else if (note->changes.n)
        FIND(exam, &registry_written_back, NOTICE, node->name,
             "the registry went back, and this node has put back %llu changes", note->changes.n);
    if (node->status.saved_registry.trouble[0])
        FIND(exam, &registry_unsaved, WARNING, node->name,
             "the node's copy of the registry is out of date: %s",
             node->status.saved_registry.trouble);
}

/* For the first volumes with a replica on that node. All are also cleaned when they are idle. */
static void hint_cleaning(struct exam *exam, struct finding *finding, uint32_t node)
{
    EACH_ROW (volume, exam->facts->volumes)
        if (report_has_replica(volume, node) && volume->writes.yes && finding->hints.count < 4)
            hint_here(exam, finding, "after deleting files in this volume",
                      ARGV("clean", volume->name));
}

static void check_disks(struct exam *exam, const struct node_facts *node)
{
    EACH_ROW (disk, node->status.disks) {
        struct finding *low =
            disk->state.is == DISK_IS_OK
                ? check_space(exam, node->name, *disk, disk->home ? &node->status.disk_use : NULL)
                : NULL;
        if (low && disk->home)
            hint_cleaning(exam, low, node->number);
        if (disk->state.is == DISK_IS_AHEAD)
            FIND(exam, &disk_ahead, WARNING, node->name, "a newer home has used the disk %s",
                 disk->path);
        else if (disk->state.is != DISK_IS_OK && !disk->home)
            FIND(exam, &disk_unusable, WARNING, node->name, "the disk %s is %s", disk->path,
                 disk->state.text);
    }
}

static void check_load(struct exam *exam, const struct node_facts *node)
{
    const struct load_report *load = &node->status.load;
    if (load->took_us.n / 1000 >= SLOW_MS)
        hint_here(exam,
                  FIND(exam, &node_slow, NOTICE, node->name, "its latency is %llu ms%s%s",
                       load->took_us.n / 1000, load->waits_for ? ", most of it waiting for " : "",
                       or_empty(load->waits_for)),
                  "to see the busiest clients and files", ARGV("top"));
}

static void check_status(struct exam *exam, const struct node_facts *node)
{
    const struct status_report *status = &node->status;
    const struct node_facts *other = out_of_reach(exam->facts, node);
    char words[32];
    check_time(exam, node);
    if (status->isolated.yes)
        FIND(exam, &partitioned, WARNING, node->name, "the node is partitioned on request");
    check_registry_copy(exam, node);
    if (other)
        FIND(exam, &link_cut, WARNING, node->name, "the node cannot reach %s, which is running",
             other->name);
    if (node == oldest_release(exam->facts))
        FIND(exam, &old_version, WARNING, node->name, "it runs an older release than other nodes");
    if (status->quarantine.entries.n)
        FIND(exam, &quarantine_used, NOTICE, node->name, "%s are in quarantine",
             bytes_roughly(status->quarantine.bytes.n, words, sizeof words));
    EACH_ROW (entry, status->quarantine.held)
        if (!running_home(exam->facts, node)) /* else check_home finds it */
            check_held(exam, node->name, entry);
    EACH_ROW (clone, status->clones)
        FIND(exam, &clone_refused, NOTICE, node->name,
             "a clone of node '%s' at %s was refused %llu min ago", clone->name, clone->address,
             clone->seconds_ago.n / 60);
    check_disks(exam, node);
    check_load(exam, node);
}

static void check_node(struct exam *exam, const struct node_facts *node)
{
    const struct home_facts *home = best_home(exam->facts, node);
    const size_t first = exam->findings.count;
    check_condition(exam, node);
    if (node->leaving.yes)
        FIND(exam, &node_leaving, WARNING, node->name, "the node is leaving the cell");
    if (node->status.known)
        check_status(exam, node);
    else if (home)
        check_space(exam, node->name, disk_of(home), NULL);
    for (size_t i = first; i < exam->findings.count; i++)
        exam->findings.at[i]->node = node->number;
}

/* --- homes --- */

static void check_local_volume(struct exam *exam, const struct home_facts *home)
{
    const struct store_report *store = &home->status.store;
    if (!store->known)
        FIND(exam, &volume_stopped, CRITICAL, home->path, "the local volume %s",
             home->running ? "does not answer" : "is not running");
    if (store->failed.yes || home->read_only)
        FIND(exam, &disk_read_only, CRITICAL, home->path, "its disk refuses writes");
    if (store->full.yes)
        FIND(exam, &disk_full, CRITICAL, home->path, "the volume is full");
    if (store_is_damaged(store))
        FIND(exam, &volume_damaged, CRITICAL, home->path, "the volume is damaged");
    check_space(exam, home->path, disk_of(home), &store->disk_use);
}

static void check_unused(struct exam *exam, const struct home_facts *home)
{
    if (home->role.is == HOME_OF_NOBODY)
        FIND(exam, &home_damaged, NOTICE, home->path,
             "only pactfs salvage can read its replicas: %s", or_empty(home->error));
    else if (home->removed)
        FIND(exam, &home_removed, shut_out(exam->facts) ? WARNING : NOTICE, home->path,
             "%s was removed from the cell", home->name);
    else
        FIND(exam, &home_copy, NOTICE, home->path,
             "this is a copy of the home of %s; do not start it", home->name);
    EACH_ROW (replica, home->replicas)
        if (has_diverged(exam->facts, home, replica))
            FIND(exam, &home_diverged, WARNING, home->path,
                 "it may have changes of %s that the cell lacks", replica->name);
}

static void check_home(struct exam *exam, const struct home_facts *home)
{
    const struct node_facts *unknown = unknown_address(exam->facts, home);
    if (home->error)
        FIND(exam, &certificate_unreadable, WARNING, home->path, "%s", home->error);
    if (home->not_before.n > exam->facts->now_s.n)
        FIND(exam, &wrong_clock, WARNING, home->path,
             "its certificate is not valid yet by this machine's clock");
    if (!home->status.known)
        check_expiry(exam, home->path, "its certificate", home->not_after);
    if (unknown)
        FIND(exam, &address_unknown, WARNING, home->path, "it does not know the address of %s",
             unknown->name);
    if (home->etcd_advice)
        FIND(exam, &etcd_unfit, WARNING, home->path, "its registry member cannot start, because %s",
             home->etcd_advice);
    else if (home->false_learners)
        FIND(exam, &etcd_learners, NOTICE, home->path,
             "etcd 3.5.1 to 3.5.19 stores voters as learners. Before you upgrade to etcd 3.6, run "
             "each member on 3.5.26 or a later 3.5, which repairs that");
    if (home->unsent)
        FIND(exam, &unsent_changes, WARNING, home->path,
             "mounts have made changes that their volume lacks");
    if (home->unsent && !home->node) /* else check_node does */
        check_space(exam, home->path, disk_of(home), NULL);
    EACH_ROW (entry, home->quarantine)
        if (awaits_review(entry))
            check_held(exam, home->path, entry);
}

/* Machines without a node renew only while they are used. */
static void check_certificate(struct exam *exam, const struct expiry_facts *one)
{
    char day[48];
    if (one->file)
        check_expiry(exam, one->holder, report_text(exam->arena, "the certificate %s", one->file),
                     one->not_after);
    else if (one->not_after.n > exam->facts->now_s.n &&
             certificate_ends(exam->facts, one->not_after))
        FIND(exam, &certificate_overdue, NOTICE, one->holder,
             "the certificate of '%s' expires on %.10s; any command that reaches the cell from "
             "there renews it",
             one->holder, print_moment(one->not_after.n * 1000000, day));
}

void check_machines(struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    if (facts->clock_ms.n > SKEW_MS || facts->clock_ms.n < -SKEW_MS)
        find_skew(exam, "this machine", "this machine's", facts->clock_ms.n);
    EACH_ROW (node, facts->nodes)
        check_node(exam, node);
    EACH_ROW (home, facts->homes)
        if (home->role.is == HOME_OF_LOCAL_VOLUME)
            check_local_volume(exam, home);
        else if (is_unused(facts, home) || home->removed)
            check_unused(exam, home);
        else
            check_home(exam, home);
    EACH_ROW (one, facts->certificates)
        check_certificate(exam, one);
    EACH_ROW (disk, facts->disks)
        if (is_orphan(facts, disk))
            FIND(exam, &disk_orphaned, WARNING, disk->path,
                 "no node uses this data disk of node %u", disk->node);
    EACH_ROW (export, facts->unsafe_exports)
        FIND(exam, &export_unsafe, WARNING, export->path,
             "%s exports it without `%s`, so its clients can miss other machines' changes or locks",
             export->server, export->setting);
    EACH_ROW (mount, facts->indexed_mounts)
        FIND(exam, &mount_indexed, NOTICE, mount->path,
             "updatedb walks this volume every night. Add %s to PRUNEFS in /etc/updatedb.conf",
             mount->type);
}
