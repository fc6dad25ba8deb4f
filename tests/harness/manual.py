# SPDX-License-Identifier: MIT
"""The commands of the manual."""
import re
import textwrap

PROMPT = re.compile(r'([a-z]*)\$ (.*)')


def section(text, heading):
    """The text below a heading of the second level, up to the next."""
    return text.split(f'\n## {heading}\n')[1].split('\n## ')[0]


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


def commands(text):
    """The command lines of prompts and of indented blocks, in order. An indented block is output unless it begins with a known program."""
    found = []
    for fenced, indented in re.findall(r'^```\w*\n(.*?)^```$|(?<=\n\n)((?: {4}[^\n]*\n)+)', text, re.M | re.S):
        block = textwrap.dedent(fenced or indented)
        if indented and re.match(r'(pactfs|test|mkdir|install|cd|until|systemctl) |\w+=', block):
            found += re.findall(r'^.*<<END\n(?s:.*?)^END$|^.+', block, re.M)
        else:
            found += [prompt[2] for prompt in map(PROMPT.fullmatch, block.splitlines()) if prompt]
    return found
