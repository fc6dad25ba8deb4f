/* SPDX-License-Identifier: MIT
 *
 * charter_json.h: a charter as nodes and clients exchange it: "charter", the first record,
 * "amendment", if there is one, and "keys", its second part, as hexadecimal digits. Earlier
 * releases read only the first, or the first two.
 */
#ifndef PACTFS_NODE_CHARTER_JSON_H
#define PACTFS_NODE_CHARTER_JSON_H

#include <jansson.h>

#include "core/registry/records.h"

/* Adds nothing of an empty one. */
void charter_json_add(json_t *json, struct bytes charter);
/* False: there is none, or it is not hexadecimal, or too long. Nothing is verified. */
bool charter_json_read(const json_t *json, uint8_t bytes[RECORD_CHARTER_MAX], size_t *len);

#endif
