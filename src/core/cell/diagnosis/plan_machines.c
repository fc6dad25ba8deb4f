/* SPDX-License-Identifier: MIT
 *
 * plan_machines.c: the rules about nodes, their disks and the registry; see step.h.
 */
#include "core/cell/diagnosis/step.h"

#define REGISTRY_LOSS "changes of the cell's configuration that no surviving node has seen"
#define STARTING_S    5u /* a node needs so long to find the registry and the others */

static const struct node_facts *first_in(const struct cell_facts *facts,
                                         enum node_condition condition)
{
    EACH_ROW (node, facts->nodes)
        if (node_condition(facts, node) == condition)
            return node;
    return NULL;
}

static struct step *reconnect_step(const struct exam *exam, const struct node_facts *node)
{
    return step_run(exam, step_new(exam, "reconnect", "End the partition of %s.", node->name),
                    node->name,
                    ARGV("demo", "heal", node->demo_dir ? "--dir" : NULL, node->demo_dir));
}

/* Without the options of its last mount, the volume would go to ./mnt unrestricted. */
static struct step *start_volume(const struct exam *exam, const struct home_facts *home)
{
    static const char *const options[] = {"--nosuid", "--nodev", "--noexec", "--ino32"};
    const char *last = home->last_mount;
    struct step *step = step_run(exam, step_new(exam, "start-node", "Start the volume."), "",
                                 ARGV("up", home->path, last ? "--mount" : NULL, last));
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (strstr(or_empty(home->last_flags), options[i] + 2))
            step_add_words(exam, step, ARGV(options[i]));
    return step;
}

/* Only a scrub finds that the damage is gone. */
static struct step *restore_local_files(const struct exam *exam, const char *path)
{
    struct step *step = step_new(exam, "restore-files",
                                 "List the unreadable files, and restore them from a backup or "
                                 "delete them. Then drop the damaged data, and scrub again.");
    step_run(exam, step, "", ARGV("scrub", path, "--files", "--snapshots"));
    step_run(exam, step, "", ARGV("clean", path));
    return step_run(exam, step, "", ARGV("scrub", path));
}

static struct step *local_step(const struct exam *exam, const struct home_facts *home)
{
    const struct store_report *store = &home->status.store;
    const char *path = home->path;
    if (home->read_only || store->failed.yes)
        return step_or(
            step_new(exam, "repair-disk", "Repair the disk of %s, and restart the volume.", path),
            step_run(exam, step_new(exam, "salvage", "Stop the volume, and copy its files out."),
                     "", ARGV("salvage", path, "DIR")));
    if (!home->running)
        return start_volume(exam, home);
    if (store_is_damaged(store))
        return restore_local_files(exam, path);
    struct step *step = step_free_local(exam, home);
    return step || store->known ? step : step_wait(exam, "Wait, and read %s/log.", path);
}

struct step *plan_local_volume(const struct exam *exam)
{
    struct step *step = NULL;
    EACH_ROW (home, exam->facts->homes)
        if (!step && home->role.is == HOME_OF_LOCAL_VOLUME)
            step = local_step(exam, home);
    return step;
}

struct step *plan_clocks(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes)
        if (clock_is_wrong(node))
            return step_new(exam, "set-clock",
                            "Set the clock of %s or of this machine, whichever is wrong.",
                            node->name);
    EACH_ROW (node, exam->facts->nodes)
        if (node->status.clock.state.is == TIME_DISPUTED)
            return step_new(exam, "set-clock", "Set the clocks of all nodes.");
    return NULL;
}

/* --- nodes that are at hand --- */

struct step *plan_stop_old_homes(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    if (!first_in(facts, NODE_OLD_HOME))
        return NULL;
    struct step *step =
        step_new(exam, "stop-old-home", "Stop the outdated homes. Their data stays in them.");
    EACH_ROW (home, facts->homes)
        if (home->running && is_unused(facts, home))
            step_run(exam, step, home->name, ARGV("down", home->path, "--force"));
    return step;
}

static struct step *new_addresses(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    struct step *step =
        step_new(exam, "new-address", "Start each node at its machine's new address.");
    EACH_ROW (node, facts->nodes) {
        const struct home_facts *home = best_home(facts, node);
        if (node_condition(facts, node) != NODE_MOVED)
            continue;
        if (home->running)
            step_run(exam, step, node->name, ARGV("down", home->path, "--force"));
        step_run(exam, step, node->name, ARGV("up", home->path, "--listen", "ADDRESS"));
    }
    return step;
}

