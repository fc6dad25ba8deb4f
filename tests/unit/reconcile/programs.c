/* SPDX-License-Identifier: MIT
 *
 * programs.c: the programs of journey.h, each with a plain model of what there has to be.
 *
 *   1  In its own directory a program finds exactly what it did, whoever answers, at any time (P1).
 *   2  It finds each line of the log that anybody on its machine has found before.
 *   3  Each line that was appended is there once in the end; those of one program in their order.
 *
 * Of what was under way when a machine was stopped it may be one or the other.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "journey.h"

#define LOG_ROOM (1u << 20)

enum what {
    CREATE,
    APPEND,
    WRITE,
    CUT,
    RENAME,
    REPLACE,
    REMOVE,
    CHMOD,
    CHANGES, /* those before change the room */
    SURVEY = CHANGES,
    LOG_APPEND,
    LOG_READ,
    KINDS
};

static uint32_t draw(const struct program *p, uint32_t below)
{
    return chance_below(&p->machine->j->chance, below);
}

static void broken(const struct program *p, const char *what, const char *detail)
{
    fail_msg("seed %llu, %.3f s, machine %u (%s), program %u: %s: %s",
             (unsigned long long)p->machine->j->seed, (double)sim_now(p->machine->j->sim) / 1e9,
             p->machine->number, state_name(machine_state(p->machine)), p->writer, what, detail);
}

/* --- the model --- */

static void change_text(struct file *file, const struct step *s, size_t at)
{
    if (at > file->len)
        memset(file->text + file->len, 0, at - file->len);
    memcpy(file->text + at, s->text, s->len);
    if (file->len < at + s->len)
        file->len = at + s->len;
}

static void model(struct room *room, const struct step *s)
{
    struct file *file = &room->files[s->file], *other = &room->files[s->other];
    switch ((enum what)s->what) {
    case CREATE:
        *file = (struct file){.there = true, .mode = 0644};
        memcpy(file->name, s->name, sizeof file->name);
        break;
    case APPEND:
        change_text(file, s, file->len);
        break;
    case WRITE:
        change_text(file, s, s->at);
        break;
    case CUT:
        file->len = s->at;
        break;
    case RENAME:
        memcpy(file->name, s->name, sizeof file->name);
        break;
    case REPLACE:
        memcpy(file->name, other->name, sizeof file->name);
        other->there = false;
        break;
    case REMOVE:
        file->there = false;
        break;
    case CHMOD:
        file->mode = s->mode;
        break;
    default:
        break;
    }
}

static const struct file *by_name(const struct room *room, const char *name)
{
    for (uint32_t i = 0; i < FILES; i++)
        if (room->files[i].there && strcmp(room->files[i].name, name) == 0)
            return &room->files[i];
    return NULL;
}

static uint32_t files_in(const struct room *room)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < FILES; i++)
        count += room->files[i].there;
    return count;
}

/* NULL: it is what it has to be. */
static const char *difference(const struct room *is, const struct room *wanted)
{
    static char text[200];
    if (files_in(is) != files_in(wanted)) {
        snprintf(text, sizeof text, "%u files instead of %u", files_in(is), files_in(wanted));
        return text;
    }
    for (uint32_t i = 0; i < FILES; i++) {
        const struct file *file = &wanted->files[i], *found;
        if (!file->there)
            continue;
        found = by_name(is, file->name);
        bool same = found && found->len == file->len && found->mode == file->mode &&
                    memcmp(found->text, file->text, file->len) == 0;
        if (same)
            continue;
        snprintf(text, sizeof text, "%s: %zu bytes, mode %o instead of %zu, %o", file->name,
                 found ? found->len : 0, found ? found->mode : 0, file->len, file->mode);
        return text;
    }
    return NULL;
}

/* --- asking --- */

static void done(struct request *request);

static void ask(struct program *p, const struct fs_op *op)
{
    struct executor *executor = machine_executor(p->machine);
    request_begin(&p->request);
    p->request.op = *op;
    p->request.op.cred.checked = true;
    p->request.durable = p->machine->travels; /* a stop may take the rest */
    p->request.into = p->buffer;
    p->request.done = done;
    p->request.ctx = p;
    p->busy = true;
    if (executor->ops->execute(executor, &p->request))
        done(&p->request);
}

/* Looks at everything. */
static void survey(struct program *p)
{
    const struct fs_op op = {
        .code = FS_READDIR, .ino = p->dir, .length = 100, .flags = FS_READDIR_PLUS};
    p->surveys = true;
    ask(p, &op);
}

