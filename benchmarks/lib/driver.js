/**
 * Loads a store from other processes, and measures what that costs.
 *
 * A store, as the modules in stores/ start it, has `pids`, `clients` and `stop()`. It may have `counts()`, which
 * returns its counters; `tidy()`, which runs before a series of turns; and `postponesMs`, for which it postpones
 * background work. A client has a `name` and the `command` of its load process, which reads a load as a line of JSON
 * and answers with a line of JSON.
 */
import { createInterface } from 'node:readline';
import { failuresOf, summarize } from './load.js';
import { loopbackBytes, meter, startProcess, stopProcesses, untilQuiet, watchMemory } from './processes.js';
import { alternate, medians, ratios, sum } from './statistics.js';

export class Driver {
  #processes;

  /** Starts `count` load processes of one client. */
  constructor(store, { client = store.clients[0], name = client.name, count = 1 } = {}) {
    this.store = store;
    this.name = name;
    this.#processes = Array.from({ length: count }, () => startLoadProcess(client.command));
  }

  /** Writes every key once, also for the other drivers of the store. */
  async fill(load) {
    await this.#processes[0].run({ ...load, operation: 'fill' });
  }

  /** Shares the load among the processes. */
  async run({ outstanding = 0, rate, ...load }) {
    const share = (total, index) => Math.floor((total + index) / this.#processes.length);
    const shareOf = (index) => (rate ? { rate: share(rate, index) } : { outstanding: share(outstanding, index) });
    const results = await Promise.all(this.#processes.map(({ run }, index) => run({ ...load, ...shareOf(index) })));
    return {
      count: sum(results.map(({ count }) => count)),
      tookMs: Math.max(...results.map(({ tookMs }) => tookMs)),
      latencies: results.flatMap(({ latencies }) => latencies ?? []),
      cpuUs: sum(results.map(({ cpuUs }) => cpuUs)),
      failures: failuresOf(results),
    };
  }

  /**
   * With `settles`, the background work that the load causes counts too, and is over before another store has its turn.
   */
  async measure(load, settles = true) {
    const { pids, postponesMs, counts = () => ({}) } = this.store;
    const [before, wireBefore, used, peakBytes] = [await counts(), loopbackBytes(), meter(pids), watchMemory(pids)];
    const result = await this.run(load);
    const memoryBytes = peakBytes();
    if (settles && load.operation !== 'get') await untilQuiet(pids, postponesMs);
    const { count, tookMs, cpuUs, failures } = result;
    const wireBytes = (loopbackBytes() - wireBefore) / count;
    const perOperation = (figure) => sum(used(figure)) / count;
    const [serversUs, mainThreadsUs, diskBytes] = ['cpuUs', 'mainUs', 'writtenBytes'].map(perOperation);
    const busiestThreadUs = Math.max(...used('mainUs')) / count;
    const after = await counts();
    return {
      ...summarize(result),
      ...{ clientUs: cpuUs / count, serversUs, mainThreadsUs, busiestThreadUs, diskBytes, wireBytes, memoryBytes },
      perSync: count / (after.syncs - before.syncs),
      syncsPerSecond: ((after.syncs - before.syncs) / tookMs) * 1000,
      garbageShare: (after.collectedMs - before.collectedMs) / tookMs / pids.length,
      failures,
    };
  }

  /** Stops the drivers, and then their stores. */
  static async stop(drivers) {
    const children = drivers.flatMap((driver) => driver.#processes.map(({ child }) => child));
    await stopProcesses(children);
    for (const store of new Set(drivers.map(({ store }) => store))) await store.stop();
  }
}

/**
 * Alternating turns of one load. Returns for each driver its medians, its `turns`, and the first driver's rate divided
 * by its own in each turn.
 */
export async function compare(drivers, turnCount, load) {
  const results = await alternate(drivers, turnCount, (driver) => driver.measure(load, drivers.length > 1));
  return results.map((turns, index) => ({
    store: drivers[index].name,
    ...medians(turns),
    failures: failuresOf(turns),
    rateRatios: ratios(results[0], turns),
    turns,
  }));
}

function startLoadProcess([program, ...args]) {
  const child = startProcess(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const run = async (load) => {
    child.stdin.write(`${JSON.stringify(load)}\n`);
    const { done, value } = await lines.next();
    if (done) throw new Error(`the load process failed during ${JSON.stringify(load)}`);
    return JSON.parse(value);
  };
  return { child, run };
}
