#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What data = chunks costs where no link is the limit: bench/figures.py beside data = log, as a table. Needs root and an idle machine."""
import sys

import throughput

if __name__ == '__main__':
    options, systems = throughput.parse(throughput.arguments(__doc__)), ('strong', 'strong,data=chunks')
    results = throughput.measure(options, 'chunks', dict.fromkeys(systems, throughput.figures(options)))
    print(throughput.table(results, throughput.WORKLOADS, systems))
    sys.exit(throughput.conclude(options))
