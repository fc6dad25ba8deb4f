/* SPDX-License-Identifier: MIT
 *
 * mutants_chunk.h: the deliberate bugs of chunks. See mutants.h.
 */
#ifndef PACTFS_BASE_MUTANTS_CHUNK_H
#define PACTFS_BASE_MUTANTS_CHUNK_H

#define MUTANT_TABLE_CHUNK(X)                                                                     \
    X(hold_awaits_record, "a rescued volume deletes chunks until its record arrives")             \
    X(drain_skips_silent, "a primary that does not answer has no copies to drain")                \
    X(return_ends_uncounted, "a return to the log ends before the chunks are counted")            \
    X(disk_raised_first, "a data disk gets its generation before the home")                       \
    X(disk_ahead_erased, "an outdated home erases the chunks of a purged volume")                 \
    X(disk_drops_restorable, "a disk is removed with chunks that can be restored")                \
    X(store_removed_in_use, "an S3 store is removed while a deleted volume names it")             \
    X(s3_purge_unconfirmed, "a leader that lags deletes objects of a returned volume")            \
    X(s3_purge_ignores_marker, "objects are purged although another registry uses them")          \
    X(chunk_keeps_log_pages, "migration leaves the pages in the log, too")                        \
    X(chunk_cut_forgotten, "a file that is cut and grown again shows its old extents")            \
    X(chunk_not_synced, "a chunk server answers an append before the sync")                       \
    X(chunk_name_not_synced, "a chunk server does not sync the directory of a new copy")          \
    X(chunk_one_copy_suffices, "extents are committed when the first copy is complete")           \
    X(chunk_same_node, "two copies of a chunk may be on one node")                                \
    X(chunk_split_counts_twice, "an extent that is split keeps all its pages live")               \
    X(chunk_ids_restart, "each primary numbers its chunks from 1")                                \
    X(chunk_deleted_early, "copies are deleted before the removal of the record is stable")       \
    X(chunk_judges_new_ids, "the inventory deletes copies whose ids it has not issued")           \
    X(chunk_ignores_snapshots, "a dead chunk is collected though an earlier state has it")        \
    X(chunk_ignores_pins, "the extents and chunks of a pinned state are given up")                \
    X(chunk_ignores_versions, "extents and chunks are given up within the time of versions")      \
    X(chunk_gone_is_zeros, "an earlier state whose chunk is collected reads as zeros")            \
    X(chunk_write_leaves_log_pages, "a direct write leaves older pages in the log")               \
    X(chunk_overwrites_newer, "migration commits pages that were written again meanwhile")        \
    X(chunk_missing_is_zeros, "a copy that is missing reads as zeros")                            \
    X(cold_lost_is_zeros, "a fragment that is missing reads as zeros")                            \
    X(cold_not_verified, "the frames of an object are not verified")                              \
    X(cold_commits_early, "a chunk is coded when its first fragment is complete")                 \
    X(cold_commits_stale_record, "a transcoded chunk gets its old live pages back")               \
    X(cold_id_not_stable, "fragments are written before their id is stable")                      \
    X(cold_same_domain, "two fragments of a chunk may be on one node")                            \
    X(cold_inventory_takes_new, "the inventory deletes what a job is writing")                    \
    X(cold_not_read_back, "the copies go before the object was read back")                        \
    X(cold_object_deleted_early, "an object goes before its record is stably gone")               \
    X(cold_partial_listing_deletes, "a listing that ends early deletes objects")                  \
    X(chunk_sum_unseeded, "the checksum of a page does not depend on its place")                  \
    X(chunk_drops_while_pending, "the old copy is dropped while the new one is pending")          \
    X(chunk_drops_when_short, "old copies are dropped though the rest are too few")               \
    X(chunk_trims_unverified, "surplus copies are dropped before another is verified")            \
    X(chunk_deletes_last_source, "a stray of a chunk that lacks copies is deleted")               \
    X(chunk_unmounted_is_empty, "a disk that is not mounted answers that its copies are missing") \
    X(chunk_same_rack, "two copies of a chunk may be in one rack")                                \
    X(chunk_repairs_in_order, "chunks are repaired by their age, not by the copies left")         \
    X(chunk_lent_early, "a chunk is lent before its id is stable")                                \
    X(chunk_closed_referenced, "a reference is taken without a loan to its session")              \
    X(chunk_chain_answers_early, "a chunk server answers an append before its successor")         \
    X(direct_reference_overtakes, "a reference is sent before the earlier pages are durable")     \
    X(direct_first_piece_suffices, "a reference is sent when one piece of its write is durable")  \
    X(direct_doubtful_overwritten, "a client writes again where an append has failed")            \
    X(direct_missing_is_zeros, "a client reads a missing copy as zeros")                          \
    X(chunk_held_collects, "a rescued volume deletes copies")

#endif
