/** The bound on what running transactions have read. */
import { unlistedAccount } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { ReadBudget } from '../src/execution/transaction/read-budget.ts';

const READ_BYTES_MAX = 1024 * 1024;
const SHOP = unlistedAccount(['shop']);
const turn = () => new Promise((resolve) => setImmediate(resolve));

it('runs at most two large reads at once, and does not queue a small read behind them', async () => {
  const budget = new ReadBudget(READ_BYTES_MAX);
  let [running, most] = [0, 0];
  const large = Array.from({ length: 10 }, (_, index) =>
    budget.run(SHOP, Infinity, async (hold) => {
      hold(READ_BYTES_MAX);
      most = Math.max(most, (running += 1));
      await turn();
      running -= 1;
      return index;
    }),
  );
  expect(await budget.run(SHOP, 0, (hold) => Promise.resolve(hold(1000)).then(() => running))).toBeGreaterThan(0);
  expect(await Promise.all(large)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  expect(most).toBe(2);
});

it('refuses a read as busy after its deadline, or as too large beyond the budget, and frees its bytes', async () => {
  const budget = new ReadBudget(READ_BYTES_MAX);
  const holding = (bytes: number) => budget.run(SHOP, 0, (hold) => turn().then(() => hold(bytes)));
  const first = budget.run(SHOP, 0, (hold) => Promise.resolve(hold(1)).then(turn).then(turn));
  await expect(holding(READ_BYTES_MAX)).rejects.toMatchObject({ code: 'busy', outcome: 'not-applied' });
  await first;
  await expect(holding(READ_BYTES_MAX + 1)).rejects.toMatchObject({ code: 'too-large' });
  await expect(holding(READ_BYTES_MAX)).resolves.toBeUndefined();
});

it("runs a new token's read before the queued reads of a token that was already served", async () => {
  const budget = new ReadBudget(READ_BYTES_MAX);
  let order = '';
  const large = async (token: string) => {
    await budget.run(unlistedAccount([token]), Infinity, async (hold) => {
      hold(READ_BYTES_MAX);
      order += token;
      await turn();
    });
  };
  await Promise.all([...'aaaaab'].map(large));
  expect(order).toBe('aabaaa');
});

it('queues small reads too once they hold the budget twice, but no tiny one', async () => {
  const budget = new ReadBudget(READ_BYTES_MAX);
  let started = 0;
  const holding = (bytes: number) =>
    budget.run(SHOP, Infinity, async (hold) => {
      hold(bytes);
      started += 1;
      await turn();
    });
  const reads = [...Array.from({ length: 100 }, () => holding(READ_BYTES_MAX / 16)), holding(1000)];
  expect(started).toBe(32 + 1);
  await Promise.all(reads);
});

it('ends the wait of a read whose connection has closed', async () => {
  const budget = new ReadBudget(READ_BYTES_MAX);
  const closing = new AbortController();
  let finish = (): void => undefined;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const work = async (hold: (bytes: number) => void) => {
    hold(READ_BYTES_MAX);
    await finished;
  };
  const [first, second, queued] = [1, 2, 3].map(() => budget.run(SHOP, Infinity, work, closing.signal));
  await turn();
  closing.abort();
  await expect(queued).rejects.toMatchObject({ code: 'busy', outcome: 'not-applied' });
  finish();
  await Promise.all([first, second]);
});

it('refuses the values that arrive after their transaction has failed', async () => {
  let lateHold = (_bytes: number): void => undefined;
  const failed = new ReadBudget(READ_BYTES_MAX).run(SHOP, Infinity, async (hold) => {
    lateHold = hold;
    hold(READ_BYTES_MAX + 1);
  });
  await expect(failed).rejects.toMatchObject({ code: 'too-large' });
  expect(() => lateHold(1)).toThrow('busy');
});
