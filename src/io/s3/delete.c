/* SPDX-License-Identifier: MIT
 *
 * delete.c: deletes an object with all its versions; see SC4 of client.h.
 *
 * In a versioned bucket a plain DELETE only adds a delete marker. So a read of one byte asks for
 * the newest version, which is deleted by its ID, until none is left. That needs no right to list
 * versions, and the rest of an interrupted deletion still appears in listings.
 */
#include <string.h>

#include "core/base/assert.h"
#include "io/s3/private.h"

#define VERSIONS_MAX 100u /* of one call */

static void look(struct s3_request *r);

/* `version` NULL: a plain DELETE. */
static void send_delete(struct s3_request *r, const char *version,
                        void (*ended)(struct s3_request *r, enum err err))
{
    text_clear(&r->query);
    if (version)
        s3_query_add(r, "versionId", version);
    s3_exchange_begin(r, &(struct s3_exchange){.method = "DELETE", .ended = ended});
}

static bool is_gone(const struct s3_request *r, enum err err)
{
    return err == OK || err == ERR_NOENT || s3_answer_is(&r->answer, "NoSuchVersion");
}

/* --- where versions cannot be deleted --- */

static void finish_hidden(struct s3_request *r)
{
    r->result.only_hidden = r->deletion.hidden;
    r->why = r->deletion.refusal;
    s3_finish(r, OK);
}

static void hidden(struct s3_request *r, enum err err)
{
    r->deletion.hidden = r->answer.delete_marker;
    if (is_gone(r, err))
        finish_hidden(r);
    else
        s3_finish(r, err);
}

/* Object Lock, or keys without the right. An error would hold up all other deletions for as long.
 */
static void hide(struct s3_request *r)
{
    r->deletion.refusal = r->why;
    if (r->deletion.hidden)
        finish_hidden(r);
    else
        send_delete(r, NULL, hidden);
}

/* --- deleting --- */

static void version_deleted(struct s3_request *r, enum err err)
{
    struct s3_deletion *d = &r->deletion;
    if (!is_gone(r, err) && err == ERR_ACCES) {
        hide(r);
    } else if (!is_gone(r, err)) {
        s3_finish(r, err);
    } else if (d->marker[0]) {
        memcpy(d->version, d->marker, sizeof d->version);
        d->marker[0] = '\0';
        send_delete(r, d->version, version_deleted);
    } else {
        look(r);
    }
}

/* An object from before the bucket was versioned has the ID "null", which a read may not tell. */
static void plainly_deleted(struct s3_request *r, enum err err)
{
    struct s3_deletion *d = &r->deletion;
    if (err != OK || !r->answer.delete_marker) {
        s3_finish(r, is_gone(r, err) ? OK : err);
        return;
    }
    d->hidden = true;
    memcpy(d->marker, r->answer.version, sizeof d->marker);
    send_delete(r, "null", version_deleted);
}

static void looked(struct s3_request *r, enum err err)
{
    struct s3_deletion *d = &r->deletion;
    const struct s3_answer *answer = &r->answer;
    bool exists = err == OK || err == ERR_CORRUPT /* it is empty */ ||
                  s3_answer_is(answer, "InvalidObjectState");
    d->hidden = err == ERR_NOENT && answer->delete_marker;
    if (!exists && !(d->hidden && answer->version[0])) {
        s3_finish(r, err == ERR_NOENT ? OK : err);
    } else if (d->versions++ == VERSIONS_MAX) {
        s3_finish(r, err_say(&r->why, ERR_TIMEOUT, "the object has further versions"));
    } else if (answer->version[0] && strcmp(answer->version, d->version) != 0) {
        memcpy(d->version, answer->version, sizeof d->version);
        send_delete(r, d->version, version_deleted);
    } else if (!d->tried_plainly) {
        d->tried_plainly = true;
        send_delete(r, NULL, plainly_deleted);
    } else {
        err_say(&r->why, ERR_ACCES, "the server does not delete the version that it names");
        hide(r);
    }
}

static void look(struct s3_request *r)
{
    INVARIANT(!r->deletion.marker[0]);
    text_clear(&r->query);
    s3_exchange_begin(r, &(struct s3_exchange){.method = "GET", .length = 1, .ended = looked});
}

void s3_delete_begin(struct s3_request *r)
{
    look(r);
}
