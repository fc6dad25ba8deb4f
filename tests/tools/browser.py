# SPDX-License-Identifier: MIT
"""A page in Chromium without a window, driven over the two pipes of its DevTools protocol. Whatever the page complains about is kept."""
import base64
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile
import time

PROGRAM = 'chromium-headless-shell'
PATIENCE_S = 90
# Is looked at before each picture, and so costs nothing while nothing changes.
WAIT = '''new Promise((done, late) => {
  const end = performance.now() + %d;
  const look = () => { (%s) ? done(true) : performance.now() > end ? late('it did not happen') : setTimeout(look, 20); };
  look();
})'''


class Browser:
    def __init__(self, inside=()):
        """`inside`: the words before those of a command, to run it on another machine."""
        self.folder = tempfile.mkdtemp(prefix='pactfs-browser-')
        self.count, self.complaints, self.rest = 0, [], b''
        theirs_in, self.ours_out = os.pipe()
        self.ours_in, theirs_out = os.pipe()
        words = [*inside, PROGRAM, '--remote-debugging-pipe', '--no-sandbox', '--disable-gpu', '--disable-dev-shm-usage', '--no-proxy-server',
                 '--disable-background-networking', f'--user-data-dir={self.folder}', 'about:blank']
        self.process = subprocess.Popen(['/bin/sh', '-c', f'exec "$@" 3<&{theirs_in} 4>&{theirs_out}', 'sh', *words],
                                        pass_fds=[theirs_in, theirs_out], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                        start_new_session=True)
        os.close(theirs_in)
        os.close(theirs_out)
        self.session = None
        target = self.ask('Target.createTarget', url='about:blank')['targetId']
        self.session = self.ask('Target.attachToTarget', targetId=target, flatten=True)['sessionId']
        for domain in ('Page', 'Runtime', 'Log'):
            self.ask(f'{domain}.enable')

    def close(self):
        """All of its processes, or they would go on to write into the folder."""
        self.session = None
        try:
            self.ask('Browser.close')
            self.process.wait(PATIENCE_S)
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        os.close(self.ours_in)
        os.close(self.ours_out)
        shutil.rmtree(self.folder, ignore_errors=True)

    def hear(self, until):
        """The next message."""
        while b'\0' not in self.rest:
            left = until - time.monotonic()
            if left <= 0 or not select.select([self.ours_in], [], [], left)[0]:
                raise AssertionError('the browser does not answer')
            more = os.read(self.ours_in, 1 << 16)
            if not more:
                raise AssertionError('the browser has ended')
            self.rest += more
        line, _, self.rest = self.rest.partition(b'\0')
        message = json.loads(line)
        if message.get('method') == 'Runtime.exceptionThrown':
            self.complaints.append(json.dumps(message['params']))
        if message.get('method') == 'Log.entryAdded' and message['params']['entry']['level'] == 'error':
            self.complaints.append(message['params']['entry']['text'])
        return message

    def ask(self, method, /, **params):
        self.count += 1
        message = {'id': self.count, 'method': method, 'params': params}
        if self.session:
            message['sessionId'] = self.session
        os.write(self.ours_out, json.dumps(message).encode() + b'\0')
        until = time.monotonic() + PATIENCE_S
        while True:
            answer = self.hear(until)
            if answer.get('id') == self.count:
                assert 'error' not in answer, answer
                return answer['result']

    def go(self, url):
        self.ask('Page.navigate', url=url)

    def run(self, script):
        """The value of an expression, or of its promise."""
        answer = self.ask('Runtime.evaluate', expression=script, awaitPromise=True, returnByValue=True)
        assert 'exceptionDetails' not in answer, answer['exceptionDetails']
        return answer['result'].get('value')

    def wait(self, condition, seconds=PATIENCE_S):
        """Until the expression is true in the page, also when that is another one by then."""
        end = time.monotonic() + seconds
        while True:
            try:
                return self.run(WAIT % ((end - time.monotonic()) * 1000, condition))
            except AssertionError as error:
                if 'navigated' not in str(error) and 'destroyed' not in str(error):
                    raise AssertionError(f'{condition}: {self.run("document.body.innerText")}') from error

    def press(self, key, code=0, text=''):
        for kind in ('keyDown', 'keyUp'):
            self.ask('Input.dispatchKeyEvent', type=kind, key=key, code=key, windowsVirtualKeyCode=code, text=text if kind == 'keyDown' else '')

    def shape(self, width, height=900, dark=False):
        self.ask('Emulation.setDeviceMetricsOverride', width=width, height=height, deviceScaleFactor=1, mobile=width < 600)
        self.ask('Emulation.setEmulatedMedia', features=[{'name': 'prefers-color-scheme', 'value': 'dark' if dark else 'light'}])

    def picture(self, path, whole=True):
        """As WebP, or PNG by its name."""
        kind = 'png' if path.endswith('.png') else 'webp'
        about = {} if kind == 'png' else {'quality': 60}
        data = self.ask('Page.captureScreenshot', format=kind, captureBeyondViewport=whole, **about)['data']
        with open(path, 'wb') as file:
            file.write(base64.b64decode(data))
