/* SPDX-License-Identifier: MIT
 *
 * probe.c: see probe.h.
 */
#include "csi/probe.h"

#include <curl/curl.h>
#include <errno.h>
#include <string.h>

#include "admin/admin.h"
#include "core/base/assert.h"
#include "csi/listener.h"

#define PROBE_MS     10000
#define FRAME_HEADER 5 /* bytes of a gRPC message's flag and length */

static int alive(const char *endpoint)
{
    printf("the service on %s answers\n", endpoint);
    return EXIT_DONE;
}

static size_t count_bytes(char *data, size_t size, size_t count, void *total)
{
    (void)data;
    *(size_t *)total += size * count;
    return size * count;
}

int probe_server(const char *endpoint)
{
    static const char empty_message[FRAME_HEADER] = {0};
    size_t answered = 0;
    CURL *easy = allocated(curl_easy_init());
    struct curl_slist *headers =
        allocated(curl_slist_append(NULL, "Content-Type: application/grpc"));
    curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, endpoint);
    curl_easy_setopt(easy, CURLOPT_URL, "http://localhost/csi.v1.Identity/Probe");
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, empty_message);
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE, (long)sizeof empty_message);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)PROBE_MS);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, count_bytes);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &answered);
    const CURLcode code = curl_easy_perform(easy);
    curl_easy_cleanup(easy);
    curl_slist_free_all(headers);
    if (code == CURLE_OK && answered > FRAME_HEADER) /* a refusal has no message */
        return alive(endpoint);
    return complain("the service on %s does not answer: %s", endpoint,
                    code == CURLE_OK ? "it is no CSI driver" : curl_easy_strerror(code));
}

int probe_mounter(const char *endpoint)
{
    struct client client = {.fd = listener_connect(endpoint)};
    if (client.fd < 0)
        return complain("the service on %s does not answer: %s", endpoint, strerror(errno));
    json_t *answer = client_ask(&client, "probe", PROBE_MS);
    const int code = answer_ok(answer) ? alive(endpoint)
                                       : complain("the service on %s does not answer", endpoint);
    json_decref(answer);
    client_close(&client);
    return code;
}
