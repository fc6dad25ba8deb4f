/* SPDX-License-Identifier: MIT
 *
 * answer.c: see answer.h.
 */
#include "io/s3/answer.h"

#include <ctype.h>
#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

/* --- headers --- */

static void take_text(char *into, size_t size, const char *text)
{
    if (strlen(text) < size)
        memcpy(into, text, strlen(text) + 1);
}

static void take_origin(struct s3_answer *answer, char *url)
{
    char *host = strstr(url, "://");
    if (!host)
        return;
    host[3 + strcspn(host + 3, "/?")] = '\0';
    for (char *at = url; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    if (s3_endpoint_sound(url))
        take_text(answer->origin, sizeof answer->origin, url);
}

/* Seconds, or a date (RFC 9110). */
static uint64_t seconds_until(const char *value)
{
    if (isdigit((unsigned char)value[0]))
        return strtoull(value, NULL, 10);
    const time_t then = curl_getdate(value, NULL), now = time(NULL);
    return then > now ? (uint64_t)(then - now) : 0;
}

static void take_field(struct s3_answer *answer, const char *name, char *value)
{
    if (strcasecmp(name, "location") == 0)
        take_origin(answer, value);
    else if (strcasecmp(name, "x-amz-bucket-region") == 0 && s3_region_sound(value))
        take_text(answer->region, sizeof answer->region, value);
    else if (strcasecmp(name, "x-amz-version-id") == 0)
        take_text(answer->version, sizeof answer->version, value);
    else if (strcasecmp(name, "x-amz-delete-marker") == 0)
        answer->delete_marker = strcasecmp(value, "true") == 0;
    else if (strcasecmp(name, "retry-after") == 0)
        answer->retry_after_s = seconds_until(value);
    else if (strcasecmp(name, "content-range") == 0 && strncasecmp(value, "bytes ", 6) == 0)
        answer->range_start = strtoull(value + 6, NULL, 10);
}

void s3_answer_take_header(struct s3_answer *answer, struct bytes line)
{
    struct text copy = {0};
    while (line.len && isspace(line.data[line.len - 1]))
        line.len--;
    if (!line.len)
        return;
    text_add_bytes(&copy, line.data, line.len);
    char *value = strchr(copy.data, ':');
    if (value) {
        *value++ = '\0';
        take_field(answer, copy.data, value + strspn(value, " \t"));
    }
    text_free(&copy);
}

/* --- refusals --- */

void s3_answer_take_error(struct s3_answer *answer, struct bytes body, const struct s3_keys *keys)
{
    const char *const secrets[] = {keys->token, keys->secret, keys->key_id, NULL};
    s3_error_parse(body, secrets, &answer->error);
    if (!answer->region[0] && s3_region_sound(answer->error.region))
        take_text(answer->region, sizeof answer->region, answer->error.region);
}

bool s3_answer_is(const struct s3_answer *answer, const char *code)
{
    return strcmp(answer->error.code, code) == 0;
}

static bool is_one_of(const struct s3_answer *answer, const char *const *codes)
{
    while (*codes && !s3_answer_is(answer, *codes))
        codes++;
    return *codes != NULL;
}

/* S3 itself has no such code, so each server has its own. */
bool s3_answer_is_full(const struct s3_answer *answer)
{
    const struct s3_error *error = &answer->error;
    if (answer->status == 429 || answer->status == 503) /* a quota of requests */
        return false;
    return answer->status == 507 || strcasestr(error->code, "quota") ||
           strcasestr(error->code, "StorageFull") || strcasestr(error->code, "Insufficient") ||
           strcasestr(error->message, "storage cap");
}

/* 307 is what a new bucket answers until its name has spread; 501 and 505 do not pass. */
bool s3_answer_may_pass(const struct s3_answer *answer)
{
    static const char *const codes[] = {"RequestTimeout",
                                        "SlowDown",
                                        "IncompleteBody",
                                        "BadDigest",
                                        "OperationAborted",
                                        "ConditionalRequestConflict",
                                        NULL};
    long status = answer->status;
    if (s3_answer_is_full(answer))
        return false;
    return (status >= 500 && status != 501 && status != 505) || status == 408 || status == 429 ||
           status == 307 || is_one_of(answer, codes);
}

bool s3_answer_blames_keys(const struct s3_answer *answer)
{
    static const char *const codes[] = {"ExpiredToken",       "TokenRefreshRequired",
                                        "InvalidToken",       "SignatureDoesNotMatch",
                                        "InvalidAccessKeyId", NULL};
    return is_one_of(answer, codes);
}

static void advise(const struct s3_answer *answer, struct text *out)
{
    static const char *const known[][2] = {
        {"InvalidAccessKeyId", "the server does not know the access key"},
        {"SignatureDoesNotMatch", "the secret key is wrong"},
        {"ExpiredToken", "renew the keys in their file, on every node"},
        {"AccessDenied", "the keys need the rights to put, get, list and delete"},
        {"RequestTimeTooSkewed", "set this node's clock"},
        {"AuthorizationHeaderMalformed", "the region may be wrong"},
        {"InvalidObjectState", "restore the object from its archive class"},
        {"NoSuchBucket", "create the bucket, or correct its name"}};
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (s3_answer_is(answer, known[i][0]))
            text_add(out, "; %s", known[i][1]);
    if (answer->status / 100 != 3)
        return;
    if (answer->origin[0])
        text_add(out, "; its redirect to %.80s is not followed", answer->origin);
    text_add(out, "; use the --endpoint of the bucket's region");
    if (answer->region[0])
        text_add(out, ", and --region %s", answer->region);
}

enum err s3_answer_explain(const struct s3_answer *answer, enum err err, struct store_error *why)
{
    const struct s3_error *error = &answer->error;
    struct text text = {0};
    text_add(&text, "HTTP %ld%s%s", answer->status, error->code[0] ? " " : "", error->code);
    if (error->message[0])
        text_add(&text, " \"%s\"", error->message);
    advise(answer, &text);
    err_say(why, err, "%s", text.data);
    text_free(&text);
    return err;
}
