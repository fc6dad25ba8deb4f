/* SPDX-License-Identifier: MIT
 *
 * volume.c: see volume.h.
 */
#include "node/metrics/volume.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "core/base/assert.h"
#include "io/whole_file.h"
#include "node/logging.h"
#include "node/service.h"

#define END                      \
    {                            \
        {NULL, NULL, NULL}, 0, 0 \
    }

struct more_labels more_labels(const struct figure_label *labels, const char *name,
                               const char *value)
{
    struct more_labels more = {0};
    uint32_t count = 0;
    for (; labels && labels[count].name; count++) {
        INVARIANT(count < FIGURE_LABELS);
        more.list[count] = labels[count];
    }
    more.list[count] = (struct figure_label){name, value};
    return more;
}

/* --- the store --- */

#define OF_STORE(member) FIGURE_MEMBER(struct store_status, member)

static const struct figure_member of_store[] = {
    {{"pactfs_store_live_bytes", FIGURE_GAUGE, "Size of the current files"}, OF_STORE(live_bytes)},
    {{"pactfs_store_log_bytes", FIGURE_GAUGE, "Disk space that the store uses"},
     OF_STORE(log_bytes)},
    {{"pactfs_store_index_bytes", FIGURE_GAUGE, "Disk space that the index uses"},
     OF_STORE(index_bytes)},
    {{"pactfs_store_pending_bytes", FIGURE_GAUGE,
      "Bytes written to the volume, and not yet synced to disk"},
     OF_STORE(pending_bytes)},
    {{"pactfs_store_disk_size_bytes", FIGURE_GAUGE, "Size of the disk that the store is on"},
     OF_STORE(disk_total)},
    {{"pactfs_store_disk_available_bytes", FIGURE_GAUGE,
      "Free space on the disk that the store is on"},
     OF_STORE(disk_available)},
    {{"pactfs_store_commits_total", FIGURE_COUNTER, "Records appended to the log"},
     OF_STORE(commits)},
    {{"pactfs_store_appended_bytes_total", FIGURE_COUNTER,
      "Bytes appended to the log, also by the cleaner"},
     OF_STORE(appended_bytes)},
    {{"pactfs_store_checkpoints_total", FIGURE_COUNTER, "Checkpoints of the index"},
     OF_STORE(checkpoints)},
    {{"pactfs_store_segments_cleaned_total", FIGURE_COUNTER,
      "Log segments that the cleaner has freed"},
     OF_STORE(segments_cleaned)},
    {{"pactfs_store_damaged_places_total", FIGURE_COUNTER,
      "Damaged places that were found; pactfs scrub names them"},
     OF_STORE(problems)},
    {{"pactfs_store_full", FIGURE_GAUGE, "1 if the volume is full, and only deleting is possible"},
     OF_STORE(full)},
    {{"pactfs_store_failed", FIGURE_GAUGE, "1 if the store has stopped after a disk error"},
     OF_STORE(failed)},
    END};

static const struct figure sync_took = {"pactfs_store_sync_duration_seconds", FIGURE_HISTOGRAM,
                                        "Latency of syncing the log to disk"};

void figures_of_store(struct figures *figures, const struct figure_label *labels,
                      struct store *store)
{
    struct store_status status;
    store_status(store, &status);
    figures_add_members(figures, labels, of_store, &status);
    figures_add_histogram(figures, &sync_took, labels, status.sync_took);
}

/* --- the mount --- */

#define OF_MOUNT(member)    FIGURE_MEMBER(struct mount_status, member)
#define OF_ACTIVITY(member) FIGURE_MEMBER(struct activity, member)

static const struct figure_member of_mount[] = {
    {{"pactfs_mount_kernel_requests_total", FIGURE_COUNTER, "FUSE requests from the kernel"},
     OF_MOUNT(messages)},
    {{"pactfs_mount_read_bytes_total", FIGURE_COUNTER, "Bytes that the kernel read"},
     OF_MOUNT(bytes_read)},
    {{"pactfs_mount_written_bytes_total", FIGURE_COUNTER, "Bytes that the kernel wrote"},
     OF_MOUNT(bytes_written)},
    {{"pactfs_mount_operations_running", FIGURE_GAUGE, "Operations in progress"},
     OF_MOUNT(in_flight)},
    END};

