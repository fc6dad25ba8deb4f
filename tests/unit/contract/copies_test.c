/* SPDX-License-Identifier: MIT
 *
 * copies_test.c: contracts of replicas that answer reads from their own copies: how many replicas a
 * change needs, what that rules out, and what is promised of it.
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

static void the_scheme_says_who_takes_a_write(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum contract_replicate replicate;
        uint32_t replicas, least;
        enum contract_write write;
    } cases[] = {
        {"preset = fast-read", REPLICATE_WRITE_ALL, 3, 3, WRITE_ALL},
        {"preset = fast-read\nreplicas = 5", REPLICATE_WRITE_ALL, 5, 5, WRITE_ALL},
        {"preset = strong\nreplicate = write-all", REPLICATE_WRITE_ALL, 3, 3, WRITE_ALL},
        {"preset = strong\nreplicate = available", REPLICATE_AVAILABLE, 3, 1, WRITE_AVAILABLE},
        {"preset = fast-read\nreplicate = available\nleast = 2", REPLICATE_AVAILABLE, 3, 2,
         WRITE_AVAILABLE},
        {"preset = strong\nreplicas = 4\nreplicate = virtual-partition", REPLICATE_PARTITION, 4, 3,
         WRITE_AVAILABLE},
        {"preset = strong\nreplicas = 5\nreplicate = virtual-partition\nleast = 4",
         REPLICATE_PARTITION, 5, 4, WRITE_AVAILABLE},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text), again;
        struct contract_fault fault;
        char text[CONTRACT_PRINT_MAX];
        print_message("%s\n", cases[i].text);
        assert_int_equal(c.replicate, cases[i].replicate);
        assert_int_equal(c.replicas, cases[i].replicas);
        assert_int_equal(c.least, cases[i].least);
        assert_int_equal(c.write, cases[i].write);
        assert_int_equal(c.read, READ_ONE);
        assert_int_equal(c.cache, CACHE_INVALIDATE);
        contract_print(&c, text, sizeof text);
        assert_int_equal(parse(text, &again, &fault), OK);
        assert_memory_equal(&c, &again, sizeof c);
    }
    struct contract preset = contract_of(PRESET_FAST_READ), read = legal("preset = fast-read");
    assert_memory_equal(&preset, &read, sizeof read);
}

static void refuses(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t line;
        const char *says;
    } illegal[] = {
        {"preset = fast-read\nleast = 2", 2, "'min-replicas = 3'"},
        {"preset = fast-read\nwrite = all-available", 2, "'write = all'"},
        {"preset = fast-read\nreplicate = available\nwrite = all", 3, "'write = all-available'"},
        {"preset = fast-read\nreplicate = available\nleast = 4", 3, "'min-replicas = 3'"},
        {"preset = strong\nreplicate = virtual-partition\nreplicas = 4\nleast = 2", 4,
         "'min-replicas = 3'"},
        {"preset = fast-read\nread = primary", 2, "'read = one'"},
        {"preset = fast-read\ncache = write-back", 2, "choose write-through+invalidate or"},
        {"preset = fast-read\ncache = expire(5s)", 2, "choose write-through+invalidate or"},
        {"preset = fast-read\naccess = remote\ncache = write-through+update", 3,
         "nothing is cached"},
        {"preset = fast-read\nshare = session", 2, "choose unix or immutable"},
        {"preset = fast-read\nwitness = 1", 2, "replicate = quorum"},
        {"preset = fast-read\nreplicate = primary", 2, "choose write-all,"},
        {"preset = strong\nreplicate = write-al", 2, "'replicate = write-all'"},
    };
    struct contract c;
    struct contract_fault fault;
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(parse(illegal[i].text, &c, &fault), ERR_CONTRACT);
        if (!strstr(fault.text, illegal[i].says) || fault.line != illegal[i].line)
            fail_msg("'%s' says (line %u): %s", illegal[i].text, fault.line, fault.text);
    }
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
        {"preset = fast-read", "Changes wait while any replica is down", "may lag behind"},
        {"preset = fast-read\nreplicate = available", "one replica alone accepts changes",
         "sequentially"},
        {"preset = strong\nreplicate = virtual-partition", "replica fails or comes back",
         "with fewer than 1 "},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c = legal(cases[i].text);
        struct explain_state s = {0};
        struct heard h = {{0}};
        explain(&c, &s, hear, &h);
        if (!strstr(h.all, cases[i].says) || !strstr(h.all, "answers it from its own disk"))
            fail_msg("%s: does not say '%s' in:\n%s", cases[i].text, cases[i].says, h.all);
        if (strstr(h.all, cases[i].never))
            fail_msg("%s: says '%s' in:\n%s", cases[i].text, cases[i].never, h.all);
        memset(&h, 0, sizeof h);
        explain_brief(&c, &s, hear, &h);
        assert_non_null(strstr(h.all, "latest write"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_scheme_says_who_takes_a_write),
        cmocka_unit_test(refuses),
        cmocka_unit_test(explains),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
