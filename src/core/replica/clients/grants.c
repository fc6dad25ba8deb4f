/* SPDX-License-Identifier: MIT
 *
 * grants.c: the table of leases: by inode and by session.
 */
#include "core/replica/clients/grants.h"

#include <stdlib.h>

#include "core/replica/clients/private.h"

struct entry {
    uint64_t ino;
    struct granted *inode;
};
static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct entry)};

/* --- inodes --- */

void grants_free(struct grants *grants)
{
    INVARIANT(grants->table.count == 0 && grants->count == 0);
    hash_free(&grants->table);
    *grants = (struct grants){0};
}

struct granted *grants_find(const struct grants *grants, uint64_t ino)
{
    const struct entry *entry = hash_find(&grants->table, by_ino, &ino);
    return entry ? entry->inode : NULL;
}

struct granted *grants_need(struct grants *grants, uint64_t ino)
{
    struct entry *entry = hash_add(&grants->table, by_ino, &ino, NULL);
    if (!entry->inode) {
        entry->inode = zalloc(sizeof *entry->inode);
        entry->inode->ino = ino;
    }
    return entry->inode;
}

void grants_leave(struct grants *grants, struct granted *inode)
{
    if (inode->first || inode->wanted)
        return;
    hash_remove(&grants->table, by_ino, &inode->ino);
    free(inode);
}

/* --- grants --- */

static void list_add(struct grant_list *list, struct grant *grant)
{
    grant->newer = NULL;
    grant->older = list->newest;
    if (list->newest)
        list->newest->newer = grant;
    else
        list->oldest = grant;
    list->newest = grant;
    list->count++;
}

static void list_remove(struct grant_list *list, struct grant *grant)
{
    if (grant->older)
        grant->older->newer = grant->newer;
    else
        list->oldest = grant->newer;
    if (grant->newer)
        grant->newer->older = grant->older;
    else
        list->newest = grant->older;
    list->count--;
}

struct grant *grant_find(const struct granted *inode, const struct session *session)
{
    struct grant *grant = inode->first;
    while (grant && grant->session != session)
        grant = grant->next;
    return grant;
}

struct grant *grant_new(struct grants *grants, struct granted *inode, struct session *session)
{
    struct grant *grant = malloc(sizeof *grant);
    INVARIANT(grant != NULL);
    *grant = (struct grant){.next = inode->first, .inode = inode, .session = session};
    inode->first = grant;
    list_add(&session->held_grants, grant);
    grants->count++;
    return grant;
}

void grant_written(struct grant *grant, uint64_t order)
{
    grant->written = grant->written > order ? grant->written : order;
    grant->order = grant->order > order ? grant->order : order;
}

bool grant_confirm(struct grant *grant, uint64_t order)
{
    const uint64_t released = grant->session->released;
    if (!grant->exclusive || (released && grant->written <= released))
        return false;
    grant->order = grant->order > order ? grant->order : order;
    return true;
}

void grant_used(struct grant *grant)
{
    struct grant_list *held = &grant->session->held_grants;
    grant->prefetched = false;
    if (grant->number || held->newest == grant)
        return;
    list_remove(held, grant);
    list_add(held, grant);
}

void grant_recall(struct grants *grants, struct grant *grant, uint64_t number)
{
    INVARIANT(grant->number == 0 && number != 0);
    list_remove(&grant->session->held_grants, grant);
    list_add(&grant->session->recalled_grants, grant);
    grant->number = number;
    grants->recalled++;
}

void grant_exclude(struct grants *grants, struct grant *grant)
{
    INVARIANT(!grant->next && grant->inode->first == grant);
    grants->exclusive += !grant->exclusive;
    grant->session->exclusive_count += !grant->exclusive;
    grant->exclusive = true;
}

static void share(struct grants *grants, struct grant *grant)
{
    grants->exclusive -= grant->exclusive;
    grant->session->exclusive_count -= grant->exclusive;
    grant->exclusive = false;
}

/* Exclusive leases were used lately, so the search ends long before a large cache does. */
void grants_each_exclusive(struct session *session, void (*each)(void *ctx, struct grant *grant),
                           void *ctx)
{
    const struct grant_list *lists[] = {&session->recalled_grants, &session->held_grants};
    uint32_t left = session->exclusive_count;
    for (size_t i = 0; i < 2; i++)
        for (struct grant *grant = lists[i]->newest; grant && left; grant = grant->older)
            if (grant->exclusive) {
                left--;
                each(ctx, grant);
            }
    INVARIANT(left == 0);
}

struct release {
    struct grants *grants;
    uint32_t unused;
};

static void share_if_released(void *ctx, struct grant *grant)
{
    struct release *release = ctx;
    if (grant->order > grant->session->released)
        return;
    share(release->grants, grant);
    release->unused += grant->prefetched;
    grant->released = true;
    grant->prefetched = false;
}

uint32_t grants_release(struct grants *grants, struct session *session, uint64_t order)
{
    struct release release = {.grants = grants};
    session->released = order;
    grants_each_exclusive(session, share_if_released, &release);
    return release.unused;
}

void grant_drop(struct grants *grants, struct grant *grant)
{
    struct granted *inode = grant->inode;
    struct session *session = grant->session;
    struct grant **at = &inode->first;
    while (*at != grant)
        at = &(*at)->next;
    *at = grant->next;
    list_remove(grant->number ? &session->recalled_grants : &session->held_grants, grant);
    grants->recalled -= grant->number != 0;
    share(grants, grant);
    grants->count--;
    free(grant);
    grants_leave(grants, inode);
}

void grants_drop_all(struct grants *grants, struct session *session)
{
    while (session->held_grants.oldest)
        grant_drop(grants, session->held_grants.oldest);
    while (session->recalled_grants.oldest)
        grant_drop(grants, session->recalled_grants.oldest);
}

/* --- checking --- */

static void check_inode(const struct grants *grants, const struct granted *inode,
                        struct grants *counted)
{
    INVARIANT(inode->first || inode->wanted);
    INVARIANT(grants_find(grants, inode->ino) == inode);
    for (const struct grant *grant = inode->first; grant; grant = grant->next) {
        INVARIANT(grant->inode == inode && grant_find(inode, grant->session) == grant);
        counted->count++;
        counted->recalled += grant->number != 0;
        counted->exclusive += grant->exclusive;
        INVARIANT(!grant->exclusive || (inode->first == grant && !grant->next));
    }
}

void grants_check(const struct grants *grants)
{
    struct grants counted = {0};
    const struct entry *entries = grants->table.entries;
    for (uint32_t i = 0; i < grants->table.count; i++)
        check_inode(grants, entries[i].inode, &counted);
    INVARIANT(counted.count == grants->count);
    INVARIANT(counted.recalled == grants->recalled && counted.exclusive == grants->exclusive);
}
