/* SPDX-License-Identifier: MIT
 *
 * byzantine_test.c: contracts of volumes whose replicas may lie.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/contract/contract.h"

/* Of 3f + 1 replicas f may lie; nothing of the preset that it starts from is left over. */
static void replicas_that_may_lie(void **state)
{
    (void)state;
    char text[CONTRACT_PRINT_MAX];
    struct contract preset = contract_of(PRESET_BFT), c, again;
    struct contract_fault fault;
    assert_int_equal(contract_parse(bytes_from("preset = bft"), &c, &fault), OK);
    assert_memory_equal(&preset, &c, sizeof c);
    assert_int_equal(
        contract_parse(bytes_from("replicate = byzantine\npreset = strong"), &c, &fault),
        ERR_CONTRACT); /* the preset comes first */
    assert_int_equal(
        contract_parse(bytes_from("preset = strong\nreplicate = byzantine\nreplicas = 7"), &c,
                       &fault),
        OK);
    assert_int_equal(c.least, 5);
    assert_int_equal(c.replace_ns, 0);
    contract_print(&c, text, sizeof text);
    assert_int_equal(contract_parse(bytes_from(text), &again, &fault), OK);
    assert_memory_equal(&c, &again, sizeof c);
    static const struct {
        const char *text, *says;
    } illegal[] = {
        {"preset = bft\nreplicas = 5", "'replicas = 4'"},
        {"preset = bft\nreplicas = 3", "'replicas = 4'"},
        {"preset = bft\nreplicas = 9", "'replicas = 7'"},
        {"preset = bft\nsnapshots = daily*7", "cannot read earlier states"},
        {"preset = bft\nguests = read", "'guests = none'"},
        {"preset = bft\naccess = cache", "'access = remote'"},
    };
    for (size_t i = 0; i < sizeof illegal / sizeof *illegal; i++) {
        assert_int_equal(contract_parse(bytes_from(illegal[i].text), &c, &fault), ERR_CONTRACT);
        if (!strstr(fault.text, illegal[i].says))
            fail_msg("'%s' says: %s", illegal[i].text, fault.text);
    }
    struct contract more = preset;
    more.replicas = 7;
    assert_int_equal(contract_change_legal(&preset, &more, &fault), ERR_CONTRACT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(replicas_that_may_lie)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
