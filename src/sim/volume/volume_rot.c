/* SPDX-License-Identifier: MIT
 *
 * volume_rot.c: flipping bits of the log. See O4 in volume.h: everything is made durable, the ends
 * of the segment files are noted, then a commit is made durable that says so; then one of what was
 * noted rots.
 */
#include "sim/volume/volume.h"

static void flip(struct volume *v)
{
    v->ever_rotted |= rot_flip(&v->rot, v->system.run, v->base.disk, v->rot_strength);
}

uint32_t volume_rot_left(const struct volume *v)
{
    return rot_left(&v->rot, v->base.disk);
}

/* --- the steps --- */

static void step(struct volume *v);

static void step_done(struct request *request)
{
    struct volume *v = OWNER(request, struct volume, rot_request);
    step(v);
}

/* A commit that no client sees: the root's time of change. */
static bool prove(struct volume *v)
{
    request_begin(&v->rot_request);
    v->rot_request.done = step_done;
    v->rot_request.durable = true;
    v->rot_request.op.code = FS_SETATTR;
    v->rot_request.op.cred.checked = true;
    v->rot_request.op.ino = FS_ROOT_INO;
    v->rot_request.op.set = FS_SET_MTIME_NOW;
    return agent_execute(v->agent, &v->rot_request);
}

/* The request of the last step has ended. */
static void step(struct volume *v)
{
    enum err err = v->rot_request.err;
    enum rot_step ended = v->rot_step;
    request_end(&v->rot_request);
    v->rot_step = ROT_NONE;
    if (err)
        return; /* a full disk, say: no bit flips this time */
    if (ended == ROT_PROOF) {
        flip(v);
        return;
    }
    rot_note(&v->rot, v->base.disk);
    v->rot_step = ROT_PROOF;
    if (prove(v))
        step(v);
}

static void begin(struct env_timer *timer)
{
    struct volume *v = OWNER(timer, struct volume, rot_timer);
    request_begin(&v->rot_request);
    v->rot_request.done = step_done;
    if (agent_sync(v->agent, &v->rot_request))
        step(v);
}

void volume_rot(struct volume *v, uint32_t strength)
{
    if (v->rot_step != ROT_NONE)
        return;
    v->rot_step = ROT_SYNC;
    v->rot_strength = strength;
    v->rot_timer.fire = begin;
    v->base.env->ops->timer_start(v->base.env, &v->rot_timer, 1);
}

void volume_rot_abandon(struct volume *v)
{
    request_abandon(&v->rot_request);
    v->rot_step = ROT_NONE;
}
