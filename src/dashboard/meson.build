cli_sources += files(
  'asker.c',
  'doors.c',
  'inventory.c',
  'matters.c',
  'minority.c',
  'serve.c',
  'sources.c',
  'state.c',
)
cli_sources += custom_target('dashboard', output: 'dashboard.c', command: [find_program('python3'), '@INPUT@', '@OUTPUT@'],
  input: ['page/embed.py', 'page/dashboard.html', 'page/dashboard.css', 'page/enter.js',
    'page/format.js', 'page/elements.js', 'page/answers.js', 'page/alerts.js', 'page/usage.js', 'page/volumes.js', 'page/inventory.js',
    'page/history.js', 'page/nodes.js', 'page/dashboard.js'])
