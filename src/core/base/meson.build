core_sources += files('arena.c', 'grow.c', 'line.c', 'text.c', 'saved.c', 'settings.c', 'assert.c', 'bytes.c', 'chance.c', 'date.c', 'err.c', 'past.c', 'stamp.c', 'utf8.c')
core_sources += files('base64.c', 'checksum_avx2.c', 'hash_table.c', 'hex.c', 'histogram.c', 'interval_tree.c', 'packed.c', 'range_set.c', 'roughly.c', 'shared_copy.c', 'timeline.c', 'volume_path.c')
