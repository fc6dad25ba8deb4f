core_sources += files('acl.c', 'apply.c', 'blocks.c', 'check.c', 'closed.c', 'commit.c', 'create.c', 'data.c', 'dir.c', 'inode.c', 'io.c', 'list.c', 'lookup.c', 'perm.c', 'prepare.c',
  'print.c', 'reach.c', 'remove.c', 'rename.c', 'setattr.c', 'snapshots.c', 'space.c', 'stat.c', 'version.c', 'xattr.c', 'xattr_bucket.c')
core_sources += files('batch.c', 'check_chunks.c', 'check_quota.c', 'db_files.c', 'extent.c', 'mount_point.c', 'precondition.c', 'quota.c', 'quota_kept.c', 'quota_ops.c', 'quota_state.c', 'quota_tree.c')
