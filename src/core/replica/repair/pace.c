/* SPDX-License-Identifier: MIT
 *
 * pace.c: repair gives way to clients.
 */
#include "core/replica/repair/private.h"

#define WORK_TIMES 4u                  /* a piece costs so many times what the loop did for it */
#define BYTE_NS    6u                  /* and at the least speed this for each byte: 167 MB/s */
#define LATE_MOST  UINT64_C(4000000)   /* what may be paid late */
#define CALLS_NS   UINT64_C(100000000) /* for so long after a call another is expected */
#define REST_MOST  UINT64_C(50000000)  /* work that took long may have stood for the disk */
#define SAMPLE_NS  UINT64_C(20000000)
#define SLACK_NS   UINT64_C(200000) /* of latency that nobody notices, beyond half of the base */
#define STEPS_MOST 63u              /* so that six samples lead back to the least speed */

void pace_speed_adjust(struct pace_speed *speed, struct clients_latency latency, uint64_t now)
{
    INVARIANT(latency.calls >= speed->sample.calls && speed->steps <= STEPS_MOST);
    if (speed->sampled_ns && now - speed->sampled_ns < SAMPLE_NS)
        return;
    const uint64_t calls = speed->sampled_ns ? latency.calls - speed->sample.calls : 0;
    const uint64_t mean = calls ? (latency.total_ns - speed->sample.total_ns) / calls : 0;
    speed->sampled_ns = now;
    speed->sample = latency;
    if (calls && speed->steps == 0)
        speed->base_ns = speed->base_ns ? (3 * speed->base_ns + mean) / 4 : mean;
    if (calls && mean <= speed->base_ns + speed->base_ns / 2 + SLACK_NS)
        speed->steps += speed->steps < STEPS_MOST;
    else if (calls || latency.waiting)
        speed->steps /= 2;
}

void pace_begin(struct repair *r)
{
    r->pace.began = now_ns(r);
}

void pace_end(struct repair *r, uint64_t bytes)
{
    struct pace *pace = &r->pace;
    uint64_t now = now_ns(r), work = WORK_TIMES * (now - pace->began);
    uint64_t sent = bytes * BYTE_NS / (1 + pace->speed.steps);
    uint64_t cost = work > sent ? work : sent;
    if (pace->paid + LATE_MOST < now)
        pace->paid = now - LATE_MOST;
    pace->paid += cost < REST_MOST ? cost : REST_MOST;
}

static bool has_calls(struct repair *r, uint64_t now)
{
    struct pace *pace = &r->pace;
    uint64_t requests = clients_requests(r->clients);
    if (clients_calls(r->clients) || requests != pace->requests)
        pace->called = now;
    pace->requests = requests;
    return pace->called && now - pace->called < CALLS_NS;
}

void pace_rest(struct repair *r, void (*next)(struct env_timer *timer))
{
    struct pace *pace = &r->pace;
    uint64_t now = now_ns(r), rest = 0;
    if (has_calls(r, now)) {
        pace_speed_adjust(&pace->speed, clients_latency(r->clients), now);
    } else {
        pace->paid = 0;
        pace->speed = (struct pace_speed){0};
    }
    if (pace->paid > now) {
        MARK(repair_gave_way);
        rest = pace->paid - now;
    }
    pace->resting = true;
    pace->timer.fire = next;
    r->env->ops->timer_start(r->env, &pace->timer, rest);
}

struct repair *pace_rested(struct env_timer *timer)
{
    struct pace *pace = (struct pace *)(void *)timer; /* its first member */
    pace->resting = false;
    return OWNER(pace, struct repair, pace);
}

void pace_stop(struct repair *r)
{
    r->env->ops->timer_stop(r->env, &r->pace.timer);
    r->pace.resting = false;
}