static const struct figure_member of_activity[] = {
    {{"pactfs_mount_operation_failures_total", FIGURE_COUNTER,
      "Operations that failed because of a disk, the network or a lack of space"},
     OF_ACTIVITY(failed)},
    {{"pactfs_mount_remote_operations_total", FIGURE_COUNTER,
      "Operations that waited for a replica's answer"},
     OF_ACTIVITY(remote)},
    END};

static const struct figure mount_took = {
    "pactfs_mount_operation_duration_seconds", FIGURE_HISTOGRAM,
    "Latency of the kernel's requests; hits in the kernel's caches are not counted"};
static const struct figure mount_waited = {"pactfs_mount_wait_seconds_total", FIGURE_COUNTER,
                                           "Time that operations have waited, by cause"};
static const struct figure mount_awaits = {"pactfs_mount_operations_waiting", FIGURE_GAUGE,
                                           "Operations that are waiting, by cause"};
static const struct figure mount_oldest = {"pactfs_mount_oldest_operation_seconds", FIGURE_GAUGE,
                                           "Age of the oldest operation in progress"};

void figures_of_mount(struct figures *figures, const struct figure_label *labels,
                      const struct mount *mount, const struct activity *activity)
{
    struct mount_status status;
    mount_status(mount, &status);
    figures_add_members(figures, labels, of_mount, &status);
    figures_add_members(figures, labels, of_activity, activity);
    figures_add(figures, &mount_oldest, labels, (double)status.oldest_ns / 1e9);
    for (enum wait_cause i = WAIT_NONE + 1; i < WAIT_COUNT; i++) {
        struct more_labels more = more_labels(labels, "for", wait_name(i));
        figures_add(figures, &mount_waited, more.list, (double)activity->waited_us[i] / 1e6);
        figures_add(figures, &mount_awaits, more.list, status.awaits[i]);
    }
    for (enum act i = 0; i < ACT_COUNT; i++) {
        struct more_labels more = more_labels(labels, "op", act_name(i));
        figures_add_histogram(figures, &mount_took, more.list, &activity->took[i]);
    }
}

/* --- processes --- */

/* The name is what the program calls itself. Its command line would have to be read from its
 * memory, which may wait for this very mount. */
void program_name(void *ctx, uint32_t process, char name[ACTIVITY_NAME])
{
    char path[40];
    (void)ctx;
    snprintf(path, sizeof path, "/proc/%u/comm", process);
    char *text = process ? whole_file_read(path, NULL) : NULL;
    if (text)
        text[strcspn(text, "\n")] = 0;
    snprintf(name, ACTIVITY_NAME, "%.40s",
             process == 0 ? "(the kernel)"
             : text       ? text
                          : "(a program that has ended)");
    free(text);
}

void program_slow(void *ctx, const struct activity_event *event)
{
    char name[ACTIVITY_NAME], who[ACTIVITY_NAME + 16];
    program_name(ctx, event->who, name);
    snprintf(who, sizeof who, event->who ? "%s (%u)" : "%s", name, event->who);
    logging_slow(NULL, who, event);
}

static const struct figure memory = {"pactfs_process_resident_bytes", FIGURE_GAUGE,
                                     "Resident memory of the process"};
static const struct figure processor = {"pactfs_process_cpu_seconds_total", FIGURE_COUNTER,
                                        "CPU time that the process has used"};

static double seconds(struct timeval time)
{
    return (double)time.tv_sec + (double)time.tv_usec / 1e6;
}

void figures_of_process(struct figures *figures, const struct figure_label *labels)
{
    struct rusage used;
    figures_add(figures, &memory, labels, (double)resident_bytes());
    if (getrusage(RUSAGE_SELF, &used) == 0)
        figures_add(figures, &processor, labels, seconds(used.ru_utime) + seconds(used.ru_stime));
}
