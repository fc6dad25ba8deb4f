/* SPDX-License-Identifier: MIT
 *
 * whole_file_test.c: what `access = whole-file` implies, and with what it is refused.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/contract/contract.h"

static enum err compose(const char *word, struct contract *c, struct contract_fault *fault)
{
    const char *const words[] = {word, "access=whole-file", NULL};
    return contract_compose_for(PRESET_STRONG, bytes_from(""), words, c, fault);
}

static void it_implies_session_semantics(void **state)
{
    static const struct {
        const char *word;
        enum contract_share share;
    } cases[] = {{"replicas=3", SHARE_SESSION},
                 {"conflict=keep-both", SHARE_SESSION},
                 {"share=transaction", SHARE_TRANSACTION},
                 {"share=immutable", SHARE_IMMUTABLE}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct contract c, again;
        struct contract_fault fault;
        char text[CONTRACT_PRINT_MAX];
        assert_int_equal(compose(cases[i].word, &c, &fault), OK);
        contract_print(&c, text, sizeof text);
        assert_int_equal(contract_parse(bytes_from(text), &again, &fault), OK);
        assert_int_equal(again.access, ACCESS_WHOLE_FILE);
        assert_int_equal(again.share, cases[i].share);
    }
}

static void it_needs_the_leases_of_a_primary(void **state)
{
    static const char *const words[] = {"share=unix",       "read=one",       "server=stateless",
                                        "cache=expire(5s)", "preset=offline", "preset=fast-read",
                                        "preset=config",    "preset=edge",    "preset=bft",
                                        "preset=local"};
    (void)state;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        struct contract c;
        struct contract_fault fault;
        assert_int_equal(compose(words[i], &c, &fault), ERR_CONTRACT);
        assert_non_null(strstr(fault.text, "'access = whole-file' is not legal"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_implies_session_semantics),
        cmocka_unit_test(it_needs_the_leases_of_a_primary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
