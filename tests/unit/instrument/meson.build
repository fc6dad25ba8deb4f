# SPDX-License-Identifier: MIT
# Not in the suite unit: the quick and the sanitized build would compile the core a second time for this test alone.
test('instrument', executable('instrument_test', 'instrument_test.c', build_by_default: false,
  dependencies: [core_instrumented_dep, cmocka]), suite: 'sim')
