#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""large_cell_test.py PACTFS: a large cell recovers from the loss of a rack and a stall of the registry.

It has 32 nodes and 256 volumes; with PACTFS_SOAK=1, 256 nodes and 4,096 volumes, which take about 3 GB of memory.
"""
import json
import os
import subprocess
import sys

SCENARIO = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'large-cell.scn')
SMALLER = [] if os.environ.get('PACTFS_SOAK') else ['--set', 'option.rack-size=2', '--set', 'option.volumes=256']

done = subprocess.run([sys.argv[1], 'sim', SCENARIO, '--seed', '1', '--no-shrink', '--patience', '1800', '--json', *SMALLER],
                      stdout=subprocess.PIPE, text=True, check=False)
print(done.stdout)
row = json.loads(done.stdout)['scenarios'][0]
assert done.returncode == 0 and row['good']
assert {'disk-lost', 'registry-outage'} <= set(row['faults']), row['faults']
