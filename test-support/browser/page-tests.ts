/** The playground of a `kvorum` program, in Chromium. The checkout and the installed package both run these tests. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { lessons } from '../../simulations/src/playground/lessons.ts';
import { readLink, writeLink } from '../../simulations/src/playground/link.ts';
import { RELEASE } from '../../simulations/src/playground/release.ts';
import { launchChromium } from './chromium.ts';
import { randomRun } from './random-run.ts';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const LONG = { timeout: 180_000 };

/** A script that makes the simulator slow: the page's requests reach its workers only after `releaseWorkers()`. */
const HOLD_WORKERS = `{
  const { postMessage } = Worker.prototype;
  const held = [];
  Worker.prototype.postMessage = function (request) {
    held.push({ worker: this, request });
  };
  window.releaseWorkers = () => {
    Worker.prototype.postMessage = postMessage;
    for (const { worker, request } of held) worker.postMessage(request);
  };
}`;
/** The status, where a screen reader announces it: outside every busy element. */
const COMPUTING = '[role=status]:not([aria-busy=true] *) ::-p-text(Computing)';

/** For each pane, what it shows when the lesson has ended. */
const RESULTS = {
  1: [[/Linearizable/, /n1not in this group.*n2follows.*x=1.*n3follows.*x=1.*n4not in this group.*n5leader.*x=1/]],
  2: [[/Linearizable/, /n1follows n3/, /c1: get x → 2/]],
  3: [[/Linearizable/, /(3x=3, decided4x=2, decided.*){5}/, /c1: get x → 2/]],
  4: [
    [/Linearizable/, /n1leader/, /put x = 3 → OK/],
    [/Linearizable/, /(n\dno leader.*){5}/, /put x = 3 → in flight/],
  ],
  '5a': [
    [/(→ OK60 ms, as long as 6 message delays.{0,20}){4}/],
    [/y = 1 → OK60 ms/, /y = 2 → OK40 ms/, /x = 3 → OK100 ms/],
  ],
  '5b': [[/y = 1 → OK60 ms/], [/y = 1 → OK40 ms/, /x = 4 → OK60 ms/, /x = 3 → OK80 ms/]],
  '6a': [[/Not linearizable.*before it\.c2: put x = 1 → OKc2: put x = 2 → OKc3: get x \(eventual\) → 1(?!c\d:)/]],
  '6b': [[/Not linearizable.*before it\.c1: put x = b → OKc2: put x = c → OKc2: get x → b(?!c\d:)/]],
  7: [[/Linearizable/, /(2stop-sign, decided3x=2, decided.*){3}/, /n3(not in this group|removed|spare)n4follows n2/]],
};

