import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import type { Body } from '../../src/index.ts';
import { WorkbenchClient } from '../../src/workbench/clients.ts';
import { Network } from '../../src/workbench/network.ts';
import { cutsOf, partitionShapes } from '../../src/workbench/partitions.ts';
import { Chance } from '../../src/workbench/random.ts';
import { registerServices } from '../../src/workbench/services.ts';

describe('messages', () => {
  const start = (ms = 100) => {
    const clock = new ManualClock();
    const network = new Network(clock, new Chance(1, 'test'), { ms, distribution: 'constant' });
    const heard: string[] = [];
    for (const id of ['n1', 'n2', 'c1'])
      network.register(id, ({ src, body }) => heard.push(`${clock.monotonicMs()} ${src} ${id} ${body.type}`));
    const say = (src: string, dest: string, type = 'hi'): void => network.send({ src, dest, body: { type } });
    return { clock, network, heard, say };
  };

  it('are delayed between nodes, but not to or from clients', () => {
    const { clock, network, heard, say } = start();
    say('n1', 'n2');
    say('c1', 'n1');
    say('n1', 'c1');
    clock.advance(200);
    expect(heard).toEqual(['0 c1 n1 hi', '0 n1 c1 hi', '100 n1 n2 hi']);
    expect(network.counts).toEqual({ clients: 2, servers: 1 });
  });

  it('are dropped only in the direction of a cut, until it heals', () => {
    const { clock, network, heard, say } = start();
    network.cut([['n1', 'n2']]);
    say('n1', 'n2');
    say('n2', 'n1');
    clock.advance(200);
    network.cut([]);
    say('n1', 'n2', 'again');
    clock.advance(200);
    expect(heard).toEqual(['100 n2 n1 hi', '300 n1 n2 again']);
  });
});

describe('partitions', () => {
  it.each(partitionShapes)('%s cuts some links, and some node still hears half the nodes', (shape) => {
    for (const size of [3, 4, 5, 7]) {
      const nodes = Array.from({ length: size }, (_, node) => `n${node}`);
      for (let seed = 1; seed < 20; seed += 1) {
        const cuts = cutsOf(shape, nodes, new Chance(seed, 'test'));
        const heardBy = nodes.map((dest) => size - cuts.filter((cut) => cut[1] === dest).length);
        if (shape === 'majorities-ring') expect(Math.min(...heardBy)).toBeGreaterThan(size / 2);
        else expect(Math.max(...heardBy)).toBeGreaterThanOrEqual(size / 2);
        if (shape !== 'minority-third' || size > 3) expect(cuts.length).toBeGreaterThan(0);
      }
    }
  });

  it('of three nodes in a ring have every link in one direction', () => {
    const cuts = cutsOf('majorities-ring', ['n0', 'n1', 'n2'], new Chance(1, 'test'));
    expect(cuts).toHaveLength(3);
    for (const [src, dest] of cuts) expect(cuts).not.toContainEqual([dest, src]);
  });
});

describe('a client says what was wrong with', () => {
  it.each([
    [
      'a reply without in_reply_to',
      { type: 'echo_ok' },
      /did not answer within 100 ms; it sent echo_ok without "in_reply_to"/,
    ],
    ['a code that is text', { type: 'error', code: '11', in_reply_to: 1 }, /code is "11", which is no integer/],
    ['an error without a text', { type: 'error', code: 11, in_reply_to: 1 }, /the error 11, without a text/],
  ])('%s', async (_what, reply, why) => {
    const clock = new ManualClock();
    const network = new Network(clock, new Chance(1, 'test'), { ms: 0, distribution: 'constant' });
    network.register('n0', ({ src }) => network.send({ src: 'n0', dest: src, body: reply }));
    const asked = new WorkbenchClient(clock, network, 'c1').ask('n0', { type: 'echo' }, 100);
    const refused = expect(asked).rejects.toThrow(why);
    clock.advance(200);
    await refused;
  });
});

describe('services', () => {
  const ask = (service: string, bodies: readonly Body[], seed = 1): readonly Body[] => {
    const clock = new ManualClock();
    const network = new Network(clock, new Chance(seed, 'test'), { ms: 0, distribution: 'constant' });
    registerServices(network, new Chance(seed, 'services'));
    const replies: Body[] = [];
    network.register('n1', ({ body }) => replies.push(body));
    for (const [id, body] of bodies.entries()) {
      network.send({ src: 'n1', dest: service, body: { ...body, msg_id: id } });
      clock.advance(1);
    }
    return replies;
  };
  const read = { type: 'read', key: 5 };
  const write = (value: unknown): Body => ({ type: 'write', key: 5, value });

  it('lin-kv reads, writes and swaps by value and type', () => {
    const cas = { type: 'cas', key: 5, from: { a: [1] }, to: 'x' };
    const bodies = [read, cas, write({ a: [1] }), cas, { ...read, key: '5' }, read, cas, { type: 'delete', key: 5 }];
    const replies = ask('lin-kv', [...bodies, { ...cas, key: 6, create_if_not_exists: true }]);
    expect(replies.map(({ type, code, value }) => code ?? value ?? type)).toEqual([
      20,
      20,
      'write_ok',
      'cas_ok',
      20,
      'x',
      22,
      'cas_ok',
    ]);
  });

  it('lin-kv ignores the order of object fields when it compares values', () => {
    const cas = { type: 'cas', key: 5, from: { b: 2, a: 1 }, to: 'x' };
    expect(ask('lin-kv', [write({ a: 1, b: 2 }), cas])[1]?.type).toBe('cas_ok');
  });

  it('lin-tso returns consecutive timestamps', () => {
    expect(ask('lin-tso', [{ type: 'ts' }, { type: 'ts' }]).map(({ ts }) => ts)).toEqual([0, 1]);
  });

  it('seq-kv lets a client read its own latest write', () => {
    for (let seed = 1; seed < 30; seed += 1)
      expect(
        ask('seq-kv', [write(1), write(2), read, read], seed)
          .slice(2)
          .map(({ value }) => value),
      ).toEqual([2, 2]);
  });

  it('lww-kv sometimes misses a write in the read that follows it', () => {
    const seen = new Set<unknown>();
    for (let seed = 1; seed < 30; seed += 1) seen.add(ask('lww-kv', [write(1), read], seed)[1]?.type);
    expect(seen).toEqual(new Set(['read_ok', 'error']));
  });
});
