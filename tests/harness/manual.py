# SPDX-License-Identifier: MIT
"""The commands in the `console` blocks of the manual."""
import re

PROMPT = re.compile(r'([a-z]*)\$ (.*)')


def steps(text):
    """[machine, command, expected lines] for each prompt."""
    found = []
    for block in re.findall(r'^```console\n(.*?)^```$', text, re.M | re.S):
        for line in block.splitlines():
            prompt = PROMPT.fullmatch(line)
            if prompt:
                found.append((prompt[1], prompt[2], []))
            else:
                found[-1][2].append(line)
    return found
