import { countingRandom, ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import type { Body } from '../../src/index.ts';
import { fieldOf, MaelstromNode, RpcError } from '../../src/index.ts';

/** A node whose input and output lines the test controls. */
class Harness {
  readonly clock = new ManualClock();
  readonly written: { src: string; dest: string; body: Body }[] = [];
  readonly logged: string[] = [];
  readonly node = new MaelstromNode({
    clock: this.clock,
    random: countingRandom(),
    write: (line) => {
      expect(line).not.toContain('\n');
      const message = JSON.parse(line) as (typeof this.written)[number];
      expect(Object.keys(message)).toEqual(['src', 'dest', 'body']);
      this.written.push(message);
    },
    log: (text) => this.logged.push(text),
  });

  say(src: string, body: object, dest = 'n1'): void {
    this.node.receive(JSON.stringify({ id: 7, src, dest, body }));
  }

  init(): void {
    this.say('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2', 'n3'] });
    expect(this.written.splice(0)).toEqual([{ src: 'n1', dest: 'c0', body: { type: 'init_ok', in_reply_to: 1 } }]);
    // After this time, the node assumes that its peers are running.
    this.clock.advance(1000);
  }

  /** The messages that the node has written since the last call. */
  async heard(): Promise<readonly { dest: string; body: Body }[]> {
    // Handlers may have promises to wait for.
    await new Promise((resolve) => setImmediate(resolve));
    return this.written.splice(0).map(({ dest, body }) => ({ dest, body }));
  }
}

