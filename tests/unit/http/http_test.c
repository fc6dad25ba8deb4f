/* SPDX-License-Identifier: MIT
 *
 * http_test.c: questions over real sockets: answered at once, or later by another thread; and peers
 * that ask for too much, or are too slow.
 */
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/http/certificate.h"
#include "io/http/http.h"
#include "io/whole_file.h"

#define PATIENCE_MS 100u
#define GET(path)   "GET " path " HTTP/1.1\r\nHost: x\r\nCookie: a=1\r\n\r\n"

struct test {
    struct httpd_server *server;
    unsigned asked, held;
    struct httpd_request *waiting[4];
    pthread_mutex_t lock;
    pthread_cond_t more;
};

static void say(struct httpd_request *request, const char *text)
{
    struct httpd_answer answer = {
        .status = 200, .type = "text/plain", .body = text, .len = strlen(text)};
    httpd_answer(request, &answer);
}

static void on_request(void *ctx, struct httpd_request *request)
{
    struct test *test = ctx;
    const char *cookie = httpd_header(request, "cookie");
    test->asked++;
    assert_true(cookie && strcmp(cookie, "a=1") == 0);
    if (strcmp(httpd_path(request), "/later") != 0) {
        say(request, httpd_is_glance(request) ? "glance" : httpd_path(request));
        return;
    }
    pthread_mutex_lock(&test->lock);
    test->waiting[test->held++] = request;
    pthread_cond_signal(&test->more);
    pthread_mutex_unlock(&test->lock);
}

/* Answers those who wait, once there are so many, from this thread. */
static void say_later(struct test *test, unsigned count)
{
    pthread_mutex_lock(&test->lock);
    while (test->held < count)
        pthread_cond_wait(&test->more, &test->lock);
    while (test->held)
        say(test->waiting[--test->held], "later");
    pthread_mutex_unlock(&test->lock);
}

static int begin(void **state)
{
    struct test *test = calloc(1, sizeof *test);
    struct store_error error = {""};
    struct httpd_options options = {
        .listen = "127.0.0.1:0", .patience_ms = PATIENCE_MS, .request = on_request, .ctx = test};
    pthread_mutex_init(&test->lock, NULL);
    pthread_cond_init(&test->more, NULL);
    assert_int_equal(httpd_open(&options, &test->server, &error), OK);
    assert_string_equal(httpd_scheme(test->server), "http");
    *state = test;
    return 0;
}

static int end(void **state)
{
    struct test *test = *state;
    httpd_close(test->server);
    free(test);
    return 0;
}

static int dial(const struct httpd_server *server)
{
    const char *address = httpd_address(server);
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)strtoul(strrchr(address, ':') + 1, 0, 10)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    return fd;
}

/* Reads until `words` have come; false: the connection has ended before. */
static bool hears(int fd, const char *words)
{
    char text[4096] = "";
    size_t used = 0;
    while (!strstr(text, words)) {
        ssize_t got = recv(fd, text + used, sizeof text - 1 - used, 0);
        if (got <= 0)
            return false;
        used += (size_t)got;
        text[used] = 0;
    }
    return true;
}

static void read_fingerprint(const char *path, char out[FINGERPRINT_MAX])
{
    char *text = whole_file_read(path, NULL);
    certificate_fingerprint(text, out);
    assert_int_equal(strlen(out), FINGERPRINT_MAX - 1);
    free(text);
}

static void tell(int fd, const char *text)
{
    assert_true(send(fd, text, strlen(text), MSG_NOSIGNAL) == (ssize_t)strlen(text));
}

static void test_answers(void **state)
{
    int fd = dial(((struct test *)*state)->server);
    tell(fd, GET("/now%20and%3f?x=1"));
    assert_true(hears(fd, "\r\n\r\n/now and?"));
    for (unsigned i = 0; i < 3; i++) {
        tell(fd, GET("/later"));
        say_later(*state, 1);
        assert_true(hears(fd, "\r\n\r\nlater"));
    }
    tell(fd, "HEAD / HTTP/1.1\r\nHost: x\r\nCookie: a=1\r\n\r\n");
    assert_true(hears(fd, "Content-Length: 6"));
    close(fd);
}

static void test_headers(void **state)
{
    int fd = dial(((struct test *)*state)->server);
    tell(fd, GET("/"));
    assert_true(hears(fd, "frame-ancestors 'none'"));
    tell(fd, GET("/"));
    assert_true(hears(fd, "Content-Type: text/plain"));
    close(fd);
}

