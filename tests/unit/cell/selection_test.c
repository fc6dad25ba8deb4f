/* SPDX-License-Identifier: MIT
 *
 * selection_test.c: SE3 of core/cell/selection.h. The leader takes a spare node from a volume's
 * placement, while a node that has not heard of that lets a replica's node leave.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#include "core/cell/command.h"
#include "core/cell/controllers.h"
#include "core/wire/features.h"
#include "sim/registry/registry.h"

#define SETTLED_NS (100 * CELL_MS)
#define ENDED_NS   (2 * (CELL_REGISTRY_MS * CELL_MS))

enum { LEADER = 1, LAGGARD, LEAVER, SPARE };

static struct sim *sim;
static struct sim_registry *service;
static struct plane planes[LAGGARD + 1];

static void put_node(uint32_t number, const char *labels)
{
    struct record_node record = {
        .number = number, .address = "127.0.0.1:7000", .wire_version = wire_version()};
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    arena_init(&arena);
    (void)snprintf(record.name, sizeof record.name, "n%u", number);
    sim_registry_set(service, record_key_number(key, "node", number),
                     record_encode_node(&record, &arena));
    sim_registry_set(service, record_key_number(key, "alive", number), bytes_from("1"));
    sim_registry_set(service, record_key_number(key, "label/node", number), bytes_from(labels));
    arena_free(&arena);
}

static void put_volume(void)
{
    const struct record_volume record = {.identity = {.uuid = {7}, .salt = 1, .created = 1},
                                         .name = "v",
                                         .contract = bytes_from("preset = strong\n"),
                                         .replica_count = 3,
                                         .replicas = {LEADER, LAGGARD, LEAVER}};
    const uint8_t *uuid = record.identity.uuid;
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    arena_init(&arena);
    sim_registry_set(service, record_key_uuid(key, "volume", uuid),
                     record_encode_volume(&record, &arena));
    sim_registry_set(service, record_key_uuid(key, "on", uuid), bytes_from("1,2,3,4"));
    sim_registry_set(service, record_key_uuid(key, "label/on", uuid),
                     bytes_from("1,2,3,4\nside=a"));
    arena_free(&arena);
}

static void complain(void *ctx, const char *line)
{
    (void)ctx;
    fail_msg("%s", line);
}

/* The spare node's label has just been changed. */
static int set_up(void **state)
{
    static const struct plane_ops ops = {0};
    (void)state;
    sim = sim_new(1, NULL);
    service = sim_registry_new(sim, &(struct sim_registry_options){0});
    sim_registry_set(service, "cell", bytes_from("cell"));
    for (uint32_t number = LEADER; number <= SPARE; number++)
        put_node(number, number == SPARE ? "side=b\n" : "side=a\n");
    put_volume();
    for (uint32_t number = LEADER; number <= LAGGARD; number++) {
        struct env *env = sim_env_add(sim, NULL);
        planes[number] = (struct plane){0};
        plane_init(&planes[number],
                   &(struct plane_options){.env = env,
                                           .registry = sim_registry_open(service, env, number),
                                           .ops = &ops,
                                           .events.complain = complain,
                                           .self = number});
        plane_begin(&planes[number]);
    }
    sim_advance(sim, SETTLED_NS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (uint32_t number = LEADER; number <= LAGGARD; number++) {
        planes[number].stopping = true;
        plane_end(&planes[number]);
        catalog_free(&planes[number].catalog);
    }
    sim_registry_free(service);
    sim_free(sim);
    return 0;
}

static void leave_done(struct edit *edit, enum err err)
{
    (void)err; /* the registry tells */
    free(edit);
}

/* The laggard hears nothing from the registry until its command has arrived there. */
static bool leaves(bool after_selection)
{
    sim_registry_cut(service, LAGGARD, false, true);
    if (after_selection)
        selection_tick(&planes[LEADER]);
    sim_advance(sim, SETTLED_NS);
    struct cell_command *command =
        command_new(sizeof *command, &planes[LAGGARD], COMMAND_LEAVE, leave_done);
    command->node = LEAVER;
    edit_as_command(&command->edit, "test", NULL);
    edit_begin(&command->edit);
    sim_advance(sim, SETTLED_NS);
    sim_registry_cut(service, LAGGARD, false, false);
    sim_advance(sim, ENDED_NS);
    return catalog_node(&planes[LEADER].catalog, LEAVER)->record.leaving;
}

static void node_leaves_while_the_volume_has_a_spare(void **state)
{
    (void)state;
    assert_true(leaves(false));
}

static void node_stays_once_the_spare_is_not_selected(void **state)
{
    (void)state;
    assert_false(leaves(true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(node_leaves_while_the_volume_has_a_spare, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(node_stays_once_the_spare_is_not_selected, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