describe('requests', () => {
  it('from peers are logged if they are malformed and expect no reply', async () => {
    const harness = new Harness();
    harness.node.handlePeers('spread', (body) => void fieldOf(body, 'items'));
    harness.init();
    harness.say('n2', { type: 'spread' });
    expect(await harness.heard()).toEqual([]);
    expect(harness.logged.at(-1)).toBe('ignored: "spread" of n2: spread needs the field "items"');
  });

  it('are answered with what their handler returns, now or later', async () => {
    const harness = new Harness();
    harness.node.handle('now', () => ({ type: 'now_ok' })).handle('later', () => Promise.resolve({ type: 'later_ok' }));
    harness.init();
    harness.say('c1', { type: 'now', msg_id: 5 });
    harness.say('c2', { type: 'later', msg_id: 5 });
    expect(await harness.heard()).toEqual([
      { dest: 'c1', body: { type: 'now_ok', in_reply_to: 5 } },
      { dest: 'c2', body: { type: 'later_ok', in_reply_to: 5 } },
    ]);
  });

  it('that came before init are answered after it', async () => {
    const harness = new Harness();
    harness.node.handle('ask', () => ({ type: 'ask_ok', me: harness.node.id }));
    harness.say('n2', { type: 'ask', msg_id: 3 });
    expect(await harness.heard()).toEqual([]);
    harness.say('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2'] });
    expect((await harness.heard()).map(({ body }) => body.type)).toEqual(['init_ok', 'ask_ok']);
  });

  it('are dropped if they waited too long for init', async () => {
    const harness = new Harness();
    harness.node.handle('ask', () => ({ type: 'ask_ok' }));
    harness.say('c1', { type: 'ask', msg_id: 1 });
    harness.clock.advance(3000);
    harness.say('c2', { type: 'ask', msg_id: 1 });
    harness.clock.advance(1000);
    harness.say('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] });
    expect((await harness.heard()).map(({ dest }) => dest)).toEqual(['c0', 'c2']);
    expect(harness.logged.join()).toContain('init came too late for it: a message of c1');
  });

  it('are dropped if they waited too long in the input, unless replyMsMax is unlimited', async () => {
    const harness = new Harness();
    harness.node.handle('ask', () => ({ type: 'ask_ok' }));
    harness.init();
    const ask = JSON.stringify({ src: 'c1', dest: 'n1', body: { type: 'ask', msg_id: 2 } });
    harness.node.receive(ask, 4000);
    expect(await harness.heard()).toEqual([]);
    harness.node.replyMsMax = Infinity;
    harness.node.receive(ask, 4000);
    expect(await harness.heard()).toHaveLength(1);
  });

  it('before init are logged once, and counted if init never comes', () => {
    const harness = new Harness();
    harness.say('c1', { type: 'ask', msg_id: 1 });
    harness.say('c1', { type: 'ask', msg_id: 2 });
    expect(harness.logged).toEqual(['c1 spoke before init, which is waited for']);
    harness.node.whenIdle(() => undefined);
    expect(harness.logged[1]).toContain('init never came: 2 messages');
  });

  it('for another node are logged and not answered', async () => {
    const harness = new Harness();
    harness.node.handle('ask', () => ({ type: 'ask_ok' }));
    harness.init();
    harness.say('c1', { type: 'ask', msg_id: 2 }, 'n2');
    expect(await harness.heard()).toEqual([]);
    expect(harness.logged).toEqual(['ignored, as this is n1: a message of c1 for n2']);
  });

  it.each([
    ['of an unknown type', { type: 'zork', msg_id: 2 }, 10],
    ['without a type', { msg_id: 2 }, 12],
    ['without a field that is needed', { type: 'echo', msg_id: 2 }, 12],
    ['that the handler refuses', { type: 'refuse', msg_id: 2 }, 22],
    ['whose handler throws anything else', { type: 'throw', msg_id: 2 }, 13],
    ['whose handler rejects', { type: 'reject', msg_id: 2 }, 11],
  ])('%s get an error reply', async (_, body, code) => {
    const harness = new Harness();
    harness.node
      .handle('echo', (asked) => ({ type: 'echo_ok', echo: fieldOf(asked, 'echo') }))
      .handle('refuse', () => {
        throw new RpcError('precondition-failed', 'it is not so');
      })
      .handle('throw', () => {
        throw new TypeError('a mistake');
      })
      .handle('reject', () => Promise.reject(new RpcError('temporarily-unavailable', 'not now')));
    harness.init();
    harness.say('c1', body);
    const [reply] = await harness.heard();
    expect(reply?.body).toMatchObject({ type: 'error', in_reply_to: 2, code });
    expect(reply?.body['text']).toBeTypeOf('string');
  });

  it('get no reply if their handler finishes after the reply deadline', async () => {
    const harness = new Harness();
    let answer = (): void => undefined;
    harness.node.handle('slow', () => new Promise((resolve) => (answer = () => resolve({ type: 'slow_ok' }))));
    harness.init();
    harness.say('c1', { type: 'slow', msg_id: 2 });
    harness.clock.advance(4600);
    answer();
    expect(await harness.heard()).toEqual([]);
    expect(harness.logged.join()).toContain('c1 is not answered any more');
  });

  it("of the type topology set the node's neighbours, and are refused if malformed", async () => {
    const harness = new Harness();
    harness.init();
    expect(harness.node.neighbours).toEqual([]);
    harness.say('c1', { type: 'topology', msg_id: 2, topology: { n1: ['n3', 'n9'], n2: [] } });
    expect((await harness.heard())[0]?.body).toEqual({ type: 'topology_ok', in_reply_to: 2 });
    expect(harness.node.neighbours).toEqual(['n3']);
    // A malformed topology is refused. One that omits this node is valid, as for a line of one node.
    harness.say('c1', { type: 'topology', msg_id: 4, topology: { n2: 'n1' } });
    expect((await harness.heard())[0]?.body).toMatchObject({ code: 12, text: expect.stringContaining('n2') as string });
    harness.say('c1', { type: 'topology', msg_id: 3, topology: {} });
    expect((await harness.heard())[0]?.body.type).toBe('topology_ok');
  });

  it('without a msg_id get no reply', async () => {
    const harness = new Harness();
    harness.node.handle('tell', () => ({ type: 'tell_ok' }));
    harness.init();
    harness.say('n2', { type: 'tell' });
    harness.say('n2', { type: 'zork' });
    harness.say('n2', { type: 'error', in_reply_to: 99, code: 10 });
    expect(await harness.heard()).toEqual([]);
  });
});

