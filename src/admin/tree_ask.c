/* SPDX-License-Identifier: MIT
 *
 * tree_ask.c: see tree.h. It is apart from the decoder, so that a fuzzer links no client.
 */
#include "admin/tree.h"

json_t *tree_ask(const struct cell_home *home, int timeout_ms, struct tree_rows *out)
{
    json_t *answer = cell_ask(home, cell_request("tree", NULL, NULL), timeout_ms);
    *out = (struct tree_rows){};
    if (refusal_is_unknown(answer)) { /* then no volume has a path but its name */
        json_decref(answer);
        answer = cell_ask(home, cell_request("names", NULL, NULL), timeout_ms);
    }
    if (!answer_ok(answer))
        return answer;
    *out = tree_decode(answer);
    json_decref(answer);
    return NULL;
}
