/* SPDX-License-Identifier: MIT
 *
 * volume_health.c: see volume_health.h.
 */
#include "node/volume_health.h"

#include <string.h>

#include "io/json.h"
#include "io/json_name.h"

#define UNLISTED_NODE UINT32_MAX /* one without a replica or a registry member */

static unsigned long long number(const json_t *object, const char *name)
{
    json_int_t value = json_get_integer(object, name);
    return value < 0 ? 0 : (unsigned long long)value;
}

static uint32_t small_number(const json_t *object, const char *name)
{
    return number(object, name) < UINT16_MAX ? (uint32_t)number(object, name) : UINT16_MAX;
}

static const char *text(const json_t *object, const char *name)
{
    const char *value = json_get_string(object, name);
    return value ? value : "";
}

/* The place of `word` among `count` names; `otherwise` if it is not there. */
static unsigned index_of(const char *word, const char *const *names, unsigned count,
                         unsigned otherwise)
{
    for (unsigned i = 0; i < count; i++)
        if (strcmp(word, names[i]) == 0)
            return i;
    return otherwise;
}

/* The rows are node numbers, or objects with a "node". */
static bool lists_node(const json_t *rows, uint32_t node)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (node == (json_is_object(row) ? json_get_integer(row, "node") : json_integer_value(row)))
            return true;
    }
    return false;
}

/* --- parts of reports --- */

static const char *const statement_names[STATEMENTS] = {
    "", "complete", "incomplete", "read-only", "failed", "closed", "silent"};
static const char *const voter_names[VOTER_STATES] = {"works", "down", "out"};

const char *statement_name(enum statement statement)
{
    INVARIANT(statement < STATEMENTS);
    return statement_names[statement];
}

json_t *registry_facts_json(const struct registry_facts *registry)
{
    json_t *members = json_array();
    for (const struct voter_facts *m = registry->members; m < registry->members + registry->count;
         m++)
        json_array_append_new(members, json_pack("{s:o, s:s, s:s}", "node", json_number(m->node),
                                                 "name", m->name, "state", voter_names[m->state]));
    return json_pack("{s:b, s:o, s:o}", "unreachable", registry->unreachable, "wanted",
                     json_number(registry->wanted), "members", members);
}

struct registry_facts registry_facts_read(const json_t *json)
{
    const json_t *members = json_object_get(json, "members");
    struct registry_facts registry = {.unreachable = json_get_true(json, "unreachable"),
                                      .wanted = small_number(json, "wanted")};
    for (size_t i = 0; i < json_array_size(members) && i < REGISTRY_FACTS_MAX; i++) {
        const json_t *one = json_array_get(members, i);
        registry.members[registry.count++] = (struct voter_facts){
            .node = small_number(one, "node"),
            .name = text(one, "name"),
            .state = index_of(text(one, "state"), voter_names, VOTER_STATES, VOTER_OUT)};
    }
    return registry;
}

struct space_use space_use_read(const json_t *json)
{
    struct space_use use;
    for (enum space_holder holder = 0; holder < HOLDERS; holder++)
        use.bytes[holder] = number(json, space_holder_name(holder));
    return use;
}

const char *space_use_words(const json_t *json, char buf[256])
{
    const struct space_use use = space_use_read(json);
    buf[0] = '\0';
    space_print(&use, &(struct line){.buf = buf, .size = 256});
    return buf;
}

/* --- a volume's report --- */

bool volume_contract(const json_t *report, struct contract *out)
{
    const char *written = text(report, "contract");
    struct contract_fault fault;
    return written[0] && contract_parse(bytes_from(written), out, &fault) == OK;
}

uint32_t volume_members(const json_t *report)
{
    const json_t *view = json_object_get(report, "view"), *votes = json_object_get(report, "votes");
    return (uint32_t)(json_array_size(json_object_get(view, "members")) -
                      json_array_size(json_object_get(votes ? votes : report, "away")));
}

/* Release 0.3 reports only how much damage it has seen since its start. */
uint64_t replica_damage(const json_t *report)
{
    uint64_t count =
        number(report, json_object_get(report, "unrepaired") ? "unrepaired" : "problems");
    return count ? count : json_get_true(report, "scrub_failed");
}

