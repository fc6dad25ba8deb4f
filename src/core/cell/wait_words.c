/* SPDX-License-Identifier: MIT
 *
 * wait_words.c: a wait in words, and the command that ends it; see waits.h.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/base/text.h"
#include "core/cell/command.h"
#include "core/cell/departure.h"
#include "core/cell/places.h"
#include "core/cell/report/node.h"
#include "core/cell/transfer.h"
#include "core/cell/waits.h"

/* In the texts: $N the node that is to blame, $A its address, $F its free space, $P its member's
 * ports, $B the bytes that are needed, $L the node that leaves, $V the volume, $I the volume as a
 * command names it, $C the detail, $D the detail in parentheses if there is one. */
static const struct {
    const char *name;
    bool blames;
    const char *text, *remedy;
} causes[AWAITED_KINDS] = {
    [AWAIT_REGISTRY] = {"registry", false, "the registry does not answer, or refuses the change$D",
                        "Start the nodes that are down, and check the network between them."},
    [AWAIT_NODE_DOWN] = {"node-down", true, "node $N is down", "Start $N."},
    [AWAIT_UPGRADE] = {"upgrade", true, "node $N runs another version of PactFS",
                       "Finish the upgrade."},
    [AWAIT_REPLICA] = {"replica-silent", true, "the replica on node $N does not answer at $A",
                       "Check that no firewall closes $A, and read the log of $N."},
    [AWAIT_DISK] = {"disk", true, "the disk of node $N is full or read-only",
                    "Free space on $N, or repair its disk."},
    [AWAIT_COPY] = {"copy", true, "the replica on node $N is still copying the volume",
                    "If it makes no progress, check the disk and the network of $N."},
    [AWAIT_UNSENT] = {"unsent", true, "the replica on node $N has yet to send its last changes",
                      "Keep $N running and connected. If it is permanently lost, give up those "
                      "changes: name the other nodes with `volume set --on` while it is down."},
    [AWAIT_SPACE] = {"space", true, "node $N has $F of free space, and a replica needs $B",
                     "Free space on $N, or add a node."},
    [AWAIT_SLOTS] = {"replica-limit", true, "node $N has as many replicas as a node may have",
                     "Move or delete another volume on $N, or add a node."},
    [AWAIT_PINS] = {"pins", false, "the replicas are pinned to nodes that cannot take another",
                    "Pin them to other nodes, or label more nodes."},
    [AWAIT_NODES] = {"nodes", false, "every node that stays has a replica already", "Add a node."},
    [AWAIT_GROUP] = {"group-limit", false, "the volume has as many replicas as a volume may have",
                     "Lower its number of replicas until the new one is complete."},
    [AWAIT_OWNER] = {"owner", false, "only the owner of a Byzantine volume can replace a replica",
                     "Name its new nodes with `volume set --on`, from the home with its key."},
    [AWAIT_ELSEWHERE] = {"other-cell", false,
                         "its replicas are part of a standby, or of a move between cells",
                         "End that move, or delete the standby."},
    [AWAIT_PRIMARY] = {"primary", true, "the primary on node $N does not serve",
                       "Check the volume's other replicas, and read the log of $N."},
    [AWAIT_SUCCESSOR] = {"successor", false, "no replica with data can take the primary role",
                         "Pin the replicas to more nodes, or add a node."},
    [AWAIT_HAND_OVER] = {"handover", true, "node $N has not taken the primary role$D",
                         "Check the disk and the network of $N."},
    [AWAIT_CLIENT] = {"client", false, "the primary cannot move because of $C",
                      "Close the files or end the programs there."},
    [AWAIT_ACCESS] = {"access", false, "a client could not follow the volume$D",
                      "Give each mount access to the volume in the new cell, or unmount it."},
    [AWAIT_MOUNTS] = {"mounts", true, "mounts take up to 70 s to learn of the new node $N", ""},
    [AWAIT_CALM] = {"calm", false,
                    "the volume is in use, or its replicas or nodes have just changed", ""},
    [AWAIT_CHUNKS] = {"chunks", false,
                      "the primaries have yet to move $B of chunks, or to count them",
                      "If that makes no progress, check the volumes with data = chunks."},
    [AWAIT_RELEASE] = {"release", false,
                       "'$V' was rescued, and deletes no chunk until it is released",
                       "Check that it has all files that you need."},
    [AWAIT_UNREADABLE] =
        {"unreadable", false, "chunks of '$V' have no readable replica",
         "Start their nodes, add their disks to other nodes, or delete the files."},
    [AWAIT_CHUNK_DISK] = {"chunk-disk", false, "no other disk qualifies for chunks of '$V'",
                          "Add a node or a disk, start the nodes that are down, or delete files."},
    [AWAIT_PURGE] = {"deleted-volume", false, "it may have chunks of the deleted volume '$V'",
                     "If you need that volume, restore it, so that they can move."},
    [AWAIT_PORTS] = {"ports", true, "node $N runs, but its registry member does not answer at $P",
                     "Open $P in the firewall of $N, or read registry/etcd.log in its home."},
    [AWAIT_ETCD] = {"etcd", true, "node $N has no registry member that works$D",
                    "Repair etcd on $N. A new member also exits if a firewall closes $P of $N."},
    [AWAIT_LEARNER] =
        {"learner", true, "node $N has yet to become a member of the registry",
         "Check that no firewall closes $P of $N, and read registry/etcd.log in its home."},
    [AWAIT_ORPHAN] =
        {"orphan", false,
         "etcd lists a learner that belongs to no node, which is removed after a minute", ""},
    [AWAIT_HEIR] = {"last-member", false,
                    "it has the only registry member, and no other node has taken over",
                    "Start a node that stays, and install etcd there."},
    [AWAIT_SOURCE] =
        {"source-cell", false, "the old cell does not answer$D",
         "Start that cell, or repair the link to it. If it is permanently lost, `volume rescue $V` "
         "keeps the data that has arrived, and `volume move $V --cancel --force` discards it."},
    [AWAIT_TARGET] = {"target-cell", false, "replicas in the new cell do not answer$D",
                      "Start the nodes of that cell, or repair the link to it."},
    [AWAIT_TRANSFER] = {"transfer", false, "the new cell is still copying the volume$D",
                        "If it makes no progress, check that cell's disks and the link to it."},
    [AWAIT_SWITCH] = {"switch", false, "the switch to the new cell is held up$D",
                      "Remove that cause. The cell tries again by itself."},
};

