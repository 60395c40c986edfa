import { expect, it } from 'vitest';
import { MaelstromNode } from '../../src/index.ts';
import { loadProgram } from '../../src/programs/index.ts';
import { Chance } from '../../src/workbench/random.ts';
import { VirtualClock } from '../../src/workbench/virtual-clock.ts';

/** Every timer fires 60 ms late, as on a busy machine. */
class LateClock extends VirtualClock {
  override setTimer(delayMs: number, callback: () => void) {
    return super.setTimer(delayMs > 0 ? delayMs + 60 : 0, callback);
  }
}

/** Starts n0 of these nodes, whose peers never answer, and sends it a write. */
async function write(nodes: string[], ...first: { src: string; body: { type: string } }[]) {
  const clock = new LateClock();
  const lines: string[] = [];
  let onReply: (body: object) => void = () => undefined;
  const replied = new Promise<object>((resolve) => (onReply = resolve));
  const node = new MaelstromNode({
    clock,
    random: new Chance(1, 'n0'),
    log: (line) => lines.push(line),
    write: (line) => {
      const { body } = JSON.parse(line) as { body: { type: string; in_reply_to?: number } };
      if (body.in_reply_to === 2 && ['error', 'write_ok'].includes(body.type)) onReply(body);
    },
  });
  (await loadProgram('lin-kv', []))(node);
  node.take({ src: 'c1', dest: 'n0', body: { type: 'init', msg_id: 1, node_id: 'n0', node_ids: nodes } });
  await clock.run(new Promise<void>((resolve) => clock.defer(resolve)));
  for (const message of first) node.take({ dest: 'n0', ...message });
  node.take({ src: 'c1', dest: 'n0', body: { type: 'write', msg_id: 2, key: 1, value: 1 } });
  return { reply: await clock.run(replied), tookMs: clock.monotonicMs(), lines };
}

it('refuses within its deadline although its timers fire late', async () => {
  const { reply, tookMs } = await write(['n0', 'n1', 'n2']);
  expect(reply).toMatchObject({ type: 'error', code: 11 });
  expect(tookMs).toBeLessThanOrEqual(930);
});

it('drops the frames of a peer that started earlier, without a log line', async () => {
  const body = { type: 'frame', frame: '' };
  const { lines } = await write(['n0', 'n1', 'n2'], { src: 'n1', body });
  expect(lines).toEqual([]);
});

it("logs Maelstrom's names of the nodes", async () => {
  const { reply, lines } = await write(['n0']);
  expect(reply).toMatchObject({ type: 'write_ok' });
  expect(new Set(lines.join(' ').match(/\bn\d+\b/g))).toEqual(new Set(['n0']));
});
