core_sources += files('abolish.c', 'adopt.c', 'apply.c', 'check.c', 'checkpoint.c', 'chunked.c', 'page_sums.c', 'cleaner.c', 'commit.c', 'damage.c', 'dedup.c', 'elsewhere.c', 'equal_pages.c', 'export.c', 'frame.c', 'identity.c', 'index_entry.c', 'log.c', 'lookup.c', 'move.c', 'note.c', 'numbered.c', 'object.c', 'overlay.c', 'own.c', 'read.c', 'reader.c', 'recall.c', 'recovery.c', 'scrub.c', 'segments.c', 'ship.c', 'snapshots.c', 'space.c', 'spare.c', 'store.c', 'tail.c', 'versions.c', 'walk.c')
core_sources += files('gaps.c', 'patch.c', 'salvage.c')
core_sources += files('recent.c')
