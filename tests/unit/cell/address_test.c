/* SPDX-License-Identifier: MIT
 *
 * address_test.c: which addresses a node may give to others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/cell/machines/address.h"

static const struct address_list none = {.count = 0}, one = {1, {"10.0.0.5"}},
                                 many = {3, {"10.0.0.5", "172.17.0.1", "fd00::5"}};

static void judged(const char *listen, const struct address_list *to,
                   const struct address_list *own, const char *says)
{
    struct store_error error = {""};
    assert_int_equal(address_judge(listen, to, own, &error), says ? ERR_USAGE : OK);
    if (says && !strstr(error.text, says))
        fail_msg("'%s' does not say '%s'", error.text, says);
}

/* Debian's installer writes 127.0.1.1 behind the name of the machine. */
static void names(void **state)
{
    (void)state;
    const struct address_list loopback = {1, {"127.0.1.1"}}, six = {1, {"::1"}};
    const struct address_list both = {2, {"127.0.1.1", "10.0.0.5"}};
    judged("debian:4700", &loopback, &one, "'debian' resolves to 127.0.1.1");
    judged("debian:4700", &loopback, &one, "--listen 10.0.0.5:4700");
    judged("debian:4700", &loopback, &many, "it has 10.0.0.5, 172.17.0.1, fd00::5");
    judged("debian:4700", &six, &none, "no address that others could reach");
    judged("debian:4700", &both, &one, NULL);
    judged("debian:4700", &one, &one, NULL);
    judged("unknown:4700", &none, &one, NULL); /* said by who looks it up */
}

/* A cell on one machine, to try things out. */
static void this_machine_alone(void **state)
{
    (void)state;
    const struct address_list loopback = {1, {"127.0.0.1"}}, six = {1, {"::1"}};
    judged("127.0.0.1:4700", &loopback, &one, NULL);
    judged("[::1]:4700", &six, &one, NULL);
    judged("localhost:4700", &loopback, &one, NULL);
    judged("node-1.localhost:4700", &six, &one, NULL);
}

static void one_cable(void **state)
{
    (void)state;
    const struct address_list far = {1, {"fe80::1"}}, six = {1, {"fd00::5"}};
    judged("[fe80::1]:4700", &far, &six, "--listen [fd00::5]:4700");
    judged("[fe80::1%eth0]:4700", &far, &one, "link-local");
    judged("[febf::1]:4700", &far, &one, "link-local");
    judged("[fd00::5]:4700", &six, &six, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names),
        cmocka_unit_test(this_machine_alone),
        cmocka_unit_test(one_cable),
    };
    return cmocka_run_group_tests_name("address", tests, NULL, NULL);
}
