#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The dashboard of a real cell, in a real browser."""
import http.client
import json
import os
import signal
import subprocess
import sys
import time

from harness import cell

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'tools'))
import browser  # pylint: disable=wrong-import-position

WORD = '0123456789' * 4
MARKUP = '<img src=x>'
SOON_S = 3  # the page says so when a node is lost, and who took over


class Dashboard(cell.Case):
    def setUp(self):
        super().setUp()
        self.a, self.b, self.c = self.cell_of(3)
        self.volume('ledger', text='failover = 1s\n')
        self.volume('photos', text='size = 1G\n')
        self.good(self.a, 'label', volume='photos', changes=['csi.pactfs.org/namespace=shop', f'csi.pactfs.org/claim={MARKUP}'])
        subprocess.run([os.environ['PACTFS'], 'snapshot', 'create', 'photos', 'one', '--home', self.a.home], check=True, stdout=subprocess.DEVNULL,
                       timeout=cell.PATIENCE_S)
        self.wait_for('three copies', lambda: all(len(self.members(name)) == 3 for name in ('ledger', 'photos')))
        for name in 'ledger', 'photos':
            self.move(name, self.b.number)

    def web(self, *words, code=0):
        done = subprocess.run([os.environ['PACTFS'], 'web', '--home', self.a.home, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def get(self, path, method='GET', **headers):
        """Status and text of what somebody gets who is no browser."""
        peer = http.client.HTTPConnection(self.address, timeout=cell.PATIENCE_S)
        try:
            peer.request(method, path, headers=headers)
            answer = peer.getresponse()
            return answer.status, answer.read().decode()
        finally:
            peer.close()

    def test_page(self):
        """One cell for all, because it takes the most time."""
        token = os.path.join(self.top, 'token')
        with open(token, 'w', encoding='utf-8') as file:
            file.write('a word for programs\n')
        self.web('--listen', '127.0.0.1:0', '--token', token, code=1)  # it is too short
        with open(token, 'w', encoding='utf-8') as file:
            file.write(WORD + '\n')
        opened = json.loads(self.web('--listen', '127.0.0.1:0', '--token', token, '--json'))
        self.addCleanup(lambda: subprocess.run([os.environ['PACTFS'], 'web', '--home', self.a.home, '--revoke'], check=False,
                                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.address = opened['address']
        link = '/enter/' + opened['url'].rpartition('/')[2]
        self.strangers(link)
        self.programs()
        page = browser.Browser()
        self.addCleanup(page.close)
        page.shape(1200)
        page.go(opened['url'])
        self.look(page)
        self.assertEqual(self.get(link)[0], 401)  # it has been used
        self.widths(page)
        self.keyboard(page)
        self.inventory(page)
        self.only_text(page)
        self.lose(page)
        self.assertEqual(page.complaints, [])
        self.revoke(page)

    def strangers(self, link):
        """Nothing of the cell for those who have no link; who only glances at one does not use it up."""
        for path in ('/state', '/history', '/inventory', '/volume/' + '0' * 32, '/enter/', '/enter/' + '0' * 40, '/../state', '/metrics', '/targets'):
            status, text = self.get(path)
            self.assertEqual(status, 401, path)
            for word in ('ledger', 'photos', self.b.address):
                self.assertNotIn(word, text)
        self.assertNotIn('ledger', self.get('/')[1])
        self.assertEqual(self.get('/state', Authorization='Bearer ' + '0' * 40)[0], 401)
        self.assertEqual(self.get('/state', Authorization='Bearer ')[0], 401)
        self.assertEqual(json.loads(self.get('/session')[1]), {'state': 'foreign'})
        self.assertEqual(self.get('/', 'POST')[0], 405)
        self.assertEqual(self.get(link, 'HEAD')[0], 401)
        self.assertEqual(self.get(link, **{'Sec-Purpose': 'prefetch;prerender'})[0], 401)

    def programs(self):
        """Prometheus finds the nodes, and gets the figures of each."""
        about = {'Authorization': f'Bearer {WORD}'}
        targets = json.loads(self.get('/targets', **about)[1])
        self.assertEqual([one['targets'] for one in targets], [[self.address]] * 3)
        for target, name in zip(targets, 'abc'):
            status, text = self.get(target['labels']['__metrics_path__'], **about)
            self.assertEqual(status, 200)
            self.assertRegex(text, f'pactfs_node_info{{[^\n]*name="{name}"')
        self.assertEqual(self.get('/metrics/nobody', **about)[0], 502)
        self.assertEqual(self.get('/metrics', **about)[0], 200)

    def look(self, page):
        page.wait('document.querySelectorAll(".volume").length === 2 && document.querySelectorAll(".node").length === 3')
        page.wait('document.getElementById("headline").textContent === "Healthy"')
        text = page.run('document.body.innerText')
        for words in ('ledger', 'photos', 'While all 3 replicas are up, any 2 may be lost', 'registry member', 'survives 1 more node failure'):
            self.assertIn(words, text)
        self.assertIn('b primary', page.run('document.querySelector(".volume").innerText.replace(/\\s+/g, " ")'))
        self.assertEqual(page.run('fetch("state").then(answer => answer.status)'), 401)  # what a browser sends by itself opens nothing
        self.assertIn('401', page.complaints.pop() if page.complaints else '401')
        facts = 'document.querySelector(".volume .facts").textContent'
        self.assertIn('no backup recorded', page.run(facts))
        subprocess.run([os.environ['PACTFS'], 'backup', 'create', 'ledger', f'{self.top}/backups', '--home', self.a.home], check=True)
        page.wait(f'/backed up [0-9]+ s ago/.test({facts})')

    def widths(self, page):
        for width in (320, 360, 768, 1200):
            page.shape(width, dark=width == 768)
            self.assertLessEqual(page.run('document.documentElement.scrollWidth'), width)

    def keyboard(self, page):
        """Tab leads to the first volume, Enter opens its promise."""
        page.press('Tab', 9)
        self.assertEqual(page.run('document.activeElement.tagName'), 'SUMMARY')
        page.press('Enter', 13, '\r')
        page.wait('document.querySelector("details[open] .promise").textContent.includes("Every byte has a checksum")')
        page.wait('[...document.querySelectorAll("details[open] .usage section:not([hidden]) h3")].map(head => head.textContent).join() == "Clients,Locks"')
        page.press('Enter', 13, '\r')

    def inventory(self, page):
        """The cell's real rows, and then thousands that the page is given."""
        rows = '[...document.querySelectorAll("#rows tr")].map(row => [...row.children].map(cell => cell.textContent))'
        page.wait(f'{rows}.length === 2')

        def search(words):
            return page.run(f'sought.value = {json.dumps(words)}; sought.dispatchEvent(new Event("input")); {rows}')
        (name, claim, _, used, clients, snapshots, failures), = search('SHOP/ photos')
        self.assertEqual((name, claim, used.partition(' of ')[2], clients, snapshots, failures), ('photos', f'shop/{MARKUP}', '1.0 GiB', '0', '1', '1'))
        self.assertEqual(search('nothing'), [])
        page.run('''import("/inventory.js").then(({inventory}) => {
            inventory.poll = () => {};
            order.value = "bytes used";
            const volumes = Array.from({length: 4096}, (_, n) => ({uuid: `${n}`, name: `v${n}-` + "x".repeat(55), health: "healthy", bytes: n}));
            Object.defineProperty(inventory, "last", {get: (answer => () => answer)({volumes}), set() {}});
        })''')
        page.wait('found.textContent.includes("4,096")')
        self.assertEqual([row[0][:6] for row in search('')[::24]], ['v4095-', 'v4071-'])
        self.assertEqual(page.run(f'next.click(); {rows}')[0][0][:6], 'v4070-')
        self.assertEqual(len(search('v123-')), 1)
        self.widths(page)

    def only_text(self, page):
        """What comes from the cell is no HTML, whatever it holds."""
        evil = '<img src=x onerror=alert(1)><b>bold</b>'
        found = page.run(f'''Promise.all(["dashboard", "volumes", "history"].map(name => import(`/${{name}}.js`))).then(([main, volumes, hour]) => {{
            const state = structuredClone(main.state.last);
            state.volumes[0].name = {json.dumps(evil)};
            hour.history.last = {{...hour.history.last, events: [{{at_ms: Date.now(), what: "lost", node: state.volumes[0].name}}]}};
            volumes.showVolumes(state);
            hour.showHistory(state);
            return [document.querySelectorAll("main img, #events b, .name b").length, document.body.textContent.split("<b>bold").length - 1];
        }})''')
        self.assertEqual(found, [0, 2])

    def lose(self, page):
        """The node that has the primary is killed."""
        began = time.monotonic()
        self.b.end(signal.SIGKILL)
        page.wait('document.getElementById("matters").textContent.includes("b does not answer")')
        noticed = time.monotonic() - began
        page.wait('/[ac] took over: ledger/.test(document.getElementById("matters").textContent)')
        replaced = time.monotonic() - began
        print(f'the page says after {noticed:.1f} s that the node is lost, and after {replaced:.1f} s who took over')
        self.assertLess(replaced, SOON_S)
        self.assertIn('pactfs up cell:', page.run('document.getElementById("matters").innerText'))

    def revoke(self, page):
        self.web('--revoke')
        page.wait('document.getElementById("headline").textContent === "This session was revoked"')
        self.assertIn('no dashboard runs', self.web('--revoke', code=3))


if __name__ == '__main__':
    cell.main(verbosity=2)
