/** Links between nodes on a network that delays, reorders and drops messages. */
import { expect, it } from 'vitest';
import { HopTime, Links, MaelstromNode } from '../../src/index.ts';
import type { Cut } from '../../src/workbench/network.ts';
import { Network } from '../../src/workbench/network.ts';
import { Chance } from '../../src/workbench/random.ts';
import { VirtualClock } from '../../src/workbench/virtual-clock.ts';

const names = ['n0', 'n1', 'n2'];
/** A one-way ring: each node receives only from its predecessor. */
const ring: readonly Cut[] = [
  ['n1', 'n0'],
  ['n2', 'n1'],
  ['n0', 'n2'],
];
const allOf = (id: string): readonly Cut[] =>
  names.flatMap((other): Cut[] => [
    [id, other],
    [other, id],
  ]);

class Cluster {
  readonly clock = new VirtualClock();
  readonly network = new Network(this.clock, new Chance(1, 'latency'), { ms: 100, distribution: 'exponential' });
  readonly nodes = new Map<string, MaelstromNode>();
  readonly links = new Map<string, Links>();
  readonly heard: string[] = [];

  constructor(log: (text: string) => void = (text) => expect.fail(text)) {
    for (const id of names) {
      const node = new MaelstromNode({
        clock: this.clock,
        random: new Chance(1, id),
        write: (line) => {
          const message = JSON.parse(line) as Parameters<Network['send']>[0];
          if (this.network.has(message.dest)) this.network.send(message);
        },
        log,
      });
      this.network.register(id, (message) => node.take(message));
      this.nodes.set(id, node);
      node.onInit(() => this.links.set(id, new Links(node)));
      node.handlePeers('say', (body, src) => {
        this.heard.push(`${src} to ${id}: ${String(body['text'])}`);
        return undefined;
      });
      node.take({ src: 'c1', dest: id, body: { type: 'init', msg_id: 1, node_id: id, node_ids: names } });
    }
  }

  say(from: string, to: string, text: string): void {
    this.links.get(from)?.send(to, { type: 'say', text });
  }

  async pass(ms: number): Promise<void> {
    await this.clock.run(new Promise<void>((resolve) => void this.clock.setTimer(ms, resolve)));
  }
}

it('messages arrive once and in order on a network that reorders them', async () => {
  const cluster = new Cluster();
  await cluster.pass(1000);
  const texts = Array.from({ length: 200 }, (_, number) => `${number}`);
  for (const text of texts) {
    cluster.say('n0', 'n1', text);
    await cluster.pass(10);
  }
  await cluster.pass(2000);
  expect(cluster.heard).toEqual(texts.map((text) => `n0 to n1: ${text}`));
});

it('all nodes reach each other through relays in a ring of one-way links', async () => {
  const cluster = new Cluster();
  cluster.network.cut(ring);
  await cluster.pass(3000);
  for (const from of names) for (const to of names) if (from !== to) cluster.say(from, to, 'hello');
  await cluster.pass(2000);
  expect(cluster.heard.toSorted()).toEqual([
    'n0 to n1: hello',
    'n0 to n2: hello',
    'n1 to n0: hello',
    'n1 to n2: hello',
    'n2 to n0: hello',
    'n2 to n1: hello',
  ]);
  expect(cluster.links.get('n0')?.reaches('n2')).toBe(true);
});

it('a message survives a short partition but not a long one, and the link recovers from both', async () => {
  const cluster = new Cluster();
  await cluster.pass(1000);
  cluster.network.cut(allOf('n0'));
  cluster.say('n0', 'n1', 'short');
  await cluster.pass(500);
  cluster.network.cut([]);
  await cluster.pass(2000);
  cluster.network.cut(allOf('n0'));
  cluster.say('n0', 'n1', 'long');
  await cluster.pass(3000);
  expect(cluster.links.get('n0')?.reaches('n1')).toBe(false);
  cluster.network.cut([]);
  await cluster.pass(1000);
  cluster.say('n0', 'n1', 'after');
  await cluster.pass(2000);
  expect(cluster.heard).toEqual(['n0 to n1: short', 'n0 to n1: after']);
  expect(cluster.links.get('n0')?.reaches('n1')).toBe(true);
});

