/* SPDX-License-Identifier: MIT
 *
 * edition_log_test.c: a program appends to a file and closes it. The process dies at each step,
 * and the next one goes on from the log and the volume as they were then.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/client/transaction/edition_log.h"

#define INO     7u
#define NUMBER  1u
#define MOMENTS 64u

struct file {
    char text[32];
    int64_t mtime;
};

/* What outlives the process. */
struct moment {
    struct file file;
    uint64_t log[2048], log_size;
    bool kept;
    uint32_t answered; /* calls: the appends, then the close */
};

struct world {
    struct env env;
    struct executor volume;
    struct edition_store store;
    struct moment now, moments[MOMENTS];
    uint32_t moment_count;
    struct file in_transaction;
    bool full;
    uint32_t refusals; /* of the next beginnings */
    struct editions *editions;
    struct edition *edition;
    struct publishing publishing;
    enum err closed;
};

static const char *const appends[] = {"one", "two"};
static const struct moment start = {.file = {"old", 1}};

static void note_moment(struct world *w)
{
    assert_true(w->moment_count < MOMENTS);
    w->moments[w->moment_count++] = w->now;
}

/* --- the world --- */

static struct fs_attr attr_of(const struct file *file)
{
    return (struct fs_attr){.ino = INO,
                            .nlink = 1,
                            .size = strlen(file->text),
                            .mtime = file->mtime,
                            .ctime = file->mtime};
}

static bool execute(struct executor *executor, struct request *request)
{
    struct world *w = OWNER(executor, struct world, volume);
    const struct fs_op *op = &request->op;
    struct file *file = op->txn ? &w->in_transaction : &w->now.file;
    if (op->code == FS_BEGIN && w->refusals) {
        w->refusals--;
        request->err = ERR_ABORTED;
        return true;
    }
    if (op->code == FS_BEGIN) {
        *file = w->now.file;
    } else if (op->code == FS_WRITE) {
        memcpy(file->text + strlen(file->text), op->value.data, op->value.len);
        file->mtime++;
    } else if (op->code == FS_COMMIT) {
        w->now.file = *file;
        note_moment(w);
    }
    request->result.attr = attr_of(file);
    request->keep_ns = !op->txn;
    request->err = OK;
    return true;
}

static bool write_log(struct edition_store *store, uint64_t number, uint64_t at,
                      const struct bytes *parts, uint32_t count)
{
    struct world *w = OWNER(store, struct world, store);
    uint8_t *log = (uint8_t *)w->now.log, *end = log + at;
    assert_int_equal(number, NUMBER);
    assert_true(at == 0 || at == w->now.log_size);
    if (w->full)
        return false;
    for (uint32_t i = 0; i < count; i++)
        bytes_copy(&end, parts[i]);
    w->now.log_size++; /* torn */
    note_moment(w);
    w->now.log_size = (uint64_t)(end - log);
    note_moment(w);
    return true;
}

static void end_log(struct edition_store *store, uint64_t number, bool keep)
{
    struct world *w = OWNER(store, struct world, store);
    (void)number;
    w->now.kept = keep;
    w->now.log_size = 0;
}

static uint64_t random_number(struct env *env)
{
    (void)env;
    return 1000;
}

static void timer_start(struct env *env, struct env_timer *timer, uint64_t after_ns)
{
    (void)env, (void)timer, (void)after_ns;
}

static void timer_stop(struct env *env, struct env_timer *timer)
{
    (void)env, (void)timer;
}

static struct world *world_new(const struct moment *moment)
{
    static const struct env_ops env_ops = {
        .random = random_number, .timer_start = timer_start, .timer_stop = timer_stop};
    static const struct executor_ops volume_ops = {.execute = execute};
    struct world *w = zalloc(sizeof *w);
    w->env.ops = &env_ops;
    w->volume.ops = &volume_ops;
    w->store = (struct edition_store){.write = write_log, .end = end_log};
    w->now = *moment;
    w->editions = editions_new(
        &(struct editions_options){.env = &w->env, .inner = &w->volume, .store = &w->store});
    w->now.log_size = editions_inherit(
        w->editions, NUMBER, (struct bytes){(const uint8_t *)moment->log, moment->log_size});
    return w;
}

static void world_free(struct world *w)
{
    assert_int_equal(w->now.log_size, 0);
    editions_free(w->editions);
    free(w);
}

/* --- the program --- */

static void ignore(struct request *request)
{
    (void)request;
}

static enum err append(struct world *w, uint32_t index)
{
    struct executor *executor = editions_executor(w->editions);
    struct request request = {0};
    request_begin(&request);
    request.op = (struct fs_op){.code = FS_WRITE,
                                .ino = INO,
                                .flags = FS_WRITE_APPEND,
                                .value = bytes_from(appends[index])};
    request.token = 10 + index;
    request.edition = w->edition;
    request.done = ignore;
    executor->ops->execute(executor, &request);
    const enum err err = request.err;
    request_free(&request);
    return err;
}

static void published(struct publishing *publishing, enum err err)
{
    OWNER(publishing, struct world, publishing)->closed = err;
}

