/* SPDX-License-Identifier: MIT
 *
 * settings.c: see settings.h.
 */
#include "core/base/settings.h"

#include "core/base/saved.h"

bool settings_plain(struct bytes written, struct text *plain)
{
    const size_t from = plain->len;
    const bool whole = saved_text(written, plain);
    for (char *at = plain->data + from; at < plain->data + plain->len; at++)
        if (*at == '"' || *at == '\'' || *at == '`')
            *at = ' ';
        else if (*at >= 'A' && *at <= 'Z')
            *at = (char)(*at - 'A' + 'a');
    return whole;
}
