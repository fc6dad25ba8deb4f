/* SPDX-License-Identifier: MIT
 *
 * node.c: the CSI's Node service. A volume is mounted once on its staging directory (staging.h),
 * and bound to each pod's target directory.
 *
 * Invariants
 *   ND1  Publishing succeeds only if the target shows the mount that a process serves now.
 *   ND2  Only the volume's own mounts are removed, and only an empty directory is deleted.
 *   ND3  Statistics touch a mount only after its process has answered.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "core/base/assert.h"
#include "csi/capability.h"
#include "csi/claim.h"
#include "csi/mounter.h"
#include "csi/points.h"
#include "io/json.h"

#define SILENT_MS 5000u /* longer than a failover */
#define SPACE_MS  4000  /* for the cell to say what holds the space */

enum { CAN_STAGE = 1, CAN_REPORT_USAGE = 2, CAN_REPORT_CONDITION = 4 };
enum { UNIT_BYTES = 1, UNIT_INODES = 2 };

static bool features(struct rpc *call)
{
    static const int32_t all[] = {CAN_STAGE, CAN_REPORT_USAGE, CAN_REPORT_CONDITION, 0};
    return rpc_reply_features(call, all);
}

static bool identify(struct rpc *call)
{
    Csi__Text id = CSI__TEXT__INIT;
    id.value = rpc_text(call, "%s", call->driver->node_id);
    return rpc_reply(call, &id.base);
}

/* --- requests --- */

static bool check_path(struct rpc *call, const char *path, const char *field)
{
    return rpc_needs(call, path[0], field) &&
           ((path[0] == '/' && is_plain_text(path) && strlen(path) < PATH_MAX) ||
            rpc_fail(call, GRPC_INVALID_ARGUMENT, "%s is not an absolute path in UTF-8", field));
}

static bool resolve(struct rpc *call, const char *path, char out[PATH_MAX])
{
    return point_resolve(path, out) ||
           rpc_fail(call, errno == ENOENT ? GRPC_FAILED_PRECONDITION : GRPC_INVALID_ARGUMENT,
                    "cannot use %s: %s", path, strerror(errno));
}

/* Several pods may publish a volume at once, but not while it is staged or unstaged. */
static const char *volume_lock(struct rpc *call)
{
    return rpc_text(call, "the mount of %s", call->handle.text);
}

/* A directory, and no link to one. Nothing may be mounted there, because that could hang. */
static bool make_directory(struct rpc *call, const char *dir)
{
    struct stat st;
    if (mkdir(dir, 0750) != 0 && errno != EEXIST)
        return rpc_fail(call, GRPC_INTERNAL, "cannot create %s: %s", dir, strerror(errno));
    return (lstat(dir, &st) == 0 && S_ISDIR(st.st_mode)) ||
           rpc_fail(call, GRPC_FAILED_PRECONDITION, "%s is not a directory", dir);
}

static struct staging staging_at(struct rpc *call, const char *dir, const char *flags)
{
    return (struct staging){
        .home = call->driver->home, .handle = &call->handle, .dir = dir, .flags = flags};
}

/* --- NodeStageVolume, NodeUnstageVolume --- */

static bool ensure_staged(struct rpc *call, const struct staging *staging)
{
    struct claim claim;
    if (staging_is_served(staging))
        return true;
    if (call->caller == 0)
        return rpc_accept(call, mounter_refuse_stranger()) != NULL;
    const struct point point = point_look(staging->dir, staging->handle);
    if (point.kind == POINT_FOREIGN)
        return rpc_fail(call, GRPC_ALREADY_EXISTS, "something else is mounted at %s", staging->dir);
    return claim_find_usable(call, &claim) &&
           (point.kind == POINT_OURS || make_directory(call, staging->dir)) &&
           rpc_accept(call, mounter_stage(call->driver, staging));
}

static bool admit_stage(struct rpc *call)
{
    const Csi__Stage *request = call->request;
    struct capability unused;
    return check_path(call, request->staging, "staging_target_path") &&
           capability_read(call, request->capability, &unused) && rpc_handle(call, request->id) &&
           rpc_lock(call, volume_lock(call));
}

static bool stage(struct rpc *call)
{
    const Csi__Stage *request = call->request;
    struct capability capability;
    char dir[PATH_MAX];
    if (!capability_read(call, request->capability, &capability) ||
        !resolve(call, request->staging, dir))
        return false;
    const struct staging staging = staging_at(call, dir, capability.flags);
    const bool was_served = staging_is_served(&staging);
    if (!was_served)
        return ensure_staged(call, &staging);
    return point_look(dir, &call->handle).noexec == capability.noexec ||
           rpc_fail(call, GRPC_ALREADY_EXISTS, "the volume is staged at %s with other options",
                    dir);
}

static bool admit_unstage(struct rpc *call)
{
    const Csi__VolumeAt *request = call->request;
    return check_path(call, request->path, "staging_target_path") &&
           rpc_handle(call, request->id) && rpc_lock(call, volume_lock(call));
}