uint64_t volume_damage(const json_t *report)
{
    const json_t *evidence = json_object_get(report, "evidence");
    uint64_t sum = 0;
    for (size_t i = 0; i < json_array_size(evidence); i++)
        sum += replica_damage(json_array_get(evidence, i));
    return evidence ? sum : replica_damage(report);
}

struct snapshot_losses volume_snapshot_losses(const json_t *report)
{
    const json_t *evidence = json_object_get(report, "evidence"), *one;
    struct snapshot_losses losses = {.best = NULL};
    size_t i;
    json_array_foreach(evidence, i, one)
    {
        uint64_t count = number(one, "incomplete_snapshots");
        if (!json_object_get(one, "incomplete_snapshots") ||
            strcmp(text(one, "state"), "complete") != 0)
            continue;
        if (!losses.best || count < losses.least) {
            losses.least = count;
            losses.best = text(one, "name");
        }
        if (!losses.worst || count > losses.most) {
            losses.most = count;
            losses.worst = text(one, "name");
        }
        if (number(one, "node") == number(json_object_get(report, "view"), "primary"))
            losses.at_primary = count;
    }
    return losses;
}

bool chunks_lack(const json_t *report)
{
    const json_t *chunks = json_object_get(report, "chunks");
    return number(chunks, "missing") || number(chunks, "misplaced");
}

/* `row`: what the leading replica says of it. `own`: its statement, or NULL. */
static struct replica_facts read_replica(const json_t *report, const json_t *row, const json_t *own)
{
    static const char *const parts[] = {
        [STANDING_MEMBER] = "", [STANDING_JOINING] = "joining", [STANDING_AWAY] = "away"};
    const json_t *stalls = json_object_get(own, "stalls");
    uint32_t node = json_is_object(row) ? small_number(row, "node")
                                        : (uint32_t)json_integer_value(row); /* of a list's row */
    return (struct replica_facts){
        .node = node,
        .name = text(row, "name"),
        .standing = index_of(text(row, "part"), parts, STANDING_AWAY + 1, STANDING_MEMBER),
        .statement = index_of(text(own, "state"), statement_names, STATEMENTS, STATEMENT_NONE),
        .votes = json_object_get(row, "votes") ? small_number(row, "votes") : 1,
        .witness = json_get_true(row, "witness"),
        .faulty = lists_node(json_object_get(report, "liars"), node),
        .full = lists_node(json_object_get(report, "no_space"), node),
        .store_full = json_get_true(own, "full"),
        .needs_transfer = json_get_true(row, "needs_transfer"),
        .lag_ms = number(row, "commit_lag_ms"),
        .stalls = {stalls != NULL, number(stalls, "count"), number(stalls, "ms")}};
}

/* The evidence is in the order of the replicas. */
static void read_replicas(const json_t *report, struct health_facts *f)
{
    const json_t *rows = json_object_get(report, "replicas");
    const json_t *evidence = json_object_get(report, "evidence");
    const json_t *disk_use = json_object_get(report, "disk_use");
    for (size_t i = 0; i < json_array_size(rows) && i < GROUP_MAX; i++)
        f->replicas[f->replica_count++] =
            read_replica(report, json_array_get(rows, i), json_array_get(evidence, i));
    for (uint32_t i = f->replica_count; i-- > 0;) {
        const json_t *own = json_array_get(evidence, i);
        for (uint32_t k = 0; k < f->replica_count; k++)
            if (lists_node(json_object_get(own, "unreachable"), f->replicas[k].node))
                f->replicas[i].unreachable |= 1u << k;
        if (f->replicas[i].full || f->replicas[i].store_full)
            disk_use = json_object_get(own, "disk_use");
    }
    f->disk_use = space_use_read(disk_use);
}

static struct chunk_facts read_chunks(const json_t *report)
{
    const json_t *chunks = json_object_get(report, "chunks");
    return (struct chunk_facts){.counted = json_get_true(chunks, "counted") ||
                                           json_get_true(chunks, "current"),
                                .held = json_get_true(report, "chunks_held"),
                                .s3_fails = json_object_get(chunks, "s3_failure") != NULL,
                                .cannot_cool = json_object_get(chunks, "cold_obstacle") != NULL,
                                .count = number(chunks, "count"),
                                .unreadable = number(chunks, "unreadable"),
                                .missing = number(chunks, "missing"),
                                .misplaced = number(chunks, "misplaced"),
                                .fatal_failures = small_number(chunks, "fatal_failures"),
                                .left_ms = number(chunks, "left_ms")};
}

