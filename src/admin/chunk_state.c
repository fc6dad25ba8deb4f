/* SPDX-License-Identifier: MIT
 *
 * chunk_state.c: see chunk_state.h.
 */
#include "admin/chunk_state.h"

#include "admin/hint.h"
#include "io/json.h"
#include "node/volume_health.h"

static const json_t *chunks_of(const json_t *volume)
{
    return json_object_get(volume, "chunks");
}

void chunks_outlook(const json_t *volume, struct text *out)
{
    const json_t *chunks = chunks_of(volume), *away = json_object_get(chunks, "away");
    json_int_t wait_ms = json_get_integer(chunks, "wait_ms");
    json_int_t left_ms = json_get_integer(chunks, "left_ms");
    char words[32];
    for (size_t i = 0; i < json_array_size(away); i++)
        text_add(out, "%s%s", i ? ", " : "no answer from a disk of ",
                 json_string_value(json_array_get(away, i)));
    if (json_array_size(away))
        text_add(out, "; ");
    if (answer_number(chunks, "copying") && answer_number(chunks, "rate"))
        text_add(out, "copying at %s/s",
                 print_bytes(answer_number(chunks, "rate"), words, sizeof words));
    else if (answer_number(chunks, "copying"))
        text_add(out, "copying");
    else if (answer_number(chunks, "unplaceable"))
        text_add(out, "no disk in another failure domain has space: add a node or a disk");
    else if (wait_ms < 0)
        text_add(out, "nothing is copied while they may return (replace = never)");
    else if (wait_ms > 0)
        text_add(out, "repair begins in %s", time_roughly((uint64_t)wait_ms, words));
    else
        text_add(out, "%s",
                 answer_number(chunks, "unreadable") ? "no replica is left to copy from"
                                                     : "repair begins");
    if (left_ms > 0)
        text_add(out, "; done in about %s", time_roughly((uint64_t)left_ms, words));
}

static void print_unreadable(const json_t *chunks)
{
    const json_t *inodes = json_object_get(chunks, "unreadable_inodes");
    if (!answer_number(chunks, "unreadable"))
        return;
    printf("UNREADABLE chunks: %llu. To name the first files: find MOUNT",
           answer_number(chunks, "unreadable"));
    for (size_t i = 0; i < json_array_size(inodes); i++)
        printf("%s -inum %s", i ? " -o" : "", json_string_value(json_array_get(inodes, i)));
    putchar('\n');
}

static void print_cold(const json_t *chunks)
{
    uint64_t coded = answer_number(chunks, "coded_bytes"),
             in_s3 = answer_number(chunks, "s3_bytes");
    char first[32], second[32];
    if (coded || in_s3)
        printf("cold      %s erasure coded, %s in S3\n", print_bytes(coded, first, sizeof first),
               print_bytes(in_s3, second, sizeof second));
    if (answer_number(chunks, "lost_objects"))
        printf("LOST      %llu of the objects in S3; each is used again when it is put back\n",
               answer_number(chunks, "lost_objects"));
    if (json_object_get(chunks, "s3_failure"))
        printf("FAILING   %s\n", answer_text(chunks, "s3_failure"));
    if (json_object_get(chunks, "cold_obstacle"))
        printf("waiting   %s\n", answer_text(chunks, "cold_obstacle"));
}

static void print_return(const json_t *state)
{
    uint64_t left = answer_number(state, "left_bytes");
    char bytes[32];
    if (!state)
        return;
    printf("return    to data = log: ");
    if (!json_object_get(state, "left_bytes"))
        printf("the primary has not counted the chunks yet");
    else if (left)
        printf("%s are still in chunks", print_bytes(left, bytes, sizeof bytes));
    else if (answer_number(state, "chunks"))
        printf("all files are in the logs; chunks remain while snapshots or versions need them");
    else
        printf("all files are in the logs; it ends when every disk has deleted its chunks");
    if (json_object_get(state, "obstacle"))
        printf("; WAITING: %s", answer_text(state, "obstacle"));
    putchar('\n');
}

void chunks_print(const json_t *volume)
{
    const json_t *chunks = chunks_of(volume);
    struct text outlook = {0};
    char bytes[32];
    if (json_get_true(volume, "chunks_held"))
        say_hint("rescued   no chunk is deleted until: pactfs volume rescue %s --release\n",
                 answer_text(volume, "name"));
    print_return(json_object_get(volume, "return"));
    if (!chunks)
        return;
    printf("chunks    %llu with %s, on %llu disks that are %llu to %llu %% full%s\n",
           answer_number(chunks, "count"),
           print_bytes(answer_number(chunks, "bytes"), bytes, sizeof bytes),
           answer_number(chunks, "disks"), answer_number(chunks, "emptiest_percent"),
           answer_number(chunks, "fullest_percent"),
           json_get_true(chunks, "rebalancing") ? "; rebalancing" : "");
    print_cold(chunks);
    print_unreadable(chunks);
    if (answer_number(chunks, "unreadable"))
        say_hint("          To list all by path: pactfs scrub %s --files\n",
                 answer_text(volume, "name"));
    if (!chunks_lack(volume))
        return;
    chunks_outlook(volume, &outlook);
    printf("copies    %llu missing, %llu to be moved; %s\n", answer_number(chunks, "missing"),
           answer_number(chunks, "misplaced"), text_string(&outlook));
    text_free(&outlook);
}