static const struct {
    const char *name, *goal;
} controllers[CONTROLLERS] = {
    [CONTROLLER_MEMBERS] = {"members", "the registry lacks a member: "},
    [CONTROLLER_DEPARTURE] = {"departure", "node $L cannot leave yet: "},
    [CONTROLLER_MOVE] = {"move", "the move of a replica of '$V' waits: "},
    [CONTROLLER_REPAIR] = {"repair", "the repair of '$V' waits: "},
    [CONTROLLER_BALANCE] = {"balance", "the balancing of '$V' waits: "},
    [CONTROLLER_TRANSFER] = {"transfer", "the move of '$V' between cells waits: "},
    [CONTROLLER_PROMOTION] = {"promotion", "the promotion of the standby of '$V' waits: "},
    [CONTROLLER_DRAIN] = {"drain", "chunks cannot move yet: "},
};

bool awaited_blames(enum awaited cause)
{
    INVARIANT(cause < AWAITED_KINDS);
    return causes[cause].blames;
}

bool waits_is_routine(const struct cell_wait *wait)
{
    return wait->cause == AWAIT_MOUNTS || wait->cause == AWAIT_ORPHAN ||
           wait->controller == CONTROLLER_BALANCE;
}

/* --- advice --- */

struct advice {
    const char *sentence, *command, *loses;
};