static void ask_step(struct program *p)
{
    struct step *s = &p->step;
    const struct file *file = &p->room.files[s->file], *other = &p->room.files[s->other];
    struct fs_op op = {.ino = file->ino, .offset = s->at};
    op.value = (struct bytes){(const uint8_t *)s->text, s->len};
    switch ((enum what)s->what) {
    case CREATE:
        op = (struct fs_op){
            .code = FS_MKNOD, .ino = p->dir, .name = bytes_from(s->name), .mode = 0100644};
        break;
    case APPEND:
        op.code = FS_WRITE;
        op.flags = FS_WRITE_APPEND;
        break;
    case WRITE:
        op.code = FS_WRITE;
        break;
    case CUT:
        op = (struct fs_op){
            .code = FS_SETATTR, .ino = file->ino, .set = FS_SET_SIZE, .attr.size = s->at};
        break;
    case RENAME:
    case REPLACE:
        op = (struct fs_op){.code = FS_RENAME,
                            .ino = p->dir,
                            .ino2 = p->dir,
                            .name = bytes_from(file->name),
                            .name2 = bytes_from(s->what == RENAME ? s->name : other->name)};
        break;
    case REMOVE:
        op = (struct fs_op){.code = FS_UNLINK, .ino = p->dir, .name = bytes_from(file->name)};
        break;
    case CHMOD:
        op = (struct fs_op){
            .code = FS_SETATTR, .ino = file->ino, .set = FS_SET_MODE, .attr.mode = s->mode};
        break;
    case LOG_APPEND:
        op = (struct fs_op){.code = FS_WRITE,
                            .ino = p->machine->j->log,
                            .flags = FS_WRITE_APPEND,
                            .value = op.value};
        break;
    case LOG_READ:
        memcpy(p->seen, p->machine->seen, sizeof p->seen);
        op = (struct fs_op){.code = FS_READ, .ino = p->machine->j->log, .length = LOG_ROOM};
        break;
    default:
        survey(p);
        return;
    }
    ask(p, &op);
}

/* --- what it does next --- */

static bool choose_file(struct program *p, uint32_t *out)
{
    uint32_t from = draw(p, FILES);
    for (uint32_t i = 0; i < FILES; i++) {
        *out = (from + i) % FILES;
        if (p->room.files[*out].there)
            return true;
    }
    return false;
}

static void new_name(struct program *p, char name[12])
{
    snprintf(name, 12, "f%u", p->names++ % 100000);
}

/* As kernels see to it. */
static bool others_append(const struct program *p)
{
    for (uint32_t i = 0; i < PROGRAMS; i++) {
        const struct program *other = &p->machine->programs[i];
        if (other != p && other->busy && other->step.what == LOG_APPEND)
            return true;
    }
    return false;
}

static void choose(struct program *p)
{
    struct step *s = &p->step;
    *s = (struct step){.what = draw(p, KINDS + 4)};
    if (s->what >= KINDS)
        s->what = s->what & 1 ? APPEND : LOG_APPEND;
    if (s->what == LOG_APPEND && others_append(p))
        s->what = LOG_READ;
    if (s->what == LOG_APPEND) {
        s->len = LINE;
        snprintf(s->text, sizeof s->text, "%c%06u........\n", 'a' + (int)p->writer, ++p->lines);
        assert_true(p->lines < LINES_MOST);
        return;
    }
    if (s->what >= SURVEY)
        return;
    bool any = choose_file(p, &s->file);
    if (s->what == CREATE || !any) {
        s->what = CREATE;
        for (s->file = 0; s->file < FILES && p->room.files[s->file].there;)
            s->file++;
        if (s->file == FILES)
            s->what = SURVEY;
        new_name(p, s->name);
        return;
    }
    const struct file *file = &p->room.files[s->file];
    s->mode = 0600 + draw(p, 2) * 044;
    s->at = file->len ? draw(p, (uint32_t)file->len) : 0;
    s->len = 1 + draw(p, 40);
    for (size_t i = 0; i < s->len; i++)
        s->text[i] = (char)('!' + draw(p, 90));
    if (file->len + s->len > TEXT_MOST && (s->what == APPEND || s->what == WRITE))
        s->what = CUT;
    if (s->what == RENAME)
        new_name(p, s->name);
    if (s->what == REPLACE && (!choose_file(p, &s->other) || s->other == s->file))
        s->what = REMOVE;
}