it('a stream of large messages causes less than twice its size in traffic', async () => {
  const cluster = new Cluster();
  await cluster.pass(1000);
  const text = 'x'.repeat(20_000);
  let length = 0;
  cluster.network.watcher = {
    onCut: () => undefined,
    onPassage: ({ message }) => (length += JSON.stringify(message).length),
  };
  for (let count = 0; count < 50; count += 1) {
    cluster.say('n0', 'n1', text);
    await cluster.pass(10);
  }
  await cluster.pass(2000);
  expect(cluster.heard).toHaveLength(50);
  expect(length).toBeLessThan(2 * 50 * text.length);
});

/** Counts the characters that n0 sends to n1 from now on. */
function meter(cluster: Cluster): () => number {
  let length = 0;
  cluster.network.watcher = {
    onCut: () => undefined,
    onPassage: ({ message }) => {
      if (message.src === 'n0' && message.dest === 'n1') length += JSON.stringify(message).length;
    },
  };
  return () => length;
}

it('the messages of a burst do not each repeat the ones before them', async () => {
  const cluster = new Cluster();
  await cluster.pass(2000);
  const sent = meter(cluster);
  const texts = Array.from({ length: 500 }, (_, number) => `${number}`.padEnd(100));
  for (const text of texts) cluster.say('n0', 'n1', text);
  await cluster.pass(3000);
  expect(cluster.heard).toEqual(texts.map((text) => `n0 to n1: ${text}`));
  expect(sent()).toBeLessThan(texts.length * 1000);
});

it('a large message is repeated after a short cut', async () => {
  const cluster = new Cluster();
  await cluster.pass(2000);
  cluster.network.cut(allOf('n0'));
  cluster.say('n0', 'n1', 'x'.repeat(20_000));
  await cluster.pass(500);
  cluster.network.cut([]);
  await cluster.pass(2000);
  expect(cluster.heard).toHaveLength(1);
});

it('a large message that is not confirmed is not repeated in every interval', async () => {
  const cluster = new Cluster();
  await cluster.pass(2000);
  const sent = meter(cluster);
  const text = 'x'.repeat(500_000);
  cluster.network.cut(allOf('n0'));
  cluster.say('n0', 'n1', text);
  await cluster.pass(2000);
  expect(Math.round(sent() / text.length)).toBe(2);
});

it.each([
  ['cut off from all', allOf('n0')],
  ['in a circle of one-way links', ring],
])('a node that starts %s measures the message latency once it can reach a peer', async (_, cut) => {
  const cluster = new Cluster();
  cluster.network.cut(cut);
  const hops = names.map((id) => new HopTime(cluster.nodes.get(id) as MaelstromNode, cluster.links.get(id) as Links));
  let isKnown = false;
  hops[0]?.whenKnown(() => (isKnown = true));
  await cluster.pass(4000);
  expect(isKnown).toBe(cut === ring);
  cluster.network.cut([]);
  await cluster.pass(2000);
  expect(isKnown).toBe(true);
  expect(hops[0]?.ms).toBeGreaterThan(20);
});

it('an implausible count of lost messages is logged and ignored', async () => {
  const logged: string[] = [];
  const cluster = new Cluster((text) => logged.push(text));
  const body = { type: 'words', received: 0, lost: 1e15, words: [] };
  cluster.nodes.get('n1')?.take({ src: 'n0', dest: 'n1', body: { type: 'pass', from: 'n0', to: 'n1', hops: 0, body } });
  cluster.say('n0', 'n1', 'hello');
  await cluster.pass(2000);
  expect(cluster.heard).toEqual(['n0 to n1: hello']);
  expect(logged).toEqual(['ignored: "pass" of n0: no node loses 1000000000000000 words']);
});
