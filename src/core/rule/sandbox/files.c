/* SPDX-License-Identifier: MIT
 *
 * files.c: read, write, remove and names. A failed access ends the rule (SB5), because it may have
 * been done in part.
 */
#include <stdlib.h>

#include "core/rule/sandbox/private.h"

#define FILE_STEPS  (RULE_STEPS_MAX / 200u)
#define SHOWN(name) (int)((name).len < 100 ? (name).len : 100), (const char *)(name).data

static const struct hash_shape known_shape = {HASH_TEXT, sizeof(struct bytes)};

static void check_access(lua_State *lua, enum err err, struct bytes name)
{
    if (err == OK)
        return;
    if (err < ERR_NOENT || err > ERR_TXTBSY)
        sandbox_of(lua)->err = err;
    sandbox_abort(lua, "%.*s: %s", SHOWN(name), err_text(err));
}

/* The files keep what they are given until after the run. */
static struct bytes keep(lua_State *lua, struct bytes text)
{
    sandbox_charge_bytes(lua, text.len);
    return (struct bytes){arena_copy(sandbox_of(lua)->arena, text.data, text.len), text.len};
}

static struct bytes file_name(lua_State *lua)
{
    struct bytes name = sandbox_text(lua, 1);
    sandbox_charge(lua, FILE_STEPS);
    if (!rule_is_name(name))
        sandbox_abort(lua, "a file is named by a name in the directory, without '/'");
    return keep(lua, name);
}

static int file_read(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    struct bytes name = file_name(lua), text = {0};
    check_access(lua, s->call->files->read(s->call->files, name, &text), name);
    hash_add(&s->known, known_shape, &name, NULL);
    sandbox_charge_bytes(lua, text.len);
    if (text.data)
        lua_pushlstring(lua, (const char *)text.data, text.len);
    else
        lua_pushnil(lua);
    return 1;
}

static int file_write(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    struct bytes name = file_name(lua), text = sandbox_text(lua, 2);
    if (text.len > RULE_FILE_MAX)
        sandbox_abort(lua, "a file of a rule has at most %u bytes", RULE_FILE_MAX);
    bool known = hash_find(&s->known, known_shape, &name) != NULL;
    enum err err = s->call->files->write(s->call->files, name, keep(lua, text), known);
    if (err == ERR_EXIST)
        sandbox_abort(lua, "%.*s is there, and the rule has not read it before it writes it",
                      SHOWN(name));
    if (err == ERR_LIMIT)
        sandbox_abort(lua, "a rule makes at most %u files", RULE_MAKES_MAX);
    check_access(lua, err, name);
    hash_add(&s->known, known_shape, &name, NULL);
    return 0;
}

static int file_remove(lua_State *lua)
{
    struct sandbox *s = sandbox_of(lua);
    struct bytes name = file_name(lua);
    if (!hash_find(&s->known, known_shape, &name))
        sandbox_abort(lua, "the rule has not read %.*s before it removes it", SHOWN(name));
    check_access(lua, s->call->files->remove(s->call->files, name), name);
    return 0;
}

static int name_order(const void *a, const void *b)
{
    return rule_text_order(*(const struct bytes *)a, *(const struct bytes *)b);
}

static int file_names(lua_State *lua)
{
    struct rule_files *files = sandbox_of(lua)->call->files;
    struct bytes *names = NULL;
    uint32_t count = 0;
    sandbox_charge(lua, FILE_STEPS);
    enum err err = files->names(files, &names, &count);
    if (err == ERR_LIMIT)
        sandbox_abort(lua, "rules list directories with at most %u names", RULE_NAMES_MAX);
    check_access(lua, err, bytes_from("names()"));
    sandbox_charge(lua, 50 * (uint64_t)count);
    if (count)
        qsort(names, count, sizeof *names, name_order);
    ordered_push_new(lua);
    for (uint32_t i = 0; i < count; i++) {
        lua_pushlstring(lua, (const char *)names[i].data, names[i].len);
        lua_seti(lua, -2, (lua_Integer)i + 1);
    }
    return 1;
}

void files_open(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"names", file_names},
                                         {"read", file_read},
                                         {"remove", file_remove},
                                         {"write", file_write},
                                         {NULL, NULL}};
    library_add(lua, functions);
}
