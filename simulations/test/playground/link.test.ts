/** A run as a URL fragment. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { randomRun } from '@kvorum/test-support/browser/random-run';
import { seedsUpTo } from '@kvorum/test-support/sample';
import { BadLink, LINK_LENGTH_MAX, readLink, releaseWarning, writeLink } from '../../src/playground/link.ts';
import { ACTIONS_MAX, DEFAULT_VIEW } from '../../src/playground/plan.ts';
import { RandomStream } from '../../src/world/random-stream.ts';

const run = randomRun(1);
const link = writeLink(run, '0.3.0');

it('a link round-trips random runs', () => {
  for (const seed of seedsUpTo(100))
    expect(readLink(writeLink(randomRun(seed), '1.2.3-rc.1'))).toEqual({ ...randomRun(seed), release: '1.2.3-rc.1' });
});

it('a link preserves the list of pre-connected clients', () => {
  const plan = { ...run.plan, connected: [0, 2] };
  expect(readLink(writeLink({ ...run, plan }, '0.4.0')).plan).toEqual(plan);
});

it.each([undefined, [0, 2]])('a link preserves the view, with the pre-connected clients %j', (connected) => {
  const view = { key: 'z', inspected: [null, 0] };
  const read = readLink(writeLink({ ...run, plan: { ...run.plan, connected }, view }, '0.8.0'));
  expect([read.view, read.plan.connected]).toEqual([view, connected ?? []]);
});

it.each([
  [{ key: '<img src=x>' }, 'key'],
  [{ key: 'x'.repeat(10_000) }, 'key'],
  [{ key: ['x'] }, 'key'],
  [{ inspected: [-1, null] }, 'inspected message'],
  [{ inspected: [null, '<b>'] }, 'inspected message'],
  [{ inspected: [] }, 'inspected message'],
])('refuses a bad view without quoting it, case %#', (changes, name) => {
  const bad = writeLink({ ...run, view: { ...DEFAULT_VIEW, ...changes } }, '0.8.0');
  expect(() => readLink(bad)).toThrow(
    new BadLink(`The link is damaged: its ${name} is invalid. Copy the whole link again from the playground.`),
  );
});

it.each(['playground-link-1.json', 'playground-link-1-connected.json'])('opens the link of %s', (name) => {
  const fixture = JSON.parse(readFileSync(new URL(`../../../fixtures/${name}`, import.meta.url), 'utf8'));
  expect(readLink(fixture.link)).toEqual(fixture.run);
});

it.each([
  `http://127.0.0.1:8080/#${link}`,
  `file:///C:/My%20files/playground.html?x=1#${link}`,
  ` #${link.slice(0, 70)}\r\n  ${link.slice(70)}\n`,
  `(see http://127.0.0.1:8080/#${link}).`,
  `<http://127.0.0.1:8080/#${link}>`,
  `#${link}%3E`,
  link.replaceAll('~', '%7E').replace('=', '%3D'),
])('opens a link that was wrapped, quoted or percent-encoded, case %#', (text) => {
  expect(readLink(text).plan).toEqual(run.plan);
});

it('a link round-trips a run with the maximum number of actions', () => {
  const action = { atMs: 59_000, type: 'cas', via: 1, key: 'x', expected: '語'.repeat(12), value: '語'.repeat(12) };
  const plan = { ...run.plan, actions: Array(ACTIONS_MAX).fill(action) };
  expect(readLink(writeLink({ ...run, plan }, '0.3.0')).plan).toEqual(plan);
});

it('refuses every truncated link, and every link with changed data', () => {
  const random = new RandomStream(1, 'damage');
  for (let at = 0; at < link.length; at += 1) {
    expect(() => readLink(link.slice(0, at))).toThrow(BadLink);
    const changed = link.slice(0, at) + random.pick([...'aZ9_-~<%#']) + link.slice(at + 1);
    if (at > 'run=0.3.0'.length && changed !== link) expect(() => readLink(changed)).toThrow(BadLink);
  }
});

it.each([
  [{ nodes: 8 }, 'number of nodes'],
  [{ nodes: '3' }, 'number of nodes'],
  [{ protocol: '<img src=x>' }, 'protocol'],
  [{ connected: [1, 1] }, 'list of clients'],
  [{ connected: [8] }, 'list of clients'],
  [{ seed: 1.5 }, 'seed'],
  [{ partitions: 1000 }, 'number of partitions'],
  [{ actions: [{ atMs: 999, type: 'heal' }] }, 'action 1'],
  [{ actions: [{ atMs: 60_001, type: 'heal' }] }, 'action 1'],
  [{ actions: [2000, 1999].map((atMs) => ({ atMs, type: 'heal' })) }, 'action 2'],
  [{ actions: [{ atMs: 1000, type: 'kill', node: 0 }] }, 'action 1'],
  [{ actions: [{ atMs: 1000, type: 'put', via: 0, key: 'x', value: '\u001b[2J' }] }, 'action 1'],
])('refuses %j', (changes, name) => {
  const bad = writeLink({ ...run, plan: { ...run.plan, ...changes } }, '0.3.0');
  expect(() => readLink(bad)).toThrow(
    `The link is damaged: its ${name} is invalid. Copy the whole link again from the playground.`,
  );
});

it('explains an exceeded limit or an unknown format, and warns about a different release', () => {
  const actions = Array(ACTIONS_MAX + 1).fill({ atMs: 1000, type: 'heal' });
  expect(() => readLink(writeLink({ ...run, plan: { ...run.plan, actions } }, '0.3.0'))).toThrow(
    'more than 500 actions',
  );
  expect(() => readLink('a'.repeat(LINK_LENGTH_MAX + 1))).toThrow('more than 131072 characters');
  expect(() => readLink(link.replace('0.3.0~1~', '0.9.0~2~'))).toThrow('a format of Kvorum 0.9.0');
  expect([releaseWarning('0.3.0', '0.3.0'), releaseWarning('0.4.0', '0.3.0')]).toEqual([
    undefined,
    expect.stringContaining('0.4.0'),
  ]);
});
