/* SPDX-License-Identifier: MIT
 *
 * peer_test.c: another cell's record cannot make a machine connect to its own loopback ports.
 */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/discovery/ring_peer.h"

static void loopback_needs_trust(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    (void)state;
    assert_int_equal(bind(listener, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(listener, 4), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    for (int trusted = 0; trusted < 2; trusted++) {
        struct store_error error = {""};
        struct ring_peer_call call = {
            .to.address_count = 1, .request = json_object(), .timeout_ms = 300, .trusted = trusted};
        snprintf(call.to.addresses[0], RECORD_ADDR_MAX, "127.0.0.1:%u", ntohs(address.sin_port));
        assert_null(ring_peer_ask(&call, &error));
        int connection = accept(listener, NULL, NULL);
        assert_true(trusted || connection < 0);
        if (connection >= 0)
            close(connection);
        assert_int_equal(strstr(error.text, "not the address of another machine") == NULL, trusted);
    }
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(loopback_needs_trust)};
    return cmocka_run_group_tests_name("ring_peer", tests, NULL, NULL);
}
