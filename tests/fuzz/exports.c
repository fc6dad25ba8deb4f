/* SPDX-License-Identifier: MIT
 *
 * exports.c: the configurations of NFS and SMB servers, as the doctor reads them.
 */
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "doctor/export_files.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    export_parser *const parsers[] = {exports_of_nfsd, exports_of_ganesha, exports_of_samba};
    for (unsigned i = 0; size && i < 3; i++) {
        char *text = allocated(strndup((const char *)data, size));
        json_t *exports = parsers[i](text);
        for (size_t k = 0; k < json_array_size(exports); k++) {
            const json_t *path = json_object_get(json_array_get(exports, k), "path");
            INVARIANT(json_is_string(path) && json_string_length(path) <= size);
        }
        json_decref(exports);
        free(text);
    }
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const texts[] = {
        "# a\n\"/srv/a b\" \\\n *(rw,crossmnt)\n/srv/c\\040d host # e\n",
        "MDCACHE { Dir_Chunk = 0; }\nEXPORT { Path = \"/a\"; # b\n FSAL { Name = VFS; } }",
        "[global]\n oplocks = no\n[a]\n path = \\\n /a\n; b\n[c]\ncopy = a\ncopy = c\n"};
    return number < 3 ? bytes_copy(&out, bytes_from(texts[number])).len : 0;
}
