/* SPDX-License-Identifier: MIT
 *
 * chunk_state.c: see chunk_state.h.
 */
#include "admin/chunk_state.h"

#include "admin/hint.h"
#include "io/json.h"
#include "node/volume_health.h"

static void print_unreadable(const struct chunks_report *chunks)
{
    if (!chunks->unreadable.n)
        return;
    printf("UNREADABLE chunks: %llu. To name the first files: find MOUNT", chunks->unreadable.n);
    EACH_ROW (inode, chunks->unreadable_inodes)
        printf("%s -inum %s", inode > chunks->unreadable_inodes.at ? " -o" : "", *inode);
    putchar('\n');
}

static void print_cold(const struct chunks_report *chunks)
{
    uint64_t coded = chunks->coded_bytes.n, in_s3 = chunks->s3_bytes.n;
    char first[32], second[32];
    if (coded || in_s3)
        printf("cold      %s erasure coded, %s in S3\n", print_bytes(coded, first, sizeof first),
               print_bytes(in_s3, second, sizeof second));
    if (chunks->lost_objects.n)
        printf("LOST      %llu of the objects in S3; each is used again when it is put back\n",
               chunks->lost_objects.n);
    if (chunks->s3_failure)
        printf("FAILING   %s\n", or_empty(chunks->s3_failure));
    if (chunks->cold_obstacle)
        printf("waiting   %s\n", or_empty(chunks->cold_obstacle));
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

void chunks_print(const struct volume_report *volume, const json_t *returning)
{
    const struct chunks_report *chunks = &volume->chunks;
    struct text outlook = {0};
    char bytes[32];
    if (volume->chunks_held)
        say_hint("rescued   no chunk is deleted until: pactfs volume rescue %s --release\n",
                 volume->name);
    print_return(returning);
    if (!chunks->known)
        return;
    printf("chunks    %llu with %s, on %llu disks that are %llu to %llu %% full%s\n",
           chunks->count.n, print_bytes(chunks->bytes.n, bytes, sizeof bytes), chunks->disks.n,
           chunks->emptiest_percent.n, chunks->fullest_percent.n,
           chunks->rebalancing.yes ? "; rebalancing" : "");
    print_cold(chunks);
    print_unreadable(chunks);
    if (chunks->unreadable.n)
        say_hint("          To list all by path: pactfs scrub %s --files\n", volume->name);
    if (!report_lacks_chunks(volume))
        return;
    chunks_outlook(chunks, &outlook);
    printf("copies    %llu missing, %llu to be moved; %s\n", chunks->missing.n, chunks->misplaced.n,
           text_string(&outlook));
    text_free(&outlook);
}
