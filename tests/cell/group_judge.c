/* SPDX-License-Identifier: MIT
 *
 * group_judge.c: the simulator's checker of multicast, for the outputs of real members.
 *
 *   group_judge ORDER < EVENTS
 *
 * Members are numbered from 1, and each line is an event of one. Prints what is broken.
 *
 *   s MEMBER                    it sends its next message
 *   d MEMBER SENDER NUMBER      it delivers a message
 *   v MEMBER NUMBER MEMBERS...  it installs a view; its first one has no earlier messages
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/multicast/groups/frame.h"
#include "sim/multicast/multicast.h"

static unsigned broken;

void run_broken(struct run *run, const char *promise, const char *format, ...)
{
    va_list arguments;
    (void)run;
    if (broken++)
        return;
    va_start(arguments, format);
    printf("%s: ", promise);
    vprintf(format, arguments);
    va_end(arguments);
}

static void take(struct judge *judge, char *line)
{
    char *at = line + 1;
    uint64_t member = strtoull(at, &at, 10), first = strtoull(at, &at, 10), other;
    struct cast_view view = {.number = first};
    struct cast_action action = {.member.life = first, .view = &view};
    if (line[0] == 's') {
        judge_saying(judge, member);
    } else if (line[0] == 'd') {
        action.number = strtoull(at, &at, 10);
        judge_delivered(judge, member, &action);
    } else {
        while (view.count < GROUP_MAX && (other = strtoull(at, &at, 10)) != 0)
            view.members[view.count++].life = other;
        judge_view(judge, member, &action);
    }
}

int main(int argc, char **argv)
{
    char line[512];
    if (argc != 2 || group_order_parse(argv[1]) == CAST_ORDERS)
        return 2;
    struct judge *judge = judge_new(NULL, group_order_parse(argv[1]));
    while (fgets(line, sizeof line, stdin))
        take(judge, line);
    judge_free(judge);
    return broken ? 1 : 0;
}