static const struct advice no_advice = {"", "", ""};

static bool may_unpin(const struct plane *plane, const struct cell_volume *volume)
{
    const struct transfer t = transfer_of(&plane->catalog, volume->record.identity.uuid);
    return transfer_bars(&t, volume, INTENT_SET) == TRANSFER_PASSES &&
           command_may_unpin(plane, volume);
}

static struct advice advise_volume(const struct plane *plane, const struct cell_wait *wait,
                                   const struct cell_volume *volume)
{
    const struct replica_move *move = &volume->record.move;
    if (wait->cause == AWAIT_PURGE && volume->record.deleted)
        return (struct advice){" Otherwise purge it.", "volume purge $I",
                               MUTANT(advice_hides_loss) ? ""
                                                         : "the deleted volume '$V', permanently"};
    if (!volume_is_live(volume))
        return no_advice;
    if (wait->cause == AWAIT_RELEASE && volume->record.chunks_held)
        return (struct advice){" Then release it.", "volume rescue $I --release",
                               "the chunks that only the replicas before the rescue refer to"};
    if (wait->cause == AWAIT_PINS && may_unpin(plane, volume))
        return (struct advice){" Otherwise unpin them.", "volume set $I --on any", ""};
    const bool blames_move = move->to && !move->cancelled && wait->node != volume->view.primary &&
                             (wait->node == move->to || wait->cause == AWAIT_CLIENT);
    if (blames_move || (MUTANT(advice_refused) && wait->controller == CONTROLLER_REPAIR))
        return (struct advice){" Otherwise cancel the move.", "volume move $I --cancel", ""};
    return no_advice;
}

/* WA4 */
static struct advice advise(const struct plane *plane, const struct cell_wait *wait,
                            const struct cell_volume *volume)
{
    const struct catalog *catalog = &plane->catalog;
    if (!catalog_is_own(catalog) || wait->cause == AWAIT_REGISTRY || waits_is_routine(wait))
        return no_advice;
    const struct advice advice = volume ? advise_volume(plane, wait, volume) : no_advice;
    const bool lacks_spare = wait->cause >= AWAIT_SPACE && wait->cause <= AWAIT_ELSEWHERE;
    if (advice.sentence[0] || !lacks_spare || !catalog_alive(catalog, wait->leaver) ||
        !catalog_node(catalog, wait->leaver)->record.leaving)
        return advice;
    return (struct advice){" Otherwise keep $L in the cell.", "leave $L --cancel", ""};
}

/* --- words --- */

struct wording {
    const struct catalog *catalog;
    const struct cell_wait *wait;
    const struct cell_volume *volume; /* or NULL */
    struct arena *arena;
    struct text text;
};

static void add_node(struct wording *w, uint32_t number)
{
    if (catalog_node(w->catalog, number))
        text_add(&w->text, "%s", catalog_node_name(w->catalog, number));
    else if (departure_former_name(w->catalog, number)[0])
        text_add(&w->text, "%s", departure_former_name(w->catalog, number));
    else
        text_add(&w->text, "%u", number);
}

static void add_ports(struct wording *w)
{
    const uint16_t *ports = w->wait->ports;
    if (ports[0] && ports[1])
        text_add(&w->text, "TCP ports %u and %u", ports[0], ports[1]);
    else
        text_add(&w->text, "the two ports after its own");
}

/* Another volume may have taken a deleted one's name. */
static void add_volume(struct wording *w)
{
    char uuid[33];
    record_uuid_print(w->wait->uuid, uuid);
    const bool is_named = catalog_volume_named(w->catalog, w->wait->volume) == w->volume;
    text_add(&w->text, "%s", is_named ? w->wait->volume : uuid);
}

