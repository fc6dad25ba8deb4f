/* SPDX-License-Identifier: MIT
 *
 * elsewhere.c: what is said to whoever leads another volume. It may get lost, as any message.
 */
#include "core/replica/clients/elsewhere.h"

#include <stdlib.h>
#include <string.h>

#include "core/membership/away.h"
#include "core/membership/promoted.h"
#include "core/replica/clients/private.h"

struct letter {
    struct letter *next, **link;
    struct clients *clients;
    struct registry_read read;
    char key[REGISTRY_KEY_MAX + 1];
    struct message message;
};

static void letter_free(struct letter *letter)
{
    *letter->link = letter->next;
    if (letter->next)
        letter->next->link = letter->link;
    free(letter);
}

void elsewhere_end_all(struct clients *c)
{
    while (c->letters) {
        c->registry->ops->forget(c->registry, c->letters);
        letter_free(c->letters);
    }
}

/* A volume leaves its cell only when it has no prepared transaction (export.h, EX1), and those
 * that were open end as in a failover. */
static void answer_for_departed(struct clients *c, const struct message *question)
{
    if (question->kind != MESSAGE_INQUIRE)
        return;
    const struct message answer = {.kind = MESSAGE_INFORM,
                                   .inquiry.txn = question->inquiry.txn,
                                   .inquiry.state = PARTICIPANT_GONE,
                                   .inquiry.sender = {question->volume, sizeof question->volume}};
    prepared_told(c, 0, &answer);
}

/* A standby that was promoted by force can have prepared transactions with volumes that are in the
 * lost cell. Nobody will answer for those. */
static void promotion_found(struct registry_read *read)
{
    struct letter *letter = read->ctx;
    struct clients *c = letter->clients;
    const struct message message = letter->message;
    const bool forced = read->err == OK && read->count == 1;
    letter_free(letter);
    if (forced)
        answer_for_departed(c, &message);
}

static void found(struct registry_read *read)
{
    struct letter *letter = read->ctx;
    struct clients *c = letter->clients;
    const struct message message = letter->message;
    struct view view;
    if (read->err == OK && read->count == 0) {
        record_key_uuid(letter->key, PROMOTED_KEY, c->group->identity.uuid);
        *read = (struct registry_read){.key = letter->key, .done = promotion_found, .ctx = letter};
        c->registry->ops->read(c->registry, read);
        return;
    }
    bool known = read->err == OK && read->count == 1 &&
                 record_decode_view(read->items[0].value, &view) == OK;
    letter_free(letter);
    if (known && view_is_away(&view))
        answer_for_departed(c, &message);
    else if (known)
        send_message(c->group, view.primary, &message);
}

void elsewhere_tell(struct clients *c, const uint8_t volume[16], const struct message *message)
{
    struct letter *letter = calloc(1, sizeof *letter);
    INVARIANT(letter != NULL);
    letter->clients = c;
    letter->message = *message;
    memcpy(letter->message.volume, volume, sizeof letter->message.volume);
    letter->next = c->letters;
    letter->link = &c->letters;
    if (letter->next)
        letter->next->link = &letter->next;
    c->letters = letter;
    record_key_uuid(letter->key, "view", volume);
    letter->read = (struct registry_read){.key = letter->key, .done = found, .ctx = letter};
    c->registry->ops->read(c->registry, &letter->read);
}
