/**
 * The parts that run beside etcd. The stores take turns, so that a machine whose speed drifts is as fast for one as for the other.
 * A figure is the median of the turns, and a ratio is taken within each turn.
 */
import { quantile } from '../driver.js';
import { untilQuiet } from '../processes.js';
import { printTable, show } from './report.js';

const VALUE_BYTES = 100;

export async function watch(stores, { turns, watchers, clients, puts, outstanding }) {
  const sides = await measure(stores, turns, [{ kind: 'watch', watchers, clients, puts, outstanding }]);
  const title = `${show(puts)} puts, ${outstanding} in flight, to ${show(watchers)} watchers on ${clients} clients`;
  compare(title, sides, { 'events/s': ([{ perSecond }]) => perSecond });
}

export async function latency(stores, flags) {
  for (const [watchers, rate] of [
    [1, 10 * flags.rate],
    [flags.watchers, flags.rate],
  ]) {
    const puts = Math.ceil((rate * flags['turn-ms']) / 1000);
    const clients = Math.min(flags.clients, watchers);
    const sides = await measure(stores, flags.turns, [{ kind: 'watch', watchers, clients, puts, rate }]);
    compare(`From the call of a put to its event, at ${rate} puts/s; watchers: ${show(watchers)}`, sides, {
      'p50 ms': ([{ p50Ms }]) => p50Ms,
      'p99 ms': ([{ p99Ms }]) => p99Ms,
    });
  }
}

export async function lock(stores, { turns, contenders, 'turn-ms': ms }) {
  const sides = await measure(stores, turns, [{ kind: 'lock', clients: contenders, ms }]);
  compare(`One mutex, ${contenders} contenders that release it at once`, sides, {
    'handovers/s': ([{ perSecond }]) => perSecond,
  });
}

export async function transaction(stores, { turns, outstanding, 'turn-ms': ms }) {
  const loads = ['put', 'transaction'].map((kind) => ({ kind, outstanding, ms }));
  compare(`Puts and transactions of two puts, ${outstanding} in flight`, await measure(stores, turns, loads), {
    'puts/s': ([puts]) => puts.perSecond,
    'transactions per put': ([puts, transactions]) => transactions.perSecond / puts.perSecond,
    'transactions/s': ([, transactions]) => transactions.perSecond,
  });
}

/** Returns each side with its turns; a turn has one result for each load. */
async function measure(stores, turns, loads) {
  const pids = stores.flatMap((store) => store.pids);
  const sides = stores.flatMap((store) => store.sides.map((side) => ({ ...side, store, turns: [] })));
  for (const store of stores) await store.tidy?.();
  for (let turn = 0; turn <= turns; turn += 1) {
    for (const side of turn % 2 === 0 ? sides : sides.toReversed()) {
      const results = [];
      for (const load of loads) {
        results.push(await side.run({ ...load, valueBytes: VALUE_BYTES }));
        await untilQuiet(pids, side.store.postponesMs);
      }
      if (turn > 0) side.turns.push(results);
    }
  }
  // etcd warns here if its leader has changed.
  for (const store of stores) await store.counts();
  return sides;
}

/** The ratio is of the last figure. */
function compare(title, sides, figures) {
  const [kvorum] = sides;
  const [lastName, last] = Object.entries(figures).at(-1);
  const rows = sides.map((side) => {
    const ratios = side.turns.map((turn, place) => last(kvorum.turns[place]) / last(turn));
    const spread = `${show(quantile(ratios, 0.5))} (${show(Math.min(...ratios))} to ${show(Math.max(...ratios))})`;
    const medians = Object.values(figures).map((figure) => quantile(side.turns.map(figure), 0.5));
    return [side.name, ...medians, side === kvorum ? '' : spread];
  });
  printTable(title, ['store', ...Object.keys(figures), `Kvorum's ${lastName} over this`], rows);
}
