/**
 * CPU time per operation of this checkout and of others, in lockstep. Rates on a shared machine hide a loss of a fifth.
 */
import path from 'node:path';
import { Driver } from './lib/driver.js';
import { benchmark, builtCheckouts, numbers, positiveInteger } from './lib/flags.js';
import { loads as headlineLoads } from './lib/headline-loads.js';
import { inLockstep, TIMEOUT_MS } from './lib/lockstep.js';
import { median, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';
import * as kvorum from './stores/kvorum.js';

const DATA = { keys: 100_000, valueBytes: 100 };
/** The JIT compiler has most to do during the first row. */
const FIRST_WARM_UP_FACTOR = 5;

const loads = [
  ...headlineLoads,
  { name: 'transaction with one tag, 100 in flight', operation: 'transaction', connected: 1, outstanding: 100 },
  { name: 'transaction on random keys, 100 in flight', operation: 'spanning', connected: 1, outstanding: 100 },
];

const command = benchmark('compare', 'Compares the CPU time per operation with that of other checkouts.')
  .argument('<checkouts...>', 'built checkouts; name this one to see the noise', builtCheckouts)
  .option('--rows <list>', `the rows to measure, of 1 to ${loads.length}`, numbers(1, loads.length))
  .option('--turns <n>', 'of each row', positiveInteger, 3)
  .option('--seconds <n>', 'the length of a turn', positiveInteger, 6)
  .option('--warm-up <seconds>', 'before each row; longer before the first', positiveInteger, 10)
  .addHelpText('after', `\nRows:\n${loads.map(({ name }, index) => `  ${index + 1}  ${name}`).join('\n')}`)
  .parse();
const flags = command.opts();

// Large values come last, because they stay in the store.
const chosen = (flags.rows?.map((row) => loads[row - 1]) ?? loads)
  .map((load) => ({ ...DATA, ...load }))
  .sort((a, b) => a.valueBytes - b.valueBytes);
const drivers = [];
for (const checkout of [undefined, ...command.processedArgs[0]]) {
  drivers.push(
    new Driver(await kvorum.start({ checkout, timeoutMs: TIMEOUT_MS }), { name: checkout && path.basename(checkout) }),
  );
  await drivers.at(-1).fill(DATA);
}

const head = [
  'All threads, µs/op',
  'This ÷ other (quartiles)',
  'Busiest main thread, µs/op',
  'This ÷ other (quartiles)',
];
const row = table(['Load', 'Other', 'ops/s', ...head], 2);
for (const load of chosen) {
  const [own, ...others] = await measure(load);
  const cells = (turns, figure) => [median(own.map((turn) => turn[figure])), showSpread(ratios(own, turns, figure))];
  const perSecond = median(own.map((turn) => turn.perSecond));
  for (const [index, turns] of others.entries())
    row(load.name, drivers[index + 1].name, perSecond, ...cells(turns, 'allUs'), ...cells(turns, 'busiestUs'));
}
await Driver.stop(drivers);

/** Returns the turns of each driver. */
async function measure(load) {
  const sides = drivers.map((driver) => ({ driver, load }));
  await inLockstep(sides, flags.warmUp * (load === chosen[0] ? FIRST_WARM_UP_FACTOR : 1));
  const turns = drivers.map(() => []);
  for (let turn = 0; turn < flags.turns; turn += 1)
    for (const [index, { count, tookMs, allUs, mainUs }] of (await inLockstep(sides, flags.seconds)).entries())
      turns[index].push({
        perSecond: (count / tookMs) * 1000,
        allUs: allUs / count,
        busiestUs: Math.max(...mainUs) / count,
      });
  return turns;
}
