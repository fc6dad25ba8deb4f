/* SPDX-License-Identifier: MIT
 *
 * events.c: the bodies of the change feed's messages. No decoded path leaves its directory.
 */
#include "fuzz.h"

#include "core/base/assert.h"
#include "core/wire/events.h"

static void check_path(struct bytes path)
{
    char text[EVENT_PATH_MAX + 3] = "/";
    INVARIANT(path.len <= EVENT_PATH_MAX);
    if (!path.len)
        return;
    memcpy(text + 1, path.data, path.len);
    text[path.len + 1] = '/';
    INVARIANT(strlen(text) == path.len + 2);
    INVARIANT(!strstr(text, "//") && !strstr(text, "/./") && !strstr(text, "/../"));
}

static void check_event(const struct event *event)
{
    struct text first = {0}, second = {0};
    struct event again;
    check_path(event->at.path);
    check_path(event->from.path);
    event_add(&first, event);
    struct bytes body = {(const uint8_t *)first.data, first.len};
    INVARIANT(event_take(&body, &again) && body.len == 0);
    event_add(&second, &again);
    INVARIANT(first.len == second.len && memcmp(first.data, second.data, first.len) == 0);
    text_free(&first);
    text_free(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes body = {data, size};
    struct watch_question question;
    struct close_notice notice;
    struct event event;
    while (event_take(&body, &event))
        check_event(&event);
    body = (struct bytes){data, size};
    (void)question_take(&body, &question);
    while (close_notice_take(&body, &notice))
        INVARIANT(body.data + body.len == data + size);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct text body = {0};
    if (number >= EVENT_KINDS - 1)
        return 0;
    const struct event event = {.kind = (enum event_kind)(EVENT_CREATE + number),
                                .number = number,
                                .ino = 7,
                                .at = {bytes_from("a/.b/..c"), 5},
                                .from = {bytes_from("d./e"), 6}};
    event_add(&body, &event);
    event_add(&body, &event);
    const size_t size = body.len;
    memcpy(out, body.data, size);
    text_free(&body);
    return size;
}
