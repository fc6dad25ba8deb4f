#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""wording.py TOP: the program's messages use the field's standard terms, and not the source's older private words."""
import glob
import re
import sys

STRING = r'"(?:[^"\\\n]|\\.)*"'
TOKEN = re.compile(rf"/\*.*?\*/|'(?:[^'\\\n]|\\.)+'|#include[^\n]*|STATIC_ASSERT\(.*?\);|({STRING}(?:[\s\\]*{STRING})*)", re.S)
PLAIN = {
    'anew': 'again, restart, rebuild',
    '(out of|in) reach': 'unreachable, reachable',
    'somebody|whoever': 'a noun: a client, a user, another command',
    'taken? along|travellers?': 'hoard, offline client',
    'mend(s|ed)?': 'repair',
    'patience': 'timeout',
    'figures': 'metrics',
    'no moment': 'not a time',
    'for good': 'permanently',
    'liars?': 'faulty replica',
    '(apart|least)(?= ?=)': 'offline, min-replicas',
}
# Their text describes test runs, for developers.
EXEMPT = ('sim/', 'sim_runner/', 'check/', 'workload/', 'record/', 'instrument/', 'io/history/', 'core/base/marks', 'core/base/mutants')


def messages(source):
    for token in TOKEN.finditer(source):
        text = ''.join(piece[1:-1] for piece in re.findall(STRING, token[1] or ''))
        if ' ' in text:
            yield source.count('\n', 0, token.start()) + 1, text


def main(top):
    problems = []
    for path in sorted(glob.glob('**/*.[ch]', root_dir=f'{top}/src', recursive=True)):
        if path.startswith(EXEMPT):
            continue
        with open(f'{top}/src/{path}', encoding='utf-8') as file:
            for line, text in messages(file.read()):
                problems += [f"src/{path}:{line}: '{found[0]}'; write: {plain}" for private, plain in PLAIN.items()
                             if (found := re.search(rf'\b(?:{private})(?!\w)', text, re.I))]
    print(*problems, sep='\n', end='\n' if problems else '')
    return 1 if problems else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