describe('invalid input', () => {
  it.each([
    ['no JSON', 'hello'],
    ['half a message', '{"src": "c1", "dest"'],
    ['no object', '[1, 2]'],
    ['no sender', '{"dest": "n1", "body": {"type": "echo", "msg_id": 1}}'],
    ['no body', '{"src": "c1", "dest": "n1"}'],
    ['a body that is not an object', '{"src": "c1", "dest": "n1", "body": [1]}'],
    ['an id that is no integer', '{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": "1"}}'],
  ])('is logged, and the node keeps serving: %s', async (_, line) => {
    const harness = new Harness();
    harness.node.handle('echo', ({ echo }) => ({ type: 'echo_ok', echo }));
    harness.init();
    harness.node.receive(line);
    expect(harness.logged).toHaveLength(1);
    expect(harness.logged[0]).toContain(line.slice(0, 20));
    harness.say('c1', { type: 'echo', msg_id: 2, echo: 'still here' });
    expect(await harness.heard()).toHaveLength(1);
  });

  it('includes a second init, and an init that does not list the node', async () => {
    const harness = new Harness();
    harness.say('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n2'] });
    harness.say('c0', { type: 'init', msg_id: 1 });
    expect(await harness.heard()).toEqual([]);
    expect(harness.logged).toHaveLength(2);
    harness.init();
    harness.say('c0', { type: 'init', msg_id: 2, node_id: 'n9', node_ids: ['n9'] });
    expect((await harness.heard())[0]?.body).toMatchObject({ type: 'error', code: 12, in_reply_to: 2 });
    expect(harness.node.id).toBe('n1');
  });
});

describe('a message that would break the Maelstrom harness', () => {
  it('is logged instead of sent if its destination is unknown or its body is not JSON', async () => {
    const harness = new Harness();
    harness.node.handle('big', () => ({ type: 'big_ok', value: 1n }));
    harness.init();
    harness.node.send('n9', { type: 'hello' });
    harness.node.send('c1', { type: 'hello' });
    harness.say('c1', { type: 'big', msg_id: 1 });
    const error = { type: 'error', code: 13, text: 'the reply is no JSON', in_reply_to: 1 };
    expect(await harness.heard()).toEqual([{ dest: 'c1', body: error }]);
    expect(harness.logged).toHaveLength(3);
    harness.node.send('lin-kv', { type: 'read', key: 1 });
    harness.node.send('n1', { type: 'to itself' });
    expect(await harness.heard()).toHaveLength(2);
  });
});

it('a node answers init and runs the remaining init handlers if one of them throws', () => {
  const harness = new Harness();
  let isCalled = false;
  harness.node.onInit(() => {
    throw new Error('a mistake');
  });
  harness.node.onInit(() => (isCalled = true));
  harness.init();
  expect(isCalled).toBe(true);
  expect(harness.logged[0]).toContain('a mistake');
});

describe('a message to a peer', () => {
  it.each([
    ['a second after init', (harness: Harness) => harness.clock.advance(1000)],
    ['as soon as a client asks for something', (harness: Harness) => harness.say('c1', { type: 'zork', msg_id: 1 })],
  ])('is held back until the peers have started: %s', async (_, pass) => {
    const harness = new Harness();
    harness.node.onReady(() => harness.node.send('n2', { type: 'ready' }));
    harness.node.onInit(() => harness.node.send('n2', { type: 'hello' }));
    harness.say('c0', { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2'] });
    expect((await harness.heard()).map(({ dest }) => dest)).toEqual(['c0']);
    pass(harness);
    expect((await harness.heard()).slice(0, 2).map(({ body }) => body.type)).toEqual(['ready', 'hello']);
  });
});

describe('outgoing RPCs', () => {
  it('resolve on a reply, and reject on an error, a timeout or an unknown destination', async () => {
    const harness = new Harness();
    harness.init();
    const found = harness.node.rpc('lin-kv', { type: 'read', key: 1 });
    const refused = harness.node.rpc('lin-kv', { type: 'read', key: 2 });
    const lost = harness.node.rpc('n2', { type: 'read' }, 300);
    const ids = (await harness.heard()).map(({ body }) => body.msg_id);
    expect(new Set(ids).size).toBe(3);
    harness.say('c1', { type: 'read_ok', value: 3, in_reply_to: ids[0] });
    harness.say('lin-kv', { type: 'read_ok', value: 4, in_reply_to: ids[0] });
    harness.say('lin-kv', { type: 'error', code: 20, text: 'no such key', in_reply_to: ids[1] });
    await expect(found).resolves.toMatchObject({ value: 4 });
    await expect(refused).rejects.toMatchObject({ code: 20, definite: true, message: 'no such key' });
    harness.clock.advance(300);
    await expect(lost).rejects.toMatchObject({ code: 0, definite: false });
    await expect(harness.node.rpc('n9', { type: 'read' })).rejects.toMatchObject({ code: 1, definite: true });
    // A late reply and a duplicate reply are ignored.
    harness.say('n2', { type: 'read_ok', in_reply_to: ids[2] });
    harness.say('lin-kv', { type: 'read_ok', value: 5, in_reply_to: ids[0] });
    expect(await harness.heard()).toEqual([]);
  });
});
