cli_sources += files(
  'asker.c',
  'doors.c',
  'inventory.c',
  'matters.c',
  'serve.c',
  'state.c',
)
cli_sources += custom_target('dashboard', output: 'dashboard.c', command: [find_program('python3'), '@INPUT@', '@OUTPUT@'],
  input: ['page/embed.py', 'page/dashboard.html', 'page/dashboard.css', 'page/dashboard.js', 'page/enter.js'])
