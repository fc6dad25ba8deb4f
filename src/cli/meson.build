# The one binary, at the top of the build folder.
cli_sources = files('arguments.c', 'cell_client.c', 'cell_status.c', 'check_print.c', 'client.c', 'command_agent.c', 'command_agree.c',
  'command_apply.c', 'command_cell.c', 'command_certificates.c', 'command_check.c', 'command_complete.c', 'command_mount.c', 'command_node.c', 'command_quota.c', 'command_record.c', 'command_restore.c', 'command_scrub.c', 'command_snapshot.c',
  'command_status.c', 'command_take.c', 'command_trash.c', 'command_txn.c', 'command_up.c', 'command_versions.c', 'command_volume.c', 'command_where.c', 'commands.c', 'dir_path.c', 'help.c', 'hint.c', 'inode_paths.c', 'main.c', 'mounts.c', 'paths_now.c', 'places.c', 'quota_place.c',
  'say.c', 'start.c', 'table.c', 'take_lost.c', 'take_paths.c', 'taken.c', 'travellers.c', 'volume_owner.c', 'volume_print.c', 'volume_rescue.c')
cli_sources += files('boot/group.c', 'boot/helper.c', 'boot/joined.c', 'boot/noted.c', 'boot/options.c', 'boot/umount.c')
cli_sources += files('conflicts/command.c', 'conflicts/list.c', 'conflicts/merge.c', 'conflicts/pair.c', 'conflicts/procedure.c', 'conflicts/settle.c')
cli_sources += files('demo/command.c', 'demo/make.c', 'demo/process.c', 'demo/sight.c', 'demo/state.c')
cli_sources += files('space/cells.c', 'space/command.c', 'space/maps.c', 'space/serve.c', 'space/volumes.c')
cli_sources += files('web/asker.c', 'web/command.c', 'web/doors.c', 'web/matters.c', 'web/serve.c', 'web/state.c')
cli_sources += custom_target('dashboard', output: 'dashboard.c', command: [find_program('python3'), '@INPUT@', '@OUTPUT@'],
  input: ['web/page/embed.py', 'web/page/dashboard.html', 'web/page/dashboard.css', 'web/page/dashboard.js'])
cli_sources += files('top/command.c', 'top/look.c', 'top/paths.c', 'top/print.c', 'top/subject.c')
cli_sources += files('sim/command.c', 'sim/drive.c', 'sim/find.c', 'sim/json.c', 'sim/marks.c', 'sim/minimise.c',
  'sim/workers.c', 'sim/report.c', 'sim/worker.c')
cli_sources += files('backup/chain.c', 'backup/command.c', 'backup/keep.c', 'backup/look.c', 'backup/make.c', 'backup/place.c',
  'backup/restore.c', 'backup/save.c', 'backup/shelf.c', 'backup/source.c', 'backup/source_local.c', 'backup/target.c')
# What a target has for those without PactFS, as a text in C.
cli_sources += custom_target('unpack', input: 'backup/unpack.py', output: 'unpack.h', capture: true,
  command: ['sed', '-f', files('backup/text.sed'), '@INPUT@'])
cli_args = ['-DPACTFS_VERSION="@0@"'.format(meson.project_version()),
  '-DPACTFS_DATADIR="@0@"'.format(get_option('prefix') / get_option('datadir'))]
cli_io_deps = [archive_dep, node_dep, cell_dep, http_dep, mount_dep, tls_dep, history_dep, record_dep]
cli_deps = [sim_dep] + cli_io_deps
