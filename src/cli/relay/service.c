/* SPDX-License-Identifier: MIT
 *
 * service.c: see service.h.
 */
#include "cli/relay/service.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "cli/relay/earlier.h"
#include "io/json.h"
#include "node/client/relay.h"
#include "node/report_json.h"

#define WAIT_MS 10000 /* for the user's first message */

struct service {
    const char *home;
    int channel;
    gid_t groups[NGROUPS_MAX];
    struct relay_user user;
    uint64_t device;
    struct mount_entry mount; /* `runs`: it was found */
    struct volume_id volume;
    struct cell_home *cell;
};

/* RY1. A peer with user 0 may be a container's root, which lacks root's capabilities. */
static enum err identify_user(struct service *s, struct store_error *why)
{
    struct ucred peer;
    socklen_t size = sizeof peer, groups = sizeof s->groups;
    if (getsockopt(s->channel, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.uid == 0 ||
        getsockopt(s->channel, SOL_SOCKET, SO_PEERGROUPS, s->groups, &groups) != 0)
        return err_say(
            why, ERR_PERM,
            "root's mount serves ordinary users only. Root uses the mount's home: add --home.");
    s->user.cred = (struct fs_cred){.uid = peer.uid,
                                    .gid = peer.gid,
                                    .groups = s->groups,
                                    .group_count = (uint32_t)(groups / sizeof *s->groups)};
    return OK;
}

static void match_device(void *ctx, const struct mount_entry *entry)
{
    struct service *s = ctx;
    if (entry->device == s->device && entry->runs && entry->uuid[0])
        s->mount = *entry;
}

/* RY2, RY3. The descriptor may be of a file system that the user serves, so none is asked first. */
static enum err identify_mount(struct service *s, int point, struct store_error *why)
{
    const struct mount_entry *mount = &s->mount;
    struct statx st = {0};
    struct statvfs fs;
    if (point >= 0 && statx(point, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &st) == 0) {
        s->device = makedev(st.stx_dev_major, st.stx_dev_minor);
        mounts_each(s->home, match_device, s);
    }
    if (!mount->runs || mount->at[0] || mount->committed || mount->subdirectory[0] ||
        st.stx_ino != FS_ROOT_INO)
        return err_say(why, ERR_PERM,
                       "other users need a mount of the whole volume in its current "
                       "state. Use one, or ask root to run the command.");
    s->user.may_change = fstatvfs(point, &fs) == 0 && !(fs.f_flag & ST_RDONLY);
    (void)snprintf(s->volume.name, sizeof s->volume.name, "%s", mount->volume);
    memcpy(s->volume.uuid, mount->uuid, sizeof s->volume.uuid);
    return OK;
}

static enum err begin(struct service *s, struct store_error *why)
{
    LOCAL_ARENA(arena);
    struct pollfd channel = {.fd = s->channel, .events = POLLIN};
    struct message greeting;
    int point = -1;
    if (fcntl(s->channel, F_SETFL, 0) != 0 || poll(&channel, 1, WAIT_MS) != 1 ||
        !relay_receive(s->channel, &arena, &greeting, &point))
        return err_say(why, ERR_USAGE, "root's mount did not understand the request.");
    enum err err = identify_user(s, why);
    if (err == OK)
        err = identify_mount(s, point, why);
    if (point >= 0)
        close(point);
    if (err == OK)
        err = cell_home_load(s->mount.cell_home[0] ? s->mount.cell_home : s->home, &s->cell, why);
    if (err != OK)
        return err;
    mounts_note_seen(s->home, &s->volume);
    s->user.errand = errand_reach(s->cell->path, &s->volume, ERRAND_PATIENCE_MS, why);
    return s->user.errand ? OK : ERR_UNREACHABLE;
}

static json_t *describe(const struct errand *errand)
{
    return json_pack("{s:b, s:s, s:s}", "ok", 1, "volume", errand_volume(errand), "contract",
                     errand_contract_text(errand));
}

static bool answer_call(const struct service *s, struct earlier *earlier, struct bytes text)
{
    int dir;
    json_t *request = json_loadb((const char *)text.data, text.len, 0, NULL);
    json_t *answer = earlier_show(earlier, request, &dir);
    json_decref(request);
    const bool sent = relay_send_json(s->channel, MESSAGE_ANSWER, answer, dir);
    if (dir >= 0)
        close(dir);
    return sent;
}

/* False: the command has ended. */
static bool serve_one(struct service *s, struct earlier *earlier)
{
    LOCAL_ARENA(arena);
    struct message message;
    if (!relay_receive(s->channel, &arena, &message, NULL))
        return false;
    if (message.kind != MESSAGE_REQUEST)
        return message.kind == MESSAGE_CALL && answer_call(s, earlier, message.call.text);
    const struct message reply = relay_operate(&s->user, &message.request.op);
    return relay_send(s->channel, &reply, -1);
}

static void serve(struct service *s)
{
    struct earlier earlier = {.home = s->cell, .volume = volume_key(&s->volume), .user = &s->user};
    bool goes_on = relay_send_json(s->channel, MESSAGE_ANSWER, describe(s->user.errand), -1);
    while (goes_on)
        goes_on = serve_one(s, &earlier);
    earlier_end(&earlier);
    const struct message last = {.kind = MESSAGE_REPLY, .err = errand_close(s->user.errand)};
    (void)relay_send(s->channel, &last, -1);
    hash_free(&s->user.admitted);
}

int relay_service_main(const char *home)
{
    static struct service s;
    struct store_error why = {""};
    prctl(PR_SET_NAME, "pactfs");
    s.home = home;
    /* The mount of an earlier state must not inherit the channel. */
    s.channel = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
    if (s.channel < 0 || !freopen("/dev/null", "r", stdin))
        return EXIT_FAILED;
    const enum err err = begin(&s, &why);
    if (err == OK)
        serve(&s);
    else
        (void)relay_send_json(s.channel, MESSAGE_ANSWER, json_refusal(err, why.text), -1);
    free(s.cell);
    return err == OK ? EXIT_DONE : EXIT_FAILED;
}