static bool can_start(const struct cell_facts *facts, const struct node_facts *node)
{
    return node_condition(facts, node) == NODE_STOPPED && !best_home(facts, node)->error;
}

/* The newest registry starts first, so that outdated members cannot form one of their own. */
struct step *plan_start_nodes(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    const struct home_facts *first = NULL;
    EACH_ROW (node, facts->nodes) {
        const struct home_facts *home = best_home(facts, node);
        if (node->stopped_home)
            return step_run(exam, step_new(exam, "start-node", "Start %s.", node->name), "",
                            ARGV("up", node->stopped_home));
        if (can_start(facts, node) && (!first || compare_homes(home, first) > 0))
            first = home;
    }
    if (!first)
        return first_in(facts, NODE_MOVED) ? new_addresses(exam) : NULL;
    struct step *step = step_new(exam, "start-node", "Start the stopped nodes.");
    step_run(exam, step, first->name, ARGV("up", first->path));
    EACH_ROW (node, facts->nodes)
        if (can_start(facts, node) && best_home(facts, node) != first)
            step_run(exam, step, node->name, ARGV("up", best_home(facts, node)->path));
    if (!first->embedded || current_node(facts))
        return step; /* a node starts even if its etcd does not */
    struct step *rescue =
        step_new(exam, "rescue-registry", "If its registry is too damaged to start, rebuild it.");
    step_run(exam, rescue, first->name, ARGV("up", first->path, "--rescue-registry", "--yes"));
    return step_or(step, step_loses(exam, rescue, REGISTRY_LOSS));
}

struct step *plan_addresses(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    struct step *step = NULL;
    EACH_ROW (home, facts->homes) {
        const struct node_facts *node = unknown_address(facts, home);
        if (!node || (!home->node && !current_node(facts)))
            continue;
        step = step ? step
                    : step_new(exam, "tell-address", "Tell these machines where a node is now.");
        step_run(exam, step, home->node ? home->name : "",
                 ARGV("node", "list", node->address, "--home", home->path));
    }
    return step;
}

/* No verdict is safe while the cell is still finding out which nodes run. */
struct step *plan_await_nodes(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes) {
        enum node_condition condition = node_condition(exam->facts, node);
        if (condition == NODE_HUNG)
            return step_wait(exam,
                             "Wait for %s. If it stays silent, check its disk, and restart "
                             "its process.",
                             node->name);
        if (is_busy_copying(exam->facts, node))
            return step_wait(exam,
                             "Wait while %s copies. If it makes no progress, check its disk and "
                             "its network.",
                             node->name);
        if (condition == NODE_UNREACHABLE)
            return step_wait(exam,
                             "Wait: the cell still counts %s as running. If that lasts, open "
                             "the firewall for %s.",
                             node->name, node->address);
        if (node->status.isolated.yes)
            return reconnect_step(exam, node);
        if (node->status.up_seconds.known && node->status.up_seconds.n < STARTING_S)
            return step_wait(exam, "Wait a few seconds: %s has just started.", node->name);
    }
    return NULL;
}

/* --- disks --- */

/* Its own node if possible; else the one with the fewest disks, to keep copies apart. */
static const struct node_facts *adopter_of(const struct cell_facts *facts,
                                           const struct data_disk_facts *disk)
{
    const struct node_facts *best = NULL;
    EACH_ROW (node, facts->nodes) {
        if (node_condition(facts, node) != NODE_RUNNING || !running_home(facts, node) ||
            !node->current.yes || node->leaving.yes)
            continue;
        if (node->number == disk->node)
            return node;
        if (!best || node->status.disks.count < best->status.disks.count)
            best = node;
    }
    return best;
}

struct step *plan_adopt_disks(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    EACH_ROW (disk, facts->disks) {
        const struct node_facts *node = adopter_of(facts, disk);
        if (!is_orphan(facts, disk) || !current_node(facts))
            continue;
        if (!node)
            return step_new(exam, "attach-disk",
                            "Attach the disk %s to a running node, and name it to "
                            "doctor there.",
                            disk->path);
        return step_run_on(
            exam,
            step_new(exam, "adopt-disk", "Let %s serve the chunks on %s.", node->name, disk->path),
            node, ARGV("disk", "add", disk->path));
    }
    return NULL;
}

static bool has_failed(const struct disk_report *disk)
{
    return !disk->home && disk->state.is != DISK_IS_OK && disk->state.is != DISK_IS_DRAINING &&
           disk->state.is != DISK_IS_AHEAD;
}

