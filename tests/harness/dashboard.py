# SPDX-License-Identifier: MIT
"""A session of the dashboard, without a browser."""
import json
import re
import urllib.request


def enter(link):
    """Uses the link up. Returns a function that fetches the JSON of a path, such as '/state'."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(link) as page:
        opener.addheaders = [('Authorization', 'Bearer ' + re.search(r'data-session=(\w+)', page.read().decode())[1])]

    def fetch(path):
        with opener.open(link.split('/enter/')[0] + path) as answer:
            return json.load(answer)
    return fetch