static void due(struct env_timer *timer)
{
    struct program *p = OWNER(timer, struct program, timer);
    if (p->rests && !p->unsure) {
        p->step = (struct step){.what = SURVEY};
        if (p->surveys) /* the last look is over */
            return;
    } else if (p->unsure) {
        survey(p);
        return;
    } else {
        choose(p);
    }
    ask_step(p);
}

void program_go_on(struct program *p)
{
    struct env *env = p->machine->env;
    uint64_t ns = (uint64_t)draw(p, journey_is_long || journey_is_busy ? 100 : 250) * MS;
    p->timer.fire = due;
    env->ops->timer_start(env, &p->timer, ns);
}

/* --- looking at everything --- */

static void compare(struct program *p)
{
    struct room after = p->room;
    const char *why = difference(&p->found, &p->room);
    if (why && p->unsure) {
        model(&after, &p->step);
        why = difference(&p->found, &after);
    }
    if (why)
        broken(p, "what is there is not what it did", why);
    if (p->unsure) /* it starts anew, and finds its files by their names */
        p->room = p->found;
    p->unsure = false;
    p->surveys = p->rests;
    if (!p->rests)
        program_go_on(p);
}

static void read_next(struct program *p)
{
    while (p->surveyed < FILES && !p->found.files[p->surveyed].there)
        p->surveyed++;
    if (p->surveyed == FILES) {
        compare(p);
        return;
    }
    const struct fs_op op = {
        .code = FS_READ, .ino = p->found.files[p->surveyed].ino, .length = TEXT_MOST};
    ask(p, &op);
}

static void take_list(struct program *p, const struct fs_result *result)
{
    uint32_t count = 0;
    memset(&p->found, 0, sizeof p->found);
    p->surveyed = 0;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        struct file *file = &p->found.files[count];
        if (entry->name.data[0] == '.')
            continue;
        if (count++ == FILES || entry->name.len >= sizeof file->name) {
            char name[64];
            snprintf(name, sizeof name, "%.*s", (int)entry->name.len,
                     (const char *)entry->name.data);
            broken(p, "a file that it did not make", name);
        }
        file->there = true;
        file->ino = entry->attr.ino;
        file->mode = entry->attr.mode & 07777;
        memcpy(file->name, entry->name.data, entry->name.len);
    }
}

static void take_text(struct program *p, const struct fs_result *result)
{
    struct file *file = &p->found.files[p->surveyed++];
    file->len = result->length;
    memcpy(file->text, p->buffer, file->len);
}

/* --- the log --- */

static void look_at_line(struct program *p, const char *line, uint32_t last[WRITERS])
{
    const struct journey *j = p->machine->j;
    uint32_t writer = (uint32_t)(line[0] - 'a'), number = (uint32_t)strtoul(line + 1, NULL, 10);
    char text[80];
    snprintf(text, sizeof text, "%.7s behind %u", line, writer < WRITERS ? last[writer] : 0);
    if (writer >= WRITERS || number <= last[writer])
        broken(p, "a line is there twice, or in another order", text);
    while (++last[writer] < number)
        if (!j->doubted[writer][last[writer]])
            broken(p, "a line is not there", text);
}

static void look_at_log(struct program *p, size_t len)
{
    struct machine *m = p->machine;
    uint32_t last[WRITERS] = {0};
    char text[80];
    for (size_t at = 0; at + LINE <= len; at += LINE)
        look_at_line(p, (const char *)p->buffer + at, last);
    for (uint32_t i = 0; i < WRITERS; i++) {
        while (last[i] < p->seen[i] && m->j->doubted[i][last[i] + 1])
            last[i]++;
        snprintf(text, sizeof text, "%c: %u of %u lines", 'a' + (int)i, last[i], p->seen[i]);
        if (last[i] < p->seen[i])
            broken(p, "an earlier state of the log", text);
        if (m->seen[i] < last[i])
            m->seen[i] = last[i];
    }
}

/* --- an answer --- */

static void step_over(struct program *p)
{
    struct step *s = &p->step;
    if (s->what < CHANGES)
        model(&p->room, s);
    if (s->what == CREATE)
        p->room.files[s->file].ino = p->request.result.attr.ino;
    if (s->what == LOG_APPEND && p->machine->seen[p->writer] < p->lines)
        p->machine->seen[p->writer] = p->lines;
    if (s->what == LOG_READ)
        look_at_log(p, p->request.result.length);
}

static void tell(const struct program *p, const struct request *request)
{
    char text[400];
    if (p->machine->j->talks && !fs_only_reads(&request->op))
        journey_say(p->machine->j, "  %u.%u %s (%s): %s", p->machine->number, p->writer,
                    fs_op_print(&request->op, text, sizeof text),
                    state_name(machine_state(p->machine)), err_name(request->err));
}