static void add_field(struct wording *w, char letter)
{
    const struct cell_wait *wait = w->wait;
    const struct cell_node *node = catalog_node(w->catalog, wait->node);
    const uint64_t bytes = letter == 'F' ? (node ? places_free_bytes(node) : 0) : wait->bytes;
    if (letter == 'N' || letter == 'L')
        add_node(w, letter == 'N' ? wait->node : wait->leaver);
    else if (letter == 'F' || letter == 'B')
        text_add(&w->text, "%llu MiB", (unsigned long long)(bytes >> 20));
    else if (letter == 'A')
        text_add(&w->text, "%s", node ? node->record.address : "its address");
    else if (letter == 'P')
        add_ports(w);
    else if (letter == 'I')
        add_volume(w);
    else if (letter == 'V' || letter == 'C')
        text_add(&w->text, "%s", letter == 'V' ? wait->volume : wait->detail);
    else if (wait->detail[0])
        text_add(&w->text, " (%s)", wait->detail);
}

static void add(struct wording *w, const char *pattern)
{
    for (const char *at = pattern; *at; at++)
        if (*at == '$')
            add_field(w, *++at);
        else
            text_add_bytes(&w->text, at, 1);
}

/* What was added, and the pattern. NULL: that is empty. */
static const char *take(struct wording *w, const char *pattern)
{
    add(w, pattern);
    const char *text = w->text.len ? report_text(w->arena, "%s", text_string(&w->text)) : NULL;
    text_free(&w->text);
    w->text = (struct text){0};
    return text;
}

static text_rows take_words(struct wording *w, const char *pattern)
{
    text_rows words = {0};
    for (const char *at = pattern; *at; at += *at == ' ') {
        const int length = (int)strcspn(at, " ");
        *ADD_ROW(w->arena, words) = take(w, report_text(w->arena, "%.*s", length, at));
        at += length;
    }
    return words;
}

struct wait_report waits_report(const struct plane *plane, const struct cell_wait *wait,
                                struct arena *arena)
{
    const struct catalog *catalog = &plane->catalog;
    struct wording w = {.catalog = catalog,
                        .wait = wait,
                        .volume = wait->volume[0] ? catalog_volume(catalog, wait->uuid) : NULL,
                        .arena = arena};
    const struct advice advice = advise(plane, wait, w.volume);
    INVARIANT(causes[wait->cause].name && wait->controller < CONTROLLERS); /* WA1 */
    struct wait_report report = {.known = true,
                                 .controller = controllers[wait->controller].name,
                                 .cause = causes[wait->cause].name,
                                 .node = wait->node,
                                 .age_s = count_of(waits_age_ns(plane, wait) / 1000000000)};
    report.subject = take(&w, wait->leaver ? "$L" : wait->volume[0] ? "$V" : "cell");
    add(&w, controllers[wait->controller].goal);
    if (wait->volume[0] && !strstr(controllers[wait->controller].goal, "$V") &&
        !strstr(causes[wait->cause].text, "$V"))
        add(&w, "for '$V', ");
    const bool has_left = wait->cause == AWAIT_NODE_DOWN && !catalog_node(catalog, wait->node);
    report.text = take(&w, has_left ? "node $N has left the cell" : causes[wait->cause].text);
    if (waits_is_routine(wait))
        return report;
    add(&w, has_left ? "Add a node, and see what doctor advises." : causes[wait->cause].remedy);
    report.remedy = take(&w, advice.sentence);
    report.command = take_words(&w, advice.command);
    report.loses = take(&w, advice.loses);
    return report;
}

const char *waits_sentences(const struct wait_report *report, struct arena *arena)
{
    const char *text = report_text(arena, "%s.%s%s", report->text, report->remedy ? " " : "",
                                   or_empty(report->remedy));
    if (report->loses)
        text = report_text(arena, "%s That loses %s.", text, report->loses);
    if (report->command.count)
        text = report_text(arena, "%.*s: pactfs", (int)strlen(text) - 1, text);
    for (size_t i = 0; i < report->command.count; i++)
        text = report_text(arena, "%s %s", text, report->command.at[i]);
    return text;
}