static bool unstage(struct rpc *call)
{
    const Csi__VolumeAt *request = call->request;
    char dir[PATH_MAX];
    if (!resolve(call, request->path, dir))
        return rpc_forgive(call, GRPC_FAILED_PRECONDITION);
    const struct staging staging = staging_at(call, dir, "");
    if (!rpc_accept(call, staging_unmount(&staging)))
        return false;
    if (!staging_has_journal(&staging)) /* SG4 */
        return true;
    if (!ensure_staged(call, &staging)) /* the journal of a deleted volume stays in the home */
        return rpc_forgive(call, GRPC_NOT_FOUND);
    return rpc_accept(call, staging_unmount(&staging)) != NULL;
}

/* --- NodePublishVolume, NodeUnpublishVolume --- */

static bool admit_publish(struct rpc *call)
{
    const Csi__Publish *request = call->request;
    struct capability unused;
    if (!rpc_needs(call, request->id[0], "volume_id") ||
        !check_path(call, request->target, "target_path") ||
        !capability_read(call, request->capability, &unused))
        return false;
    if (!request->staging[0])
        return rpc_fail(call, GRPC_FAILED_PRECONDITION, "the request lacks staging_target_path");
    return check_path(call, request->staging, "staging_target_path") &&
           rpc_handle(call, request->id) && rpc_lock(call, request->target) &&
           rpc_lock_shared(call, volume_lock(call));
}

static bool detach(struct rpc *call, const char *dir)
{
    const int error = point_detach(dir);
    return !error || rpc_fail(call, GRPC_INTERNAL, "cannot unmount %s: %s", dir, strerror(error));
}

/* A dead mount is replaced. It stays until a live one is at hand (staging.h, SG3). */
static bool bind_target(struct rpc *call, const char *from, const char *to,
                        const struct point *wanted)
{
    const struct point there = point_look(to, &call->handle);
    if (there.kind == POINT_FOREIGN)
        return rpc_fail(call, GRPC_ALREADY_EXISTS, "something else is mounted at %s", to);
    if (there.kind == POINT_OURS && there.device == wanted->device)
        return (there.read_only == wanted->read_only && there.noexec == wanted->noexec) ||
               rpc_fail(call, GRPC_ALREADY_EXISTS,
                        "the volume is published at %s with other options", to);
    if (!(there.kind == POINT_OURS ? detach(call, to) : make_directory(call, to)))
        return false;
    const int error = point_bind(from, to, wanted); /* ND1 */
    if (!error)
        return true;
    rmdir(to);
    if (error == ESTALE)
        return rpc_fail(call, GRPC_UNAVAILABLE, "%s was unmounted meanwhile; try again", from);
    return rpc_fail(call, GRPC_INTERNAL, "cannot bind %s to %s: %s", from, to,
                    error == ENOSYS ? "that needs Linux 5.12 or later" : strerror(error));
}

/* kubelet stages once for all PersistentVolumes of one handle, with the options of the first. */
static bool check_options(struct rpc *call, const struct point *staged,
                          const struct capability *wanted)
{
    const char *difference = staged->read_only && !wanted->read_only ? "with ro"
                             : staged->noexec && !wanted->noexec     ? "with noexec"
                             : wanted->sync && !staged->sync         ? "without sync"
                             : wanted->dirsync && !staged->dirsync   ? "without dirsync"
                                                                     : NULL;
    return !difference ||
           rpc_fail(call, GRPC_FAILED_PRECONDITION,
                    "this host has mounted the volume %s. Give all PersistentVolumes of one "
                    "volumeHandle the same mountOptions, and set readOnly in the pod instead",
                    difference);
}

/* kubelet passes only the first of a claim's access modes, so the volume's label tells the rest. */
static bool apply_access_mode(struct rpc *call, struct capability *capability)
{
    struct claim claim;
    if (capability->read_only || !capability->for_readers)
        return true;
    if (!claim_find_usable(call, &claim))
        return false;
    capability->read_only = !claim.is_writable;
    return true;
}

/* kubelet does not stage again when the staging mount has died, so this does. */
static bool publish(struct rpc *call)
{
    const Csi__Publish *request = call->request;
    struct capability capability;
    char from[PATH_MAX], to[PATH_MAX];
    if (!capability_read(call, request->capability, &capability) ||
        !resolve(call, request->staging, from) || !resolve(call, request->target, to))
        return false;
    if (strcmp(from, to) == 0)
        return rpc_fail(call, GRPC_INVALID_ARGUMENT, "target_path is the staging directory");
    const struct staging staging = staging_at(call, from, capability.flags);
    if (!ensure_staged(call, &staging))
        return false;
    struct point wanted = point_look(from, &call->handle);
    if (wanted.kind != POINT_OURS)
        return rpc_fail(call, GRPC_FAILED_PRECONDITION,
                        "the mount at %s is not visible here. The node plugin and the mount "
                        "service need mountPropagation: Bidirectional",
                        from);
    capability.read_only |= request->read_only;
    if (!apply_access_mode(call, &capability) || !check_options(call, &wanted, &capability))
        return false;
    wanted.read_only = capability.read_only;
    wanted.noexec = capability.noexec;
    return bind_target(call, from, to, &wanted);
}

