/**
 * Transfers among a few accounts in several partitions, so that nearly all transactions conflict. The total must not
 * change.
 */
import { closedLoop, summarize } from '../lib/load.js';
import { sum } from '../lib/statistics.js';
import { showFailures, table } from '../lib/table.js';

const kinds = {
  'atomic(), two adds': (client, from, to) => client.atomic().add(from, -1).add(to, 1).commit(),
  'transaction(), two gets and puts': (client, from, to) =>
    client.transaction(async (tx) => {
      const [debited, credited] = await Promise.all([tx.get(from), tx.get(to)]);
      tx.put(from, `${balanceOf(debited) - 1}`);
      tx.put(to, `${balanceOf(credited) + 1}`);
    }),
};

export async function transfers(cluster, { accounts, transfers: count, outstanding }) {
  const client = await cluster.connect();
  const keys = Array.from({ length: accounts }, (_, number) => `account-${number}`);
  const row = table([`Transfers among ${accounts} accounts`, 'Transfers/s', 'p50 ms', 'Longest ms', 'Failed']);
  for (const [name, transfer] of Object.entries(kinds)) {
    let left = count;
    const result = await closedLoop(
      outstanding,
      () => left-- > 0,
      () => transfer(client, ...twoOf(keys)),
    );
    const total = sum((await client.getMany(keys)).map(balanceOf));
    if (total !== 0) throw new Error(`the accounts add up to ${total} instead of 0`);
    const { perSecond, medianMs, longestMs } = summarize(result);
    row(name, perSecond, medianMs, longestMs, showFailures(result.failures));
  }
}

function balanceOf(account) {
  return Number(account?.text ?? 0);
}

function twoOf(keys) {
  const first = Math.floor(Math.random() * keys.length);
  const distance = 1 + Math.floor(Math.random() * (keys.length - 1));
  return [keys[first], keys[(first + distance) % keys.length]];
}
