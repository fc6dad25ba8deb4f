/* SPDX-License-Identifier: MIT
 *
 * rule.c: names and their order.
 */
#include "core/rule/rule.h"

int rule_text_order(struct bytes a, struct bytes b)
{
    size_t both = a.len < b.len ? a.len : b.len;
    int order = both ? memcmp(a.data, b.data, both) : 0;
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

bool rule_is_name(struct bytes name)
{
    bool dots = name.len <= 2 && memcmp(name.data, "..", name.len) == 0;
    return !dots && name.len <= 255 && !memchr(name.data, '/', name.len) &&
           !memchr(name.data, 0, name.len);
}
