/* SPDX-License-Identifier: MIT
 *
 * active_test.c: contracts of replicas that each take any request and answer reads alone: what can
 * be chosen, what is refused, and what is promised.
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

static void can_be_chosen(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t replicas, least;
        enum contract_read read;
    } cases[] = {
        {"preset = config", 3, 2, READ_ONE},
        {"preset = config\nreplicas = 16", 16, 8, READ_ONE},
        {"preset = config\nread = latest\norder = total", 3, 2, READ_LATEST},
        {"preset = strong\nreplicate = active\nleast = 1", 3, 1, READ_ONE},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text), again;
        struct contract_fault fault;
        char text[CONTRACT_PRINT_MAX];
        print_message("%s\n", cases[i].text);
        assert_int_equal(c.replicate, REPLICATE_ACTIVE);
        assert_int_equal(c.replicas, cases[i].replicas);
        assert_int_equal(c.least, cases[i].least);
        assert_int_equal(c.read, cases[i].read);
        assert_int_equal(c.server, SERVER_STATELESS);
        assert_int_equal(contract_reads_alone(&c), c.read == READ_ONE);
        assert_int_equal(contract_reads_here(&c), c.read == READ_LATEST);
        contract_print(&c, text, sizeof text);
        assert_non_null(strstr(text, "order = total\n"));
        assert_int_equal(parse(text, &again, &fault), OK);
        assert_memory_equal(&c, &again, sizeof c);
    }
    struct contract preset = contract_of(PRESET_CONFIG), read = legal("preset = config");
    assert_memory_equal(&preset, &read, sizeof read);
}

/* What follows from the order is not named, and nobody need name it. */
static void has_tokens(void **state)
{
    static const char *const texts[] = {
        "preset = config\norder = causal", "preset = config\nsync = entry",
        "preset = config\ncache = write-back", "preset = strong\nreplicate = active\norder = fifo"};
    char text[CONTRACT_PRINT_MAX];
    struct contract_fault fault;
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct contract c = legal(texts[i]);
        assert_true(contract_has_tokens(&c) && !contract_certifies(&c));
        assert_int_equal(c.server, SERVER_STATEFUL);
        assert_int_equal(c.cache, CACHE_WRITE_BACK);
        contract_print(&c, text, sizeof text);
        assert_null(strstr(text, "server"));
        struct contract again = legal(text);
        assert_memory_equal(&c, &again, sizeof c);
    }
    /* The text of a volume with another order, and a word on top. */
    struct contract total = legal("preset = config"), causal;
    const char *const words[] = {"order=causal", NULL};
    size_t len = contract_print(&total, text, sizeof text);
    assert_int_equal(contract_compose((struct bytes){(uint8_t *)text, len}, words, &causal, &fault),
                     OK);
    assert_int_equal(contract_change_legal(&total, &causal, &fault), ERR_CONTRACT);
    const char *const ahead[] = {"cache=write-back", NULL};
    assert_int_equal(contract_compose((struct bytes){(uint8_t *)text, len}, ahead, &causal, &fault),
                     OK);
    assert_true(contract_has_total_tokens(&causal) && !contract_has_tokens(&total));
    assert_int_equal(contract_change_legal(&total, &causal, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'cache'"));
}

static void refuses(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {"preset = config\norder = random", 2, "choose total, causal or fifo"},
        {"preset = config\norder = causal\nread = latest", 3, "leave one of them out"},
        {"preset = config\norder = causal\naccess = remote", 3, "leave one of them out"},
        {"preset = config\norder = fifo\nserver = stateless", 3, "leave one of them out"},
        {"preset = config\norder = causal\nshare = immutable", 3, "'share = unix'"},
        {"preset = config\norder = fifo\nsync = weak", 3, "'order = total'"},
        {"preset = bft\norder = causal", 2, "'order = total'"},
        {"preset = strong\nsync = release", 2, "replicate = active"},
        {"preset = config\nread = primary", 2, "choose one or latest"},
        {"preset = config\nleast = 4", 2, "'min-replicas = 3'"},
        {"preset = config\naccess = cache", 2, "'access = remote'"},
        {"preset = config\ncache = write-through+update", 2, "'cache = write-back'"},
        {"preset = config\ncache = write-back\nread = latest", 3, "'cache = write-back'"},
        {"preset = config\nserver = stateful", 2, "'server = stateless'"},
        {"preset = config\ndurable = synced", 2, "'durable = on-ack'"},
        {"preset = config\nisolate = 2pl", 2, "leave it out"},
        {"preset = strong\norder = total", 2, "replicate = active"},
        {"preset = strong\nread = latest", 2, "choose primary or one"},
    };
    struct contract c;
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i].text, &c, &fault), ERR_CONTRACT);
        if (!strstr(fault.text, illegal[i].says) || fault.line != illegal[i].line)
            fail_msg("'%s' says (line %u): %s", illegal[i].text, fault.line, fault.text);
    }
    struct contract one = legal("preset = config"), latest = legal("preset = config\nread=latest");
    assert_int_equal(contract_change_legal(&one, &latest, &fault), ERR_CONTRACT);
    assert_non_null(strstr(fault.text, "'read'"));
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
    static const struct {
        const char *text, *says, *never;
    } cases[] = {
        {"preset = config", "keeps reading from it", "linearisable (read"},
        {"preset = config", "one that only reads may see an earlier state", "no transactions"},
        {"preset = config\nread = latest", "linearisable (read = latest)", "with a short lag. "},
        {"preset = config\ncache = write-back", "sequentially consistent", "order = fifo"},
        {"preset = config\norder = causal", "possible causes of a change before it",
         "consistent (read"},
        {"preset = config\norder = fifo", "in the order in which it made them", "caused"},
        {"preset = config\nsync = weak", "(sync = weak)", "one order (order"},
        {"preset = config\nsync = release", "(sync = release)", "one order (order"},
        {"preset = config\nsync = entry", "(sync = entry)", "one order (order"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text);
        struct explain_state s = {0};
        struct heard h = {{0}};
        explain(&c, &s, hear, &h);
        if (!strstr(h.all, cases[i].says) || !strstr(h.all, "from its own disk"))
            fail_msg("%s: does not say '%s' in:\n%s", cases[i].text, cases[i].says, h.all);
        if (strstr(h.all, cases[i].never))
            fail_msg("%s: says '%s' in:\n%s", cases[i].text, cases[i].never, h.all);
        explain_brief(&c, &s, hear, &h);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(can_be_chosen),
        cmocka_unit_test(has_tokens),
        cmocka_unit_test(refuses),
        cmocka_unit_test(explains),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