static void done(struct request *request)
{
    struct program *p = request->ctx;
    enum err err = request->err;
    p->busy = false;
    tell(p, request);
    if (err == ERR_NOSPC && p->machine->j->full && !p->surveys) {
        if (p->step.what == LOG_APPEND)
            p->machine->j->doubted[p->writer][p->lines] = true;
        request_end(request);
        program_go_on(p);
        return;
    }
    if (err != OK) {
        char text[300];
        fs_op_print(&request->op, text, sizeof text);
        broken(p, err_name(err), text);
    }
    if (!p->surveys) {
        step_over(p);
        request_end(request);
        program_go_on(p);
        return;
    }
    if (request->op.code == FS_READDIR)
        take_list(p, &request->result);
    else
        take_text(p, &request->result);
    request_end(request);
    read_next(p);
}

/* --- all of them --- */

void programs_begin(struct machine *m)
{
    for (uint32_t i = 0; i < PROGRAMS; i++) {
        struct program *p = &m->programs[i];
        p->machine = m;
        p->writer = (uint32_t)(m - m->j->machines) * PROGRAMS + i;
        p->surveys = false;
        if (!p->buffer)
            p->buffer = calloc(1, LOG_ROOM);
        if (m->j->log && p->dir && !p->busy)
            program_go_on(p);
    }
}

void programs_stopped(struct machine *m)
{
    for (uint32_t i = 0; i < PROGRAMS; i++) {
        struct program *p = &m->programs[i];
        if (p->busy && !p->surveys && p->step.what == LOG_APPEND)
            m->j->doubted[p->writer][p->lines] = true;
        /* In the middle of a look nothing is in doubt that was not before. */
        if (!p->unsure && (p->surveys || !p->busy || p->step.what >= CHANGES))
            p->step = (struct step){.what = SURVEY};
        p->unsure = true;
        p->busy = p->surveys = false;
        request_abandon(&p->request);
        memset(&p->request, 0, sizeof p->request);
    }
}

static bool all_rest(struct journey *j)
{
    for (uint32_t i = 0; i < WRITERS; i++) {
        const struct program *p = &j->machines[i / PROGRAMS].programs[i % PROGRAMS];
        if (p->busy || p->unsure || !p->surveys)
            return false;
    }
    return true;
}

void programs_rest(struct journey *j)
{
    for (uint32_t i = 0; i < WRITERS; i++)
        j->machines[i / PROGRAMS].programs[i % PROGRAMS].rests = true;
    journey_wait(j, all_rest, "the programs end");
}

static void check_room(struct journey *j, const struct program *p)
{
    struct program *inspector = &j->machines[TRAVELLERS].programs[0];
    struct request request = {0};
    request_begin(&request);
    request.op =
        (struct fs_op){.code = FS_READDIR, .ino = p->dir, .length = 100, .flags = FS_READDIR_PLUS};
    journey_do(j, &request);
    assert_int_equal(request.err, OK);
    take_list(inspector, &request.result);
    request_end(&request);
    for (; inspector->surveyed < FILES && inspector->found.files[inspector->surveyed].there;) {
        request_begin(&request);
        request.op = (struct fs_op){.code = FS_READ,
                                    .ino = inspector->found.files[inspector->surveyed].ino,
                                    .length = TEXT_MOST};
        request.into = inspector->buffer;
        journey_do(j, &request);
        assert_int_equal(request.err, OK);
        take_text(inspector, &request.result);
        request_end(&request);
    }
    request_free(&request);
    const char *why = difference(&inspector->found, &p->room);
    if (why)
        broken(p, "the volume has not what it did", why);
}

static void check_log(struct journey *j)
{
    struct program *inspector = &j->machines[TRAVELLERS].programs[0];
    struct request request = {0};
    for (uint32_t i = 0; i < WRITERS; i++)
        inspector->seen[i] = j->machines[i / PROGRAMS].programs[i % PROGRAMS].lines;
    request_begin(&request);
    request.op = (struct fs_op){.code = FS_READ, .ino = j->log, .length = LOG_ROOM};
    request.into = inspector->buffer;
    journey_do(j, &request);
    assert_int_equal(request.err, OK);
    look_at_log(inspector, request.result.length);
    request_end(&request);
    request_free(&request);
}

void programs_check(struct journey *j)
{
    for (uint32_t i = 0; i < WRITERS; i++)
        check_room(j, &j->machines[i / PROGRAMS].programs[i % PROGRAMS]);
    check_log(j);
}