static struct step *bring_back_disk(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes)
        EACH_ROW (disk, node->status.disks) {
            if (disk->state.is == DISK_IS_AHEAD)
                return step_new(exam, "start-machine", "Stop %s, and start it from its newer home.",
                                node->name);
            if (has_failed(disk))
                return step_new(exam, "repair-disk", "Mount or repair the disk %s of %s.",
                                disk->path, node->name);
        }
    return NULL;
}

struct step *plan_bring_back(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    struct text absent = {0};
    const struct node_facts *node;
    EACH_ROW (one, facts->nodes)
        if (one->certificate_refused && node_condition(facts, one) == NODE_ABSENT)
            return step_new(
                exam, "set-clock",
                "%s runs, but a certificate is refused. Compare its clock with this machine's.",
                one->name);
    EACH_ROW (home, facts->homes)
        if (home->node && home->error && !is_unused(facts, home) && !home->removed)
            return step_new(exam, "restore-certificate",
                            "Restore %s/tls/node.crt from a backup of this home. Without it, %s "
                            "cannot start.",
                            home->path, home->name);
    if ((node = first_in(facts, NODE_PORT_TAKEN)))
        return step_new(exam, "free-port", "Stop the program that uses port %llu of %s.",
                        best_home(facts, node)->busy_port.n, node->name);
    if ((node = first_in(facts, NODE_DISK_FULL)))
        return step_new(
            exam, "free-space",
            "Free space on the disk of %s: delete files outside %s, or enlarge the disk.",
            node->name, best_home(facts, node)->path);
    if ((node = first_in(facts, NODE_READ_ONLY)))
        return step_new(exam, "repair-disk",
                        "Make the home of %s writable, or copy it to another disk.", node->name);
    EACH_ROW (one, facts->nodes)
        if (node_condition(facts, one) == NODE_ABSENT && !one->leaving.yes)
            text_add(&absent, "%s%s", absent.len ? ", " : "", one->name);
    struct step *step = absent.len ? step_new(exam, "start-machine",
                                              "Switch on %s, which may have newer data, and run "
                                              "pactfs doctor there.",
                                              text_string(&absent))
                                   : bring_back_disk(exam);
    text_free(&absent);
    return step;
}

struct step *plan_give_up_disks(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes)
        EACH_ROW (disk, node->status.disks) {
            const char *path = disk->path;
            if (disk->state.is == DISK_IS_AHEAD)
                return step_loses(
                    exam,
                    step_run_on(
                        exam,
                        step_new(exam, "adopt-disk", "Continue with this home of %s.", node->name),
                        node, ARGV("disk", "add", path)),
                    "the changes that only the newer home has");
            if (has_failed(disk))
                return step_run_on(
                    exam, step_new(exam, "remove-disk", "Replace the chunk replicas on %s.", path),
                    node, ARGV("disk", "delete", path));
        }
    return NULL;
}

/* --- the authority's key --- */

static struct step *restore_key(const struct exam *exam, const struct node_facts *heir)
{
    const struct home_facts *holder = NULL;
    EACH_ROW (home, exam->facts->homes) /* remains do not say which cell they are of */
        if (home->authority_key && home->node && home != running_home(exam->facts, heir))
            holder = home;
    struct step *step =
        step_new(exam, "restore-key",
                 "Give %s the authority's key, as the user who runs that node. KEY is %s%s.",
                 heir->name, holder ? holder->path : "a backup, or another node's copy, of ",
                 holder ? "/tls/ca.key" : "tls/ca.key");
    return step_install_key(exam, step, heir);
}

struct step *plan_restore_key(const struct exam *exam)
{
    return key_heir(exam->facts) ? restore_key(exam, key_heir(exam->facts)) : NULL;
}

struct step *plan_without_key(const struct exam *exam)
{
    return key_heir(exam->facts) ? step_new(exam, "new-cell",
                                            "Without the key, back up each volume before the "
                                            "certificates expire, and restore it into a new cell.")
                                 : NULL;
}

/* --- the registry --- */

static bool runs_member(const struct cell_facts *facts, const struct node_facts *node)
{
    const struct home_facts *home = running_home(facts, node);
    return node->status.known && (home ? home->member : node->registry.yes);
}

/* After a rescue, the records of the lost members still call them members. */
static bool has_majority(const struct cell_facts *facts)
{
    unsigned members = 0, running = 0;
    EACH_ROW (node, facts->nodes) {
        bool runs = runs_member(facts, node) && node_condition(facts, node) == NODE_RUNNING;
        if (runs && running_home(facts, node) && running_home(facts, node)->sole_member)
            return true;
        members += runs || node->registry.yes;
        running += runs;
    }
    return 2 * running > members;
}