static bool admit_unpublish(struct rpc *call)
{
    const Csi__VolumeAt *request = call->request;
    return check_path(call, request->path, "target_path") && rpc_handle(call, request->id) &&
           rpc_lock(call, request->path) && rpc_lock_shared(call, volume_lock(call));
}

static bool unpublish(struct rpc *call)
{
    const Csi__VolumeAt *request = call->request;
    char dir[PATH_MAX];
    if (!resolve(call, request->path, dir))
        return rpc_forgive(call, GRPC_FAILED_PRECONDITION);
    struct point point;
    while ((point = point_look(dir, &call->handle)).kind == POINT_OURS)
        if (!detach(call, dir))
            return false;
    if (point.kind == POINT_FOREIGN) /* ND2 */
        return rpc_fail(call, GRPC_FAILED_PRECONDITION, "something else is mounted at %s", dir);
    return rmdir(dir) == 0 || errno == ENOENT ||
           rpc_fail(call, GRPC_INTERNAL, "cannot remove %s: %s", dir, strerror(errno));
}

/* --- NodeGetVolumeStats --- */

static bool admit_statistics(struct rpc *call)
{
    const Csi__VolumeAt *request = call->request;
    return rpc_needs(call, request->path[0], "volume_path") && rpc_handle(call, request->id) &&
           rpc_lock(call, rpc_text(call, "the statistics of %s", request->path));
}

/* "": there is none. */
static const char *trouble_in(struct rpc *call, const json_t *status)
{
    if (!answer_ok(status))
        return answer_text(status, "error");
    if (answer_text(status, "trouble")[0])
        return answer_text(status, "trouble");
    if (strcmp(answer_text(status, "state"), "mounted") != 0)
        return rpc_text(call, "the mount's process is %s", answer_text(status, "state"));
    if (answer_number(status, "silent_ms") > SILENT_MS)
        return rpc_text(call, "no replica has answered for %llu s, and programs wait",
                        answer_number(status, "silent_ms") / 1000);
    return "";
}

static void set_usage(Csi__Usage *usage, int32_t unit, uint64_t total, uint64_t available)
{
    csi__usage__init(usage);
    usage->unit = unit;
    usage->total = (int64_t)total;
    usage->available = (int64_t)available;
    usage->used = total > available ? (int64_t)(total - available) : 0;
}

/* kubelet ignores the condition of an answer without usage, so unknown amounts are zeros. */
static bool statistics(struct rpc *call)
{
    const Csi__VolumeAt *request = call->request;
    Csi__Statistics answer = CSI__STATISTICS__INIT;
    Csi__Condition condition = CSI__CONDITION__INIT;
    Csi__Usage bytes, inodes, *both[] = {&bytes, &inodes};
    struct statvfs space = {0};
    char dir[PATH_MAX];
    const struct point point = point_resolve(request->path, dir)
                                   ? point_look(dir, &call->handle)
                                   : (struct point){.kind = POINT_EMPTY};
    if (point.kind != POINT_OURS)
        return rpc_fail(call, GRPC_NOT_FOUND, "the volume is not mounted at %s", request->path);
    json_t *status = staging_status(call->driver->home, point.device);
    const char *trouble = trouble_in(call, status);
    if (!trouble[0] && statvfs(dir, &space) != 0) /* ND3 */
        trouble = strerror(errno);
    if (!trouble[0])
        trouble = claim_lack_of_space(call, SPACE_MS);
    condition.abnormal = trouble[0] != 0;
    condition.text = rpc_text(call, "%s", trouble[0] ? trouble : "mounted");
    json_decref(status);
    set_usage(&bytes, UNIT_BYTES, space.f_blocks * space.f_frsize, space.f_bavail * space.f_frsize);
    set_usage(&inodes, UNIT_INODES, space.f_files, space.f_favail);
    answer.usage = both;
    answer.n_usage = 2;
    answer.condition = &condition;
    return rpc_reply(call, &answer.base);
}

#define PATH(name) "/csi.v1.Node/" name

const struct method node_methods[] = {
    {PATH("NodeGetCapabilities"), &csi__empty__descriptor, .run = features},
    {PATH("NodeGetInfo"), &csi__empty__descriptor, .run = identify},
    {PATH("NodeStageVolume"), &csi__stage__descriptor, admit_stage, stage, 110, true},
    {PATH("NodeUnstageVolume"), &csi__volume_at__descriptor, admit_unstage, unstage, 300, true},
    {PATH("NodePublishVolume"), &csi__publish__descriptor, admit_publish, publish, 110, true},
    {PATH("NodeUnpublishVolume"), &csi__volume_at__descriptor, admit_unpublish, unpublish, 110,
     true},
    {PATH("NodeGetVolumeStats"), &csi__volume_at__descriptor, admit_statistics, statistics, 10,
     false},
    {0}};
