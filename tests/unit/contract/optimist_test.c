/* SPDX-License-Identifier: MIT
 *
 * optimist_test.c: contracts by which both sides of a cut go on: what can be chosen, what is
 * refused, and what is promised.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/contract/contract.h"
#include "core/contract/explain.h"

static enum err parse(const char *text, struct contract *c, struct contract_fault *fault)
{
    memset(fault, 0, sizeof *fault);
    return contract_parse((struct bytes){(const uint8_t *)text, strlen(text)}, c, fault);
}

static struct contract legal(const char *text)
{
    struct contract c;
    struct contract_fault fault;
    if (parse(text, &c, &fault) != OK)
        fail_msg("'%s' says: %s", text, fault.text);
    return c;
}

#define STRONG "preset = strong\nreplicate = available-optimistic\n"

static void can_be_chosen(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t replicas;
    } cases[] = {
        {STRONG, 3},
        {STRONG "replicas = 2\nfailover = 500ms", 2},
        {STRONG "read = primary\nwrite = all-available\naccess = remote\nsize = 1G", 3},
        {"preset = offline\nreplicate = available-optimistic\nreplicas = 16", 16},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text), again;
        struct contract_fault fault;
        char text[CONTRACT_PRINT_MAX];
        assert_int_equal(c.replicate, REPLICATE_OPTIMIST);
        assert_int_equal(c.replicas, cases[i].replicas);
        assert_int_equal(c.least, 1);
        assert_true(contract_is_lazy(&c) && contract_certifies(&c));
        assert_false(contract_reads_any(&c) || contract_reads_here(&c) || contract_reads_alone(&c));
        assert_string_equal(contract_name(&c), "available-optimistic");
        contract_print(&c, text, sizeof text);
        assert_int_equal(parse(text, &again, &fault), OK);
        assert_memory_equal(&c, &again, sizeof c);
    }
}

static void refuses(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {STRONG "replicas = 1", 3, "one replica needs the preset strong"},
        {STRONG "least = 2", 3, "a partitioned replica continues"},
        {STRONG "read = one", 3, "'read = primary'"},
        {STRONG "access = cache", 3, "'access = remote'"},
        {STRONG "cache = write-back", 3, "leave it out"},
        {STRONG "share = session", 3, "'share = unix'"},
        {STRONG "server = stateful", 3, "'server = stateless'"},
        {STRONG "versions = write(7d)", 3, "'versions = none'"},
        {STRONG "snapshots = daily*7", 3, "there is no fixed state to keep"},
        {STRONG "isolate = 2pl", 3, "only optimistic concurrency control"},
        {STRONG "guests = read", 3, "'guests = none'"},
        {STRONG "apart = yes", 3, "give the machine one"},
        {"preset = bft\nreplicate = available-optimistic", 2, "'replicate = byzantine'"},
    };
    struct contract c;
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i].text, &c, &fault), ERR_CONTRACT);
        if (!strstr(fault.text, illegal[i].says) || fault.line != illegal[i].line)
            fail_msg("'%s' says (line %u): %s", illegal[i].text, fault.line, fault.text);
    }
    struct contract strong = legal("preset = strong"), optimist = legal(STRONG);
    assert_int_equal(contract_change_legal(&strong, &optimist, &fault), ERR_CONTRACT);
}

struct heard {
    char all[8192];
};

static void hear(void *ctx, enum explain_topic topic, const char *sentence)
{
    struct heard *heard = ctx;
    size_t used = strlen(heard->all);
    (void)topic;
    snprintf(heard->all + used, sizeof heard->all - used, "%s\n", sentence);
}

static void explains(void **state)
{
    (void)state;
    static const char *const says[] = {"a read returns the latest write", "Both sides continue",
                                       "although it had committed", "pactfs conflict list shows"};
    struct contract c = legal(STRONG);
    struct explain_state s = {.patience_ms = 30000, .running = true};
    struct heard h = {{0}};
    explain(&c, &s, hear, &h);
    for (size_t i = 0; i < sizeof says / sizeof *says; i++)
        if (!strstr(h.all, says[i]))
            fail_msg("does not say '%s' in:\n%s", says[i], h.all);
    h.all[0] = 0;
    explain_brief(&c, &s, hear, &h);
    assert_non_null(strstr(h.all, "are undone"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(can_be_chosen),
        cmocka_unit_test(refuses),
        cmocka_unit_test(explains),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