export function testPlayground(program: string): void {
  const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-playground-'));
  const file = path.join(folder, 'my page.html');
  const kvorum = async (...args: string[]) =>
    (await promisify(execFile)(process.execPath, [program, ...args], { cwd: folder })).stdout;
  let browser;
  beforeAll(async () => {
    await kvorum('playground', '--out', file);
    browser = await launchChromium({ timeout: LONG.timeout });
  }, LONG.timeout);
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
  });

  /** The test fails if the page logs anything or asks for anything. */
  async function open(fragment = '', url = pathToFileURL(file).href) {
    const page = await browser.newPage();
    const complaints = [];
    page.setDefaultTimeout(60_000);
    page.on('console', (message) => complaints.push(message.text())).on('pageerror', (error) => complaints.push(error));
    page.on(
      'request',
      (request) =>
        /^(data|blob):/.test(request.url()) || request.url().split('#')[0] === url || complaints.push(request.url()),
    );
    onTestFinished(async () => {
      await page.close();
      expect(complaints).toEqual([]);
    });
    await page.setViewport({ width: 1366, height: 768 });
    await page.emulateMediaFeatures([{ name: 'prefers-reduced-motion', value: 'reduce' }]);
    await page.goto(`${url}#${fragment}`);
    const settled = () => page.waitForSelector('main[aria-busy=false] .pane');
    const texts = (selector: string) => page.$$eval(selector, (all) => all.map((each) => each.textContent));
    /** Reaches a control with the Tab key alone. */
    const reach = async (name: string) => {
      const focused = () =>
        page.evaluate(
          '(({ name, dataset, ariaLabel, textContent }) => name || dataset.node || ariaLabel || textContent)(document.activeElement)',
        );
      for (let tabs = 0; (await focused()) !== name; tabs += 1) {
        expect(tabs, `Tab does not reach ${name}`).toBeLessThan(100);
        await page.keyboard.press('Tab');
      }
    };
    const press = async (name: string, ...keys: string[]) => {
      await reach(name);
      for (const key of keys.length === 0 ? ['Enter'] : keys) await page.keyboard.press(key).then(settled);
    };
    /** The elements of the selector that are covered, or not entirely in the window. */
    const hidden = (selector: string) =>
      page.$$eval(selector, (all) =>
        all
          .filter((each) => {
            const { left, right, top, bottom } = each.getBoundingClientRect();
            const [x, y] = [(left + right) / 2, (top + bottom) / 2];
            const edges = [
              [left + 2, y],
              [right - 2, y],
              [x, top + 2],
              [x, bottom - 2],
            ];
            return !edges.every((point) => each.contains(each.ownerDocument.elementFromPoint(...point)));
          })
          .map((each) => each.outerHTML.slice(0, 100)),
      );
    await settled();
    return { page, settled, texts, press, reach, hidden };
  }

  it('ends every lesson in its stated result, on one screen', LONG, async () => {
    const { texts, press, hidden } = await open();
    await press('Start lesson 1');
    for (const [id, panes] of Object.entries(RESULTS).sort()) {
      expect((await texts('#lesson'))[0]).toContain(`Lesson ${id}:`);
      while (!(await texts('.lesson p'))[0].startsWith('Result: ')) await press('Skip ahead');
      const shown = await texts('.pane');
      expect(shown).toHaveLength(panes.length);
      panes.forEach((patterns, index) => patterns.forEach((pattern) => expect(shown[index], id).toMatch(pattern)));
      expect(await hidden('.lesson, .stage, .logs, .now, .verdict, .proof'), id).toEqual([]);
      await press('Next lesson');
    }
  });

  it.each(lessons.filter(({ run }) => run.beside))(
    'shows both sides of lesson $id, with no label on another',
    LONG,
    async ({ run, notes }) => {
      const { page, hidden, settled } = await open(writeLink(run, RELEASE));
      const overlapping = () =>
        page.$$eval('.stage :is(rect + text, .name)', (all) => {
          const boxes = all.map((each) => each.getBoundingClientRect());
          const meet = (a, b) =>
            a !== b && a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
          return all.filter((_, index) => boxes.some((box) => meet(box, boxes[index]))).map((each) => each.textContent);
        });
      for (const index of notes.keys()) {
        if (index > 0) await page.click('::-p-text(Skip ahead)').then(settled);
        for (const [width, height] of [
          [1366, 768],
          [1280, 650],
          [820, 1100],
          [390, 664],
          [360, 740],
        ]) {
          const where = `note ${index + 1} at ${width}×${height}`;
          await page.setViewport({ width, height });
          await page.evaluate('new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))');
          expect.soft(await overlapping(), where).toEqual([]);
          expect.soft(await hidden('.lesson, .stage, .verdict'), where).toEqual([]);
          expect.soft(await page.evaluate('document.documentElement.scrollWidth'), where).toBe(width);
        }
      }
    },
  );

  it.each(lessons)('clips no caption of lesson $id on a phone', LONG, async ({ run, notes }) => {
    const { page, settled } = await open(writeLink(run, RELEASE));
    const clipped = () =>
      page.$$eval('.now, .lesson p, .pane h2, .verdict .badge', (all) =>
        all
          .filter((each) => each.scrollHeight > each.clientHeight || each.scrollWidth > each.clientWidth)
          .map((each) => each.textContent),
      );
    for (const index of notes.keys()) {
      if (index > 0) await page.click('::-p-text(Skip ahead)').then(settled);
      for (const width of [320, 390]) {
        const where = `note ${index + 1} at ${width} px`;
        await page.setViewport({ width, height: 664 });
        expect.soft(await clipped(), where).toEqual([]);
        expect.soft(await page.evaluate('document.documentElement.scrollWidth'), where).toBe(width);
      }
    }
  });

  it.each([
    ['a change of lesson', (page) => page.type('[name=Lesson]', '4')],
    ['a skip to the next note', (page) => page.click('::-p-text(Skip ahead)')],
    ['a step', (page) => page.keyboard.press('ArrowRight')],
    ['a replay with another seed', (page) => page.click('button::-p-text(Seed)')],
    ['a change of key', (page) => page.type('[name=Key]', 'y')],
    ['playback', (page) => page.click('.play')],
    ['opening a link', (page) => page.evaluate(`location.hash = '${writeLink(lessons[2].run, RELEASE)}'`)],
  ])('says that it is computing, and keeps the note with its picture, while %s is slow', LONG, async (_, act) => {
    const { page, texts, settled } = await open(writeLink(lessons[0].run, RELEASE));
    const noteAndPicture = () => texts('.lesson, .stage, .now, .hash');
    const before = await noteAndPicture();
    await page.evaluate(HOLD_WORKERS);
    await act(page);
    await page.waitForSelector(COMPUTING, { visible: true });
    expect(await noteAndPicture()).toEqual(before);
    await page.evaluate('releaseWorkers()');
    await settled();
    await page.waitForSelector(COMPUTING, { hidden: true });
  });

  it('says that it is computing until the first picture of a link is ready', LONG, async () => {
    const { page, settled } = await open(writeLink(lessons[0].run, RELEASE));
    await page.setViewport({ width: 320, height: 568 });
    await page.evaluateOnNewDocument(HOLD_WORKERS);
    await page.reload();
    const status = await page.waitForSelector(COMPUTING, { visible: true });
    expect(await status.isIntersectingViewport()).toBe(true);
    await page.evaluate('releaseWorkers()');
    await settled();
    expect(await page.$(COMPUTING)).toBeNull();
  });

  it.each([2, 3, 15])('gives link %i the same trace hashes as Node.js', LONG, async (seed) => {
    const link = writeLink({ ...randomRun(seed), beside: 'abd' }, RELEASE);
    const { texts } = await open(link);
    const printed = await kvorum('simulate', '--link', `http://elsewhere/#${link}`, '--report', 'run.html');
    expect(await texts('.hash')).toEqual(printed.match(/(?<=trace hash )\w{8}/g));
    expect(printed).toContain('wrote run-abd.html');
    expect(await texts('.pane b b')).toEqual([]);
  });

  it('works by keyboard alone, and shares what was done', LONG, async () => {
    const { page, texts, press, reach, settled } = await open();
    const clock = async () => parseFloat((await texts('.clock'))[0]);
    await press('Nodes', 'ArrowUp', 'ArrowUp');
    await press('Seed 1');
    await press('Start over');
    await press('Via', 'ArrowDown');
    await press('Key', 'ArrowDown');
    await press('Value', '<', 'i', '>');
    await press('Put');
    await press('If it is', 'a');
    await press('Cas');
    await press('Level', 'End');
    await press('Get');
    await press('Step', 'Enter', 'Enter');
    await press('Inspect', 'ArrowDown');
    expect((await texts('.now'))[0]).toMatch(/sent at .*, arrives at /);
    const stepped = await clock();
    await press('Back');
    expect(await clock()).toBeLessThan(stepped);
    await press('Back', 'ArrowRight');
    expect(await clock()).toBe(stepped);
    await press('Back', 'ArrowLeft');
    expect(await clock()).toBeLessThan(stepped);
    for (const name of ['Cut', 'Cut n2 → n3', 'Delay 30 ms', 'Repair'])
      for (const each of ['n2', 'to n3', name]) await press(each);
    for (const name of ['n2', 'Isolate', 'Repair all']) await press(name);
    for (const name of ['Pause node', 'Resume node', 'Restart', 'Replace'])
      for (const each of ['n2', name]) await press(each);
    for (const name of ['Add node', 'n2', 'Kill']) await press(name);
    await press('Next election');
    expect((await texts('.events'))[0]).toContain('wants to lead');
    await press('Speed', 'End');
    await press('Play');
    await expect.poll(clock, { timeout: 60_000 }).toBeGreaterThan(2);
    await press('Pause');
    await press('Time', 'Home', 'End');
    await press('Partitions', 'End');
    await press('Beside', 'ArrowDown', 'ArrowDown');
    await press('Protocol', 'End');
    await press('Share');
    const link = await page.$eval('[name=link]', (input) => input.value);
    const { plan, beside } = readLink(link);
    expect({ ...plan, beside }).toMatchObject({
      protocol: 'last-writer-wins',
      beside: 'raft',
      nodes: 3,
      partitions: 4,
      seed: 2,
    });
    expect(plan.actions.map(({ type }) => type).join(' ')).toBe(
      'put cas get cut cut-one-way delay repair isolate heal pause resume restart replace add kill',
    );
    expect(plan.actions.slice(1, 4)).toMatchObject([
      { via: 1, key: 'y', expected: 'a', value: '<i>' },
      { level: 'eventual' },
      { node: 2, other: 3 },
    ]);
    await expect.poll(() => page.url(), { timeout: 60_000 }).toContain(link);

    const hashes = await texts('.hash');
    await press('Lesson', 'End');
    await reach('pasted');
    await page.keyboard.sendCharacter(link);
    await page.keyboard.press('Enter').then(settled);
    expect(await texts('.hash')).toEqual(hashes);
  });

  it('lets the mouse take over a lesson', LONG, async () => {
    const { page, texts, press, settled } = await open();
    await press('Lesson', 'ArrowDown', 'ArrowDown');
    await page.click('.node:nth-child(3 of .node) .body');
    await page.click('::-p-text(Kill)').then(settled);
    expect([...(await texts('.now')), ...(await texts('.lesson p'))]).toEqual([
      expect.stringContaining('n3 is killed'),
      expect.stringContaining('taken over'),
    ]);
    await press('Time', 'End');
    expect(await texts('.replicas .role b')).toEqual(['follows n2', 'leader', 'down']);
    expect(await texts('.link .suspicion')).toHaveLength(2);
    await page.click('.link .suspicion');
    expect(await texts('.menu b')).toEqual(['Link between n1 and n3']);
    await page.keyboard.press('Escape');
    await page.waitForSelector('.menu', { hidden: true });
    await page.click('.node.down');
    await page.click('h1');
    await page.waitForSelector('.menu', { hidden: true });
  });

  it.each([
    ['run=<img src=x onerror=alert(1)>', /^The link is damaged/],
    [`run=${'a'.repeat(200_000)}`, /^The link has more than/],
    [writeLink(randomRun(1, 2), '0.99.0'), /^The link is from Kvorum 0\.99\.0/],
  ])('explains a doubtful link, %#', LONG, async (fragment, message) => {
    const { texts } = await open(fragment);
    expect(await texts('[role=alert]')).toEqual([expect.stringMatching(message)]);
    expect(await texts('img')).toEqual([]);
  });

  it('fits both widths, and has no serious fault of accessibility in either theme', LONG, async () => {
    const { page, press, hidden } = await open(
      writeLink({ ...lessons.find(({ id }) => id === '6b').run, beside: 'sequence-paxos', atMs: 1725 }, RELEASE),
    );
    expect(await hidden('.stage, .logs, .now, .verdict, .proof')).toEqual([]);
    await press('Share');
    await press('n1');
    await page.evaluate(AXE);
    for (const [width, theme] of [
      [1280, 'dark'],
      [390, 'light'],
    ] as const) {
      await page.setViewport({ width, height: 900 });
      await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: theme }]);
      await page.waitForSelector(`html[data-theme=${theme}] .proof`);
      const { violations } = await page.evaluate("axe.run({ preload: false, resultTypes: ['violations'] })");
      const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
      expect(serious.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))).toEqual([]);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
    }
  });

  it('draws a deposed leader, and each entry in the colour of its ballot', LONG, async () => {
    const { page, texts } = await open(writeLink({ ...lessons.find(({ id }) => id === '3').run, atMs: 1990 }, RELEASE));
    expect(await texts('.node.deposed .name')).toEqual(['n5']);
    const hues = await page.$$eval('.replicas > li:first-child .cell', (all) =>
      all.map((each) => each.ownerDocument.defaultView.getComputedStyle(each).getPropertyValue('--hue')),
    );
    expect(hues.at(-1)).not.toBe(hues.at(-2));
  });

  it('has every action in reach on a phone, and covers no part of the picture', LONG, async () => {
    const { page, press, reach, hidden } = await open();
    await page.setViewport({ width: 390, height: 664 });
    expect(await hidden('.toolbar :is(button, select, input)')).toEqual([]);
    for (const name of ['n2', 'to n3']) {
      await press(name);
      expect(await hidden('.menu button, .stage'), name).toEqual([]);
    }
    await press('Cut');
    await press('Cluster');
    for (const name of ['Protocol', 'Start over', 'Inspect']) {
      await reach(name);
      expect(await hidden(':focus'), name).toEqual([]);
    }
  });

  it('gives the pictures more room than the controls during a lesson on a phone', LONG, async () => {
    const { page, press, hidden, settled } = await open();
    const heightOf = (selector: string) => page.$eval(selector, (each) => each.getBoundingClientRect().height);
    for (const [index, { id }] of lessons.entries()) {
      await page.select('[name=Lesson]', String(index + 1)).then(settled);
      for (const [width, height] of [
        [360, 740],
        [390, 664],
      ]) {
        await page.setViewport({ width, height });
        const controls = (await heightOf('.setup')) + (await heightOf('.lesson .row')) + (await heightOf('.toolbar'));
        expect.soft(controls, `lesson ${id} at ${width} px`).toBeLessThan(await heightOf('.stage'));
        expect.soft(await hidden('.lesson, .play, .stage'), `lesson ${id} at ${width} px`).toEqual([]);
      }
    }
    await press('More');
    expect(await hidden('.toolbar :is(button, select, input), .setup .end button')).toEqual([]);
  });

  it('works without storage, and explains a forbidden worker each time', LONG, async () => {
    const server = createServer(({ url }, response) => {
      response.setHeader('content-security-policy', url === '/sandbox' ? 'sandbox allow-scripts' : "worker-src 'none'");
      response.end(readFileSync(file));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const origin = `http://127.0.0.1:${server.address().port}`;
    const sandboxed = await open('', `${origin}/sandbox`);
    await sandboxed.press('Dark theme');
    await sandboxed.page.waitForSelector('html[data-theme=dark]');

    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.goto(origin);
    await page.waitForSelector('[role=alert]');
    await page.click('::-p-text(Seed 1)');
    await page.waitForSelector('main[aria-busy=false] ::-p-text(may not start a worker)');
  });

  it('has each action in the URL at once, and undoes a discarded run on Back', LONG, async () => {
    const { page, texts, press } = await open();
    await press('n1');
    const fragment = await page.$eval('::-p-text(Kill)', async (button) => {
      await button.click();
      return button.ownerDocument.location.hash;
    });
    expect(readLink(fragment).plan.actions.at(-1).type).toBe('kill');
    await press('Start lesson 1');
    await page.goBack();
    await page.waitForSelector('.node.down');
    await page.evaluate("location.hash = ''");
    await page.waitForSelector('.node.down', { hidden: true });
    expect(await texts('[role=alert]')).toEqual([]);
  });

  it('undoes a pasted link of another release on Back', LONG, async () => {
    const { page, texts, press, reach, settled } = await open();
    await press('n1');
    await press('Kill');
    await press('Share');
    await reach('pasted');
    await page.keyboard.sendCharacter(writeLink({ ...lessons[0].run, atMs: 2000 }, '0.99.0'));
    await page.keyboard.press('Enter').then(settled);
    expect(await texts('.node.down')).toEqual([]);
    await page.goBack();
    await expect.poll(() => texts('.node.down'), { timeout: 60_000 }).toHaveLength(1);
  });

  it('keeps the range of the slider, and drops a notice, on the way back in time', LONG, async () => {
    const { texts, press } = await open(writeLink({ ...lessons[0].run, atMs: 9000 }, '0.99.0'));
    await press('Time', 'Home', 'End');
    expect([await texts('.clock'), await texts('[role=alert]')]).toEqual([['10.000 s'], []]);
  });

  it('lets the reader use a menu and copy the link while the run plays', LONG, async () => {
    const { page, texts, press } = await open();
    await press('Share');
    await press('Play');
    // A write to a menu resets it while it is open.
    await page.$eval('[name=Nodes]', (select) => {
      new select.ownerDocument.defaultView.MutationObserver(() => (select.title = 'rewritten')).observe(select, {
        subtree: true,
        attributeFilter: ['value'],
      });
    });
    const clock = await texts('.clock');
    await expect.poll(() => texts('.clock'), { timeout: 60_000 }).not.toEqual(clock);
    expect(await page.$eval('[name=Nodes]', ({ title }) => title)).toBe('');
    // Tabbing through the link's field would pause the run already.
    await page.focus('button::-p-text(Copy)');
    await press('Copy');
    expect(await texts('.play')).toEqual(['Play']);
    await page.waitForSelector('.sharing [role=status]:not(:empty)');
  });

  it('counts the steps that come before their frames', LONG, async () => {
    const { page, texts, press, settled } = await open();
    await page.$eval('::-p-text(Step)', async (button) => {
      for (let count = 0; count < 3; count += 1) await button.click();
    });
    await settled();
    await press('Back', 'Enter', 'Enter');
    const clock = await texts('.clock');
    await press('Start lesson 1');
    await press('Lesson', 'Home');
    await press('Step');
    expect(await texts('.clock')).toEqual(clock);
  });

  it('is served on loopback, and names a port that is taken', LONG, async () => {
    const server = spawn(process.execPath, [program, 'playground']);
    onTestFinished(() => void server.kill());
    const [url, port] = /http:\/\/127\.0\.0\.1:(\d+)\//.exec(String(await once(server.stdout, 'data')));
    expect(await (await open('', url)).texts('.verdict')).toEqual(['Linearizable: 1 operation']);
    expect((await fetch(`${url}package.json`)).status).toBe(404);
    await expect(kvorum('playground', '-p', port)).rejects.toThrow('choose another --port');
    await expect(kvorum('simulate', '--link', url)).rejects.toThrow('The link is damaged');
    await expect(kvorum('simulate', '--link', url, '--seed', '2')).rejects.toThrow('leave out --seed');
  });
}
