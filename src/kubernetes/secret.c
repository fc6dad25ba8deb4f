/* SPDX-License-Identifier: MIT
 *
 * secret.c: see secret.h.
 */
#include "kubernetes/secret.h"

#include <curl/curl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/settings.h"
#include "core/base/text.h"
#include "io/json.h"
#include "io/whole_file.h"

#define ACCOUNT    "/var/run/secrets/kubernetes.io/serviceaccount"
#define NAME_MOST  253u
#define ANSWER_MAX (2u << 20) /* a Secret holds at most 1 MiB, which base 64 enlarges */
#define TIMEOUT_MS 10000L

enum {
    HTTP_OK = 200,
    HTTP_UNKNOWN_USER = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_MISSING = 404,
    HTTP_CONFLICT = 409
};

struct exchange {
    struct text url, authorization, answer;
    const char *patch; /* NULL: a GET */
    long status;
};

/* Reads the token anew for each request, because kubelet replaces it. */
static enum err prepare(struct exchange *exchange, const char *name, struct store_error *error)
{
    const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
    char *space = whole_file_read(ACCOUNT "/namespace", NULL);
    char *token = whole_file_read(ACCOUNT "/token", NULL);
    enum err err = OK;
    if (host && port && space && token) {
        text_add(&exchange->url, strchr(host, ':') ? "https://[%s]" : "https://%s", host);
        text_add(&exchange->url, ":%s/api/v1/namespaces/%.*s/secrets/%s", port,
                 (int)strcspn(space, "\r\n"), space, name);
        text_add(&exchange->authorization, "Authorization: Bearer %.*s",
                 (int)strcspn(token, "\r\n"), token);
    } else {
        err = err_say(error, ERR_USAGE,
                      "this command runs in a pod with a service account, and here %s is missing. "
                      "Elsewhere, use pactfs init, invite and join",
                      host && port ? ACCOUNT : "KUBERNETES_SERVICE_HOST or _PORT");
    }
    free(space);
    free(token);
    return err;
}

static void end_exchange(struct exchange *exchange)
{
    text_free(&exchange->url);
    text_free(&exchange->authorization);
    text_free(&exchange->answer);
}

static size_t on_answer(char *data, size_t size, size_t count, void *ctx)
{
    struct text *answer = ctx;
    if (size * count > ANSWER_MAX - answer->len)
        return 0;
    text_add_bytes(answer, data, size * count);
    return size * count;
}

static enum err perform(struct exchange *exchange, struct store_error *error)
{
    char why[CURL_ERROR_SIZE] = "";
    CURL *easy = allocated(curl_easy_init());
    struct curl_slist *headers = allocated(curl_slist_append(NULL, exchange->authorization.data));
    if (exchange->patch) {
        headers =
            allocated(curl_slist_append(headers, "Content-Type: application/merge-patch+json"));
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, "PATCH");
        curl_easy_setopt(easy, CURLOPT_POSTFIELDS, exchange->patch);
    }
    curl_easy_setopt(easy, CURLOPT_URL, exchange->url.data);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(easy, CURLOPT_CAINFO, ACCOUNT "/ca.crt");
    curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, TIMEOUT_MS);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_answer);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &exchange->answer);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, why);
    CURLcode code = curl_easy_perform(easy);
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &exchange->status);
    curl_easy_cleanup(easy);
    curl_slist_free_all(headers);
    if (code == CURLE_OK)
        return OK;
    return err_say(error, ERR_UNREACHABLE, "the API server does not answer: %s",
                   why[0] ? why : curl_easy_strerror(code));
}

/* A person may have filled the Secret from a file in any encoding. NULL: it is not text. */
static json_t *decode(const json_t *encoded)
{
    size_t room = json_string_length(encoded), len = 0;
    uint8_t *bytes = zalloc(room + 1);
    struct text plain = {0};
    json_t *value = NULL;
    if (room && sodium_base642bin(bytes, room, json_string_value(encoded), room, NULL, &len, NULL,
                                  sodium_base64_VARIANT_ORIGINAL) == 0) {
        settings_plain((struct bytes){bytes, len}, &plain);
        value = json_string(text_string(&plain));
    }
    text_free(&plain);
    free(bytes);
    return value;
}