/* Makes the calls that are unanswered, and returns the first error. */
static enum err finish(struct world *w)
{
    const struct fs_attr shown = attr_of(&start.file);
    enum err err = OK;
    w->edition = edition_reopen(w->editions, NUMBER, &shown, w->now.answered > 0);
    editions_resume(w->editions);
    for (; w->now.answered < 2 && err == OK; w->now.answered++)
        err = append(w, w->now.answered);
    w->publishing = (struct publishing){.done = published};
    w->closed = ERR_TIMEOUT;
    edition_publish(w->edition, &w->publishing);
    edition_close(w->edition);
    return err != OK ? err : w->closed;
}

/* --- tests --- */

static struct world *undisturbed(void)
{
    struct world *w = world_new(&start);
    assert_int_equal(finish(w), OK);
    assert_true(w->moment_count > 10);
    return w;
}

static struct world *restart_at(const struct moment *moment)
{
    struct world *w = world_new(moment);
    assert_int_equal(finish(w), OK);
    assert_string_equal(w->now.file.text, "oldonetwo");
    assert_false(w->now.kept);
    return w;
}

/* EL1 to EL3 */
static void two_crashes_at_any_moments_lose_and_double_nothing(void **state)
{
    struct world *first = undisturbed();
    (void)state;
    for (uint32_t i = 0; i < first->moment_count; i++) {
        struct world *second = restart_at(&first->moments[i]);
        for (uint32_t k = 0; k < second->moment_count; k++)
            world_free(restart_at(&second->moments[k]));
        world_free(second);
    }
    world_free(first);
}

/* EL4, EL5 */
static void a_file_that_nobody_has_open_is_published_or_kept(void **state)
{
    struct world *first = undisturbed();
    uint32_t published_alone = 0;
    (void)state;
    for (uint32_t i = 0; i < first->moment_count; i++) {
        const struct moment *moment = &first->moments[i];
        struct world *w = world_new(moment);
        editions_resume(w->editions);
        const bool whole = strcmp(w->now.file.text, "oldonetwo") == 0;
        assert_true(whole || strcmp(w->now.file.text, "old") == 0);
        assert_true(whole ? !w->now.kept : w->now.kept || !moment->answered);
        published_alone += whole && moment->file.mtime == start.file.mtime;
        world_free(w);
    }
    assert_true(published_alone > 0);
    world_free(first);
}

/* EL5 */
static void changes_are_kept_if_another_machine_has_published(void **state)
{
    struct world *first = undisturbed();
    (void)state;
    for (uint32_t i = 0; i < first->moment_count; i++) {
        struct moment moment = first->moments[i];
        if (moment.answered != 1)
            continue;
        moment.file = (struct file){"theirs", 99};
        struct world *w = world_new(&moment);
        assert_int_equal(finish(w), ERR_SNAPSHOT_GONE);
        assert_string_equal(w->now.file.text, "theirs");
        assert_true(w->now.kept);
        world_free(w);
    }
    world_free(first);
}

/* EL4, EL5 */
static void a_publication_that_was_asked_for_can_lose(void **state)
{
    struct world *first = undisturbed();
    uint32_t lost = 0;
    (void)state;
    for (uint32_t i = 0; i < first->moment_count; i++) {
        struct moment moment = first->moments[i];
        if (moment.answered != 2 || moment.file.mtime != start.file.mtime)
            continue;
        moment.file = (struct file){"theirs", 99};
        struct world *w = world_new(&moment);
        assert_int_equal(finish(w), ERR_SNAPSHOT_GONE);
        assert_true(w->now.kept);
        lost++;
        world_free(w);
    }
    assert_true(lost > 0);
    world_free(first);
}

/* E8 of editions.c */
static void a_write_waits_while_a_large_commit_is_carried_out(void **state)
{
    struct world *w = world_new(&start);
    (void)state;
    w->refusals = 20;
    assert_int_equal(finish(w), OK);
    assert_string_equal(w->now.file.text, "oldonetwo");
    world_free(w);
    w = world_new(&start);
    w->refusals = UINT32_MAX;
    assert_int_equal(finish(w), ERR_TIMEOUT);
    world_free(w);
}

/* EL1 */
static void a_log_that_lacks_a_change_is_deleted(void **state)
{
    const struct fs_attr shown = attr_of(&start.file);
    struct world *w = world_new(&start);
    (void)state;
    w->edition = edition_open(w->editions, &shown, true);
    assert_int_equal(append(w, 0), OK);
    assert_true(edition_survives(w->edition));
    w->full = true;
    assert_int_equal(append(w, 1), OK);
    assert_false(edition_survives(w->edition));
    w->now.answered = 2;
    struct world *next = world_new(&w->now);
    assert_int_equal(finish(next), ERR_IO);
    assert_string_equal(next->now.file.text, "old");
    world_free(next);
    edition_close(w->edition);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_crashes_at_any_moments_lose_and_double_nothing),
        cmocka_unit_test(a_file_that_nobody_has_open_is_published_or_kept),
        cmocka_unit_test(changes_are_kept_if_another_machine_has_published),
        cmocka_unit_test(a_publication_that_was_asked_for_can_lose),
        cmocka_unit_test(a_write_waits_while_a_large_commit_is_carried_out),
        cmocka_unit_test(a_log_that_lacks_a_change_is_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