/* Several wait, on connections of their own, and one of them does not. */
static void test_gone(void **state)
{
    int fds[4];
    for (unsigned i = 0; i < 4; i++) {
        fds[i] = dial(((struct test *)*state)->server);
        tell(fds[i], GET("/later"));
    }
    close(fds[0]);
    say_later(*state, 4);
    for (unsigned i = 1; i < 4; i++) {
        assert_true(hears(fds[i], "later"));
        close(fds[i]);
    }
}

static void test_refused(void **state)
{
    struct test *test = *state;
    char *much = calloc(1, 2 * HTTP_HEAD_MAX);
    int fd = dial(test->server);
    tell(fd, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
    assert_true(hears(fd, " 405 "));
    close(fd);
    fd = dial(test->server);
    tell(fd, "GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n12345");
    assert_true(hears(fd, " 413 "));
    close(fd);
    fd = dial(test->server);
    snprintf(much, 2 * HTTP_HEAD_MAX, "GET / HTTP/1.1\r\nHost: ");
    memset(much + strlen(much), 'x', 2 * HTTP_HEAD_MAX - 1 - strlen(much));
    tell(fd, much);
    assert_false(hears(fd, " 200 "));
    close(fd);
    assert_int_equal(test->asked, 0);
    free(much);
}

/* A letter now and then keeps no connection. */
static void test_slow(void **state)
{
    struct test *test = *state;
    struct pollfd ended = {.fd = dial(test->server), .events = POLLIN};
    for (unsigned i = 0; i < 1000 && poll(&ended, 1, 10) == 0; i++) {
        tell(ended.fd, i ? "x" : "GET /");
        httpd_tick(test->server);
    }
    assert_true(ended.revents != 0);
    assert_false(hears(ended.fd, " 200 "));
    close(ended.fd);
}

static void test_bad_address(void **state)
{
    static const char *const words[] = {
        "", "4780", "x:", ":80", "::1:80", "127.0.0.1:99999999", "0.0.0.0:80", "[::]:80"};
    struct test *test = *state;
    struct store_error error = {""};
    struct httpd_server *server;
    struct httpd_options options = {.listen = httpd_address(test->server), .request = on_request};
    assert_int_equal(httpd_open(&options, &server, &error), ERR_BUSY);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        options.listen = words[i];
        assert_int_equal(httpd_open(&options, &server, &error), ERR_USAGE);
    }
    options.listen = "127.0.0.1:0";
    options.certificate = "/dev/null";
    assert_int_equal(httpd_open(&options, &server, &error), ERR_CERTIFICATE);
}

/* Browsers warn of the certificate that is made here; what they show is what is told. */
static void test_https(void **state)
{
    struct test *test = *state;
    char path[] = "/tmp/pactfs-http-XXXXXX", told[FINGERPRINT_MAX], shown[FINGERPRINT_MAX];
    struct store_error error = {""};
    struct httpd_server *server;
    struct httpd_options options = {
        .listen = "127.0.0.1:0", .certificate = path, .request = on_request, .ctx = test};
    close(mkstemp(path));
    assert_int_equal(certificate_keep(path, "127.0.0.1", &error), OK);
    read_fingerprint(path, told);
    assert_int_equal(certificate_keep(path, "127.0.0.1", &error), OK);
    read_fingerprint(path, shown);
    assert_string_equal(told, shown); /* it was kept */
    assert_int_equal(httpd_open(&options, &server, &error), OK);
    assert_string_equal(httpd_scheme(server), "https");

    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL_CTX_load_verify_locations(ctx, path, NULL);
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
    SSL *ssl = SSL_new(ctx);
    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), "127.0.0.1");
    int fd = dial(server);
    SSL_set_fd(ssl, fd);
    assert_int_equal(SSL_connect(ssl), 1);
    assert_int_equal(SSL_write(ssl, GET("/safe"), (int)strlen(GET("/safe"))),
                     (int)strlen(GET("/safe")));
    char text[4096];
    int got = SSL_read(ssl, text, sizeof text - 1);
    assert_true(got > 0);
    text[got] = 0;
    assert_non_null(strstr(text, " 200 OK"));
    SSL_free(ssl);
    SSL_CTX_free(ctx);
    close(fd);
    httpd_close(server);
    assert_int_equal(certificate_keep(path, "other.example", &error), OK);
    read_fingerprint(path, shown);
    assert_string_not_equal(told, shown);
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_answers, begin, end),
        cmocka_unit_test_setup_teardown(test_headers, begin, end),
        cmocka_unit_test_setup_teardown(test_gone, begin, end),
        cmocka_unit_test_setup_teardown(test_refused, begin, end),
        cmocka_unit_test_setup_teardown(test_slow, begin, end),
        cmocka_unit_test_setup_teardown(test_bad_address, begin, end),
        cmocka_unit_test_setup_teardown(test_https, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