/* By the age of its copy of the registry. Among equals, a member has more than a copy. */
static bool is_better_source(const struct cell_facts *facts, const struct node_facts *a,
                             const struct node_facts *b)
{
    const int order = saved_compare(&a->status.saved_registry, &b->status.saved_registry);
    return order ? order > 0 : runs_member(facts, a) && !runs_member(facts, b);
}

static struct step *rescue_registry(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    const struct node_facts *best = NULL;
    EACH_ROW (node, facts->nodes)
        if (node_condition(facts, node) == NODE_RUNNING &&
            (!best || is_better_source(facts, node, best)))
            best = node;
    INVARIANT(best); /* plan_salvage */
    if (registry_status(facts)->kind.is == KIND_IS_ETCD &&
        best->status.certificate.former_address.yes)
        return step_or(restore_key(exam, best),
                       step_new(exam, "new-cell",
                                "Without the key, stop the nodes, and copy the files "
                                "into a new cell with pactfs salvage."));
    struct step *step = step_new(exam, "rescue-registry",
                                 "Rebuild the registry on %s, which has its newest "
                                 "copy. Keep the lost machines switched off.",
                                 best->name);
    EACH_ROW (node, facts->nodes)
        if (node != best && node->status.known && (runs_member(facts, node) || node->registry.yes))
            step_run(exam, step, node->name, ARGV("down", home_path(facts, node), "--force"));
    return step_loses(exam, step_restart(exam, step, best, "--rescue-registry"), REGISTRY_LOSS);
}

/* A node that was restored from the time when it was alone knows no other. */
static struct step *ask_another_node(const struct exam *exam)
{
    const struct node_facts *node = exam->facts->nodes.at;
    if (exam->facts->nodes.count != 1 || !node->status.registry_displaced)
        return NULL;
    return step_new(exam, "start-machine",
                    "Run pactfs doctor on another node: it has a newer registry than %s.",
                    node->name);
}

struct step *plan_registry(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    if (registry_status(facts)->space_alarm.yes && has_majority(facts))
        return step_wait(exam, "Wait: the nodes compact the registry, and clear the alarm. If that "
                               "lasts, read their logs, and check their disks.");
    if (current_node(facts))
        return NULL;
    struct step *clocks = plan_clocks(exam); /* etcd checks certificates by the system's clock */
    if (clocks)
        return clocks;
    struct step *elsewhere = ask_another_node(exam);
    if (elsewhere)
        return elsewhere;
    if (registry_status(facts)->kind.is == KIND_IS_EXTERNAL)
        return step_or(step_new(exam, "repair-registry", "Bring back the cell's external etcd."),
                       rescue_registry(exam));
    bool emptied = true;
    EACH_ROW (node, facts->nodes)
        emptied = emptied && (!node->status.known || node->status.unregistered);
    if (emptied || !has_majority(facts))
        return rescue_registry(exam);
    return step_or(step_wait(exam,
                             "Wait a minute: most members of the registry run. Then check "
                             "their ports, by default 4701 and 4702, the MTU between them, and "
                             "HOME/registry/etcd.log."),
                   rescue_registry(exam));
}

struct step *plan_members(const struct exam *exam)
{
    const struct registry_facts quorum = quorum_facts(&current_registry(exam->facts)->quorum);
    for (uint32_t i = 0; i < quorum.count; i++)
        if (quorum.members[i].state == VOTER_OUT)
            return step_new(exam, "repair-member",
                            "Let the registry member on %s reach the others: check its ports, by "
                            "default 4701 and 4702, its disk, and HOME/registry/etcd.log. Stop no "
                            "other member meanwhile.",
                            quorum.members[i].name);
    if (quorum.count >= quorum.wanted)
        return NULL;
    EACH_ROW (fault, current_registry(exam->facts)->faults)
        if (fault->fault.is == HAS_OLD_ETCD || fault->fault.is == LACKS_ETCD)
            return step_new(exam, "install-etcd", "Install the cell's version of etcd on %s.",
                            fault->name);
    return step_wait(exam, "Wait a minute while the registry gets its members. Then read the "
                           "log and HOME/registry/etcd.log of a node without one.");
}

struct step *plan_conflicts(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes) {
        const struct writeback_report *note = &node->status.written_back;
        if (note->conflicts.n)
            return step_new(exam, "review-conflicts",
                            "Check the settings that were not put back, and repeat their commands "
                            "if you need them. Then delete %s on %s.",
                            note->copy, node->name);
    }
    return NULL;
}

