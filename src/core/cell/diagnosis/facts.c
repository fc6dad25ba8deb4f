/* SPDX-License-Identifier: MIT
 *
 * facts.c: the schemas of facts.h.
 */
#include "core/cell/diagnosis/facts.h"

#include "core/cell/report/define.h"

/* clang-format off */
DEFINE_WORDS(stored_word, STORED_WORDS)
DEFINE_WORDS(home_word, HOME_WORDS)
DEFINE_WORDS(scope_word, SCOPE_WORDS)

DEFINE_REPORT(gap_facts, GAP_FACTS)
DEFINE_REPORT(stored_facts, STORED_FACTS)
DEFINE_REPORT(home_facts, HOME_FACTS)
DEFINE_REPORT(data_disk_facts, DATA_DISK_FACTS)
DEFINE_REPORT(node_facts, NODE_FACTS)
DEFINE_REPORT(export_facts, EXPORT_FACTS)
DEFINE_REPORT(indexed_facts, INDEXED_FACTS)
DEFINE_REPORT(expiry_facts, EXPIRY_FACTS)
DEFINE_REPORT(event_facts, EVENT_FACTS)
DEFINE_REPORT(cell_facts, CELL_FACTS)
DEFINE_REPORT(overview_report, OVERVIEW_REPORT)
/* clang-format on */