static enum err take(struct secret *secret, const json_t *object, struct store_error *error)
{
    json_t *version = json_object_get(json_object_get(object, "metadata"), "resourceVersion");
    const char *key;
    json_t *encoded;
    if (!json_is_string(version))
        return err_say(error, ERR_DECODE,
                       "the API server's answer about the Secret %s is no Secret", secret->name);
    secret_close(secret);
    secret->version = json_incref(version);
    secret->values = json_object();
    json_object_foreach(json_object_get(object, "data"), key, encoded)
    {
        json_object_set_new(secret->values, key, decode(encoded));
    }
    return OK;
}

static enum err refusal(const struct secret *secret, long status, const json_t *object,
                        struct store_error *error)
{
    const char *message = json_get_string(object, "message");
    if (status == HTTP_MISSING)
        return err_say(error, ERR_NOENT, "there is no Secret %s; apply the manifests again",
                       secret->name);
    enum err err = ERR_UNREACHABLE;
    if (status == HTTP_CONFLICT)
        err = ERR_CONFLICT;
    else if (status == HTTP_FORBIDDEN || status == HTTP_UNKNOWN_USER)
        err = ERR_ACCES;
    return err_say(error, err, "the API server refuses the Secret %s with status %ld: %.300s",
                   secret->name, status, message ? message : "no reason given");
}

static enum err request(struct secret *secret, const char *patch, struct store_error *error)
{
    struct exchange exchange = {.patch = patch};
    enum err err = prepare(&exchange, secret->name, error);
    if (err == OK)
        err = perform(&exchange, error);
    if (err == OK) {
        json_t *object = json_loadb(text_string(&exchange.answer), exchange.answer.len, 0, NULL);
        err = exchange.status == HTTP_OK ? take(secret, object, error)
                                         : refusal(secret, exchange.status, object, error);
        json_decref(object);
    }
    end_exchange(&exchange);
    return err;
}

enum err secret_open(struct secret *secret, const char *name, struct store_error *error)
{
    struct exchange trial = {.patch = NULL};
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.");
    *secret = (struct secret){.name = name};
    if (len == 0 || len > NAME_MOST || name[len] || strchr("-.", name[0]))
        return err_say(error, ERR_USAGE,
                       "'%.80s' cannot be the name of a Secret, which has small letters, digits, "
                       "'-' and '.'",
                       name);
    enum err err = prepare(&trial, name, error);
    end_exchange(&trial);
    return err;
}

void secret_close(struct secret *secret)
{
    json_decref(secret->values);
    json_decref(secret->version);
    secret->values = secret->version = NULL;
}

enum err secret_read(struct secret *secret, struct store_error *error)
{
    return request(secret, NULL, error);
}

enum err secret_change(struct secret *secret, json_t *changes, struct store_error *error)
{
    INVARIANT(secret->version != NULL && json_is_object(changes));
    json_t *removed = json_object(), *set = json_object(), *value;
    const char *key;
    json_object_foreach(changes, key, value)
    {
        json_object_set(json_is_null(value) ? removed : set, key, value);
    }
    json_t *patch = json_pack("{s:{s:O}, s:o, s:o}", "metadata", "resourceVersion", secret->version,
                              "data", removed, "stringData", set);
    char *text = allocated(json_dumps(patch, JSON_COMPACT));
    enum err err = request(secret, text, error);
    free(text);
    json_decref(patch);
    json_decref(changes);
    return err;
}

const char *secret_value(const struct secret *secret, const char *key)
{
    const char *value = json_get_string(secret->values, key);
    return value && value[0] ? value : NULL;
}