/* --- links --- */

struct step *plan_links(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes) {
        const struct node_facts *other = out_of_reach(exam->facts, node);
        if (other && (clock_is_wrong(node) || clock_is_wrong(other)))
            return plan_clocks(exam); /* a certificate may be refused */
        if (other)
            return step_new(exam, "repair-link",
                            "Repair the network between %s and %s: check the routes, the firewalls "
                            "and the MTU for %s and %s.",
                            node->name, other->name, node->address, other->address);
    }
    EACH_ROW (node, exam->facts->nodes)
        if (lacks_registry(exam->facts, node) && !node->status.registry_refused)
            return step_new(exam, "open-registry",
                            "Let %s reach the registry: check the firewalls for its ports, by "
                            "default 4701 and 4702, and read HOME/registry/etcd.log there.",
                            node->name);
    return NULL;
}

/* --- controllers --- */

static struct step *end_wait(const struct exam *exam, const struct wait_report *wait)
{
    struct step *step = step_new(exam, "end-wait", "%s", wait->remedy);
    const char **words = ARENA_ARRAY(exam->arena, const char *, wait->command.count + 1);
    for (size_t i = 0; i < wait->command.count; i++)
        words[i] = wait->command.at[i];
    step->loses = wait->loses;
    if (!words[0])
        return step;
    step_run_in_cell(exam, step, words);
    return wait->loses ? step_add_words(exam, step, ARGV("--yes")) : step;
}

struct step *plan_waits(const struct exam *exam)
{
    EACH_ROW (node, exam->facts->nodes)
        EACH_ROW (wait, node->status.waits)
            if (wait->remedy && wait_is_told(wait) && !wrongly_down(exam->facts, wait))
                return end_wait(exam, wait);
    return NULL;
}

/* --- precautions --- */

struct step *plan_unsent(const struct exam *exam)
{
    EACH_ROW (home, exam->facts->homes)
        if (home->unsent && !is_unused(exam->facts, home) && !home->removed)
            return step_run(exam,
                            step_new(exam, "recover-unsent",
                                     "%s the unsent changes, or delete them.",
                                     space_is_low(home->total, home->available)
                                         ? "Free space in the home. Then recover"
                                         : "Recover"),
                            "", ARGV("unsent", "list", "--home", home->path));
    return NULL;
}

struct step *plan_certificates(const struct exam *exam)
{
    const struct cell_facts *facts = exam->facts;
    uint64_t now = facts->now_s.n;
    EACH_ROW (home, facts->homes) {
        uint64_t not_after = home->not_after.n;
        if (is_unused(facts, home) || home->removed)
            continue;
        if (home->not_before.n > now)
            return step_new(exam, "set-clock", "Set this machine's clock.");
        if (home->node)
            continue;
        if (home->error || (not_after && not_after < now))
            return step_new(exam, "join-again",
                            "If this machine's clock is right, let it join again "
                            "with a new home in place of %s.",
                            home->path);
        if (certificate_ends(facts, home->not_after) && current_node(facts))
            return step_run(
                exam,
                step_new(exam, "renew-certificate", "Use the home, which renews its certificate."),
                "", ARGV("node", "list", "--home", home->path));
    }
    EACH_ROW (node, facts->nodes) {
        if (certificate_ends(facts, node->status.certificate.not_after))
            return step_restart(exam,
                                step_new(exam, "renew-certificate",
                                         "Restart %s, which renews its "
                                         "certificate.",
                                         node->name),
                                node, NULL);
    }
    return NULL;
}

struct step *plan_exports(const struct exam *exam)
{
    static const char sysctl[] = "/etc/sysctl.d/";
    const struct export_facts *export = exam->facts->unsafe_exports.at;
    if (!exam->facts->unsafe_exports.count)
        return NULL;
    return step_new(
        exam, "fix-export", "Put `%s` into %s, %sand restart %s.", export->setting, export->file,
        strncmp(export->file, sysctl, sizeof sysctl - 1) == 0 ? "run `sysctl --system`, " : "",
        export->server);
}

struct step *plan_etcd(const struct exam *exam)
{
    EACH_ROW (home, exam->facts->homes)
        if (home->etcd_advice && home->running)
            return step_new(exam, "install-etcd", "%s.", home->etcd_advice);
    return NULL;
}

struct step *plan_upgrade(const struct exam *exam)
{
    const struct node_facts *node = oldest_release(exam->facts);
    return node ? step_new(exam, "upgrade", "Install the newer release on %s, and restart it.",
                           node->name)
                : NULL;
}