static void read_changes(const json_t *report, struct health_facts *f)
{
    const json_t *move = json_object_get(report, "move");
    const json_t *migration = json_object_get(report, "migration");
    const json_t *client = json_array_get(json_object_get(report, "silent_clients"), 0);
    const char *phase = text(migration, "phase");
    f->move_from = move ? text(move, "from") : NULL;
    f->move_to = move ? text(move, "to") : NULL;
    f->migration = json_get_string(migration, "text");
    if (json_get_true(report, "elsewhere") && json_object_get(report, "standby"))
        f->migration = "served by another cell; see: pactfs standby list";
    f->migrates = migration && strcmp(phase, "done") != 0 && strcmp(phase, "cancelled") != 0;
    f->silent_client = client ? text(client, "machine") : NULL;
}

static void read_facts(const json_t *report, struct health_facts *f)
{
    const json_t *votes = json_object_get(report, "votes");
    const struct snapshot_losses losses = volume_snapshot_losses(report);
    *f = (struct health_facts){
        .name = text(report, "name"),
        .deleted = number(report, "deleted") != 0,
        .elsewhere = json_get_true(report, "elsewhere"),
        .led = json_object_get(report, "serves") != NULL,
        .serves = json_get_true(report, "serves"),
        .writes = json_get_true(report, "writes"),
        .stranded = text(report, "cause")[0] != '\0',
        .registry_is_silent = json_is_false(json_object_get(report, "registry")),
        .reachable = volume_members(report),
        .votes = {small_number(votes, "all"), small_number(votes, "there"),
                  small_number(votes, "read"), small_number(votes, "write"),
                  small_number(votes, "copies")},
        .missing_nodes = small_number(report, "missing"),
        .registry = registry_facts_read(json_object_get(report, "registry_quorum")),
        .chunks = read_chunks(report),
        .failed = json_get_true(report, "failed"),
        .full = json_get_true(report, "full"),
        .size_reached = json_get_true(report, "size_reached"),
        .damage = volume_damage(report),
        .lost_snapshots = losses.most,
        .lost_snapshots_on = losses.worst,
        .volume_use = space_use_read(json_object_get(report, "volume_use"))};
    f->contract_known = volume_contract(report, &f->contract);
    read_replicas(report, f);
    read_changes(report, f);
}

/* --- the verdict --- */

struct volume_health volume_health(const json_t *report)
{
    struct health_facts facts;
    read_facts(report, &facts);
    return health_assess(&facts);
}

bool volume_whole(const json_t *report)
{
    const struct volume_health health = volume_health(report);
    return health_is_complete(&health);
}

static void add_if_needed(json_t *nodes, const struct health_facts *facts, uint32_t node)
{
    if (node && !lists_node(nodes, node) && tolerance_needs(facts, node))
        json_array_append_new(nodes, json_number(node));
}

static json_t *tolerance_json(const struct health_facts *facts, const struct tolerance *t)
{
    json_t *needs = json_array();
    for (uint32_t i = 0; i < facts->replica_count; i++)
        add_if_needed(needs, facts, facts->replicas[i].node);
    for (uint32_t i = 0; i < facts->registry.count; i++)
        add_if_needed(needs, facts, facts->registry.members[i].node);
    return json_pack("{s:o, s:o, s:s, s:o, s:o, s:b}", "failures", json_number(t->failures),
                     "designed", json_number(t->designed), "cause", tolerance_cause_name(t->cause),
                     "text", json_name(t->text), "needs", needs, "needs_all",
                     tolerance_needs(facts, UNLISTED_NODE));
}

void volume_health_put(json_t *row, const json_t *report)
{
    static const char *const names[] = {"healthy", "degraded", "unavailable", "unknown"};
    struct health_facts facts;
    read_facts(report, &facts);
    const struct volume_health health = health_assess(&facts);
    json_object_set_new(row, "health", json_string(names[health.state]));
    json_object_set_new(row, "health_text", json_name(health.text));
    if (!health_shows(&health, SYMPTOM_NOT_JUDGED))
        json_object_set_new(row, "tolerance", tolerance_json(&facts, &health.tolerance));
}
