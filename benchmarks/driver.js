/** Puts load on a store, and sees what that costs. */
import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { loopbackBytes, untilQuiet, usageOf } from './processes.js';

const MEMORY_WATCH_MS = 250;

/** One or more processes that load a store with the same client. */
export class Driver {
  #store;
  #client;
  #processes;

  constructor(store, client, processes) {
    this.#store = store;
    this.#client = client;
    this.#processes = processes;
  }

  /** `environment`: variables that a load in Node.js gets besides those of this process. */
  static async start(store, client, count, environment = {}) {
    const { module, program, servers } = client;
    const start = () =>
      program === undefined ? nodeLoad(module, servers, environment) : programLoad(program, servers);
    return new Driver(store, client, await Promise.all(Array.from({ length: count }, start)));
  }

  get name() {
    return this.#client.name;
  }

  can({ operation, rate }) {
    return this.#client.operations.includes(operation) && (rate === undefined || this.#client.program === undefined);
  }

  /** Has all keys there; whoever else loads the same servers finds them, too. */
  async fill(load) {
    await this.#processes[0].run({ operation: 'fill', ...load });
  }

  /** Shares the load among the processes. */
  async run({ outstanding, rate, ...load }) {
    const share = (total, place) => Math.floor((total + place) / this.#processes.length);
    const results = await Promise.all(
      this.#processes.map(({ run }, place) =>
        run({
          ...load,
          ...(rate === undefined ? { outstanding: share(outstanding, place) } : { rate: share(rate, place) }),
        }),
      ),
    );
    const sum = (figure) => results.reduce((total, result) => total + figure(result), 0);
    return {
      latencies: results.flatMap(({ latencies }) => latencies).sort((a, b) => a - b),
      tookMs: Math.max(...results.map(({ tookMs }) => tookMs)),
      cpuUs: sum(({ cpuUs }) => cpuUs),
      collectedMs: sum(({ collectedMs }) => collectedMs),
      failed: sum(({ failures = {} }) => Object.values(failures).reduce((total, count) => total + count, 0)),
      failures: failuresOf(results),
    };
  }

  /** `settles`: what the servers still do about it afterwards counts, too, and is over before another store has its turn. */
  async measure(load, settles = false) {
    const { pids, counts = () => ({}) } = this.#store;
    const before = [pids.map(usageOf), await counts(), loopbackBytes()];
    const memory = () => Math.max(...pids.map((pid) => usageOf(pid).memoryBytes));
    let memoryBytes = 0;
    const watch = setInterval(() => (memoryBytes = Math.max(memoryBytes, memory())), MEMORY_WATCH_MS);
    const { latencies, tookMs, cpuUs, collectedMs, failed, failures } = await this.run(load);
    clearInterval(watch);
    if (settles && load.operation !== 'get') await untilQuiet(pids, this.#store.postponesMs);
    const after = [pids.map(usageOf), await counts(), loopbackBytes()];
    const count = latencies.length;
    const used = (figure) => after[0].reduce((sum, usage, place) => sum + usage[figure] - before[0][place][figure], 0);
    const mainUs = used('mainUs');
    return {
      perSecond: (count / tookMs) * 1000,
      medianMs: quantile(latencies, 0.5),
      p99Ms: quantile(latencies, 0.99),
      clientUs: cpuUs / count,
      serversUs: (mainUs + used('othersUs')) / count,
      mainThreadsUs: mainUs / count,
      diskBytes: used('writtenBytes') / count,
      wireBytes: (after[2] - before[2]) / count,
      perSync: count / (after[1].syncs - before[1].syncs),
      syncsPerSecond: ((after[1].syncs - before[1].syncs) / tookMs) * 1000,
      memoryBytes: Math.max(memoryBytes, memory()),
      garbageShare: (after[1].collectedMs - before[1].collectedMs) / tookMs / pids.length,
      clientGarbageShare: collectedMs / tookMs / this.#processes.length,
      failed,
      failures,
    };
  }

  async stop() {
    await Promise.all(this.#processes.map(({ stop }) => stop()));
  }
}

async function nodeLoad(module, servers, environment) {
  const child = fork(fileURLToPath(new URL('load.js', import.meta.url)), [module, JSON.stringify(servers)], {
    serialization: 'advanced',
    env: { ...process.env, ...environment },
  });
  await once(child, 'message');
  return {
    async run(load) {
      child.send(load);
      return (await once(child, 'message'))[0];
    },
    async stop() {
      child.send('stop');
      await once(child, 'exit');
    },
  };
}

/** Takes and answers loads as lines of JSON. */
function programLoad(program, servers) {
  const child = spawn(program, [servers.join(',')], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async run(load) {
      child.stdin.write(`${JSON.stringify(load)}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error(`${program} has ended`);
      return JSON.parse(value);
    },
    async stop() {
      if (child.exitCode !== null) return;
      child.stdin.end();
      await once(child, 'exit');
    },
  };
}

/** Of all together, by their codes. */
export function failuresOf(results) {
  const all = {};
  for (const { failures = {} } of results)
    for (const [code, count] of Object.entries(failures)) all[code] = (all[code] ?? 0) + count;
  return all;
}

export function quantile(values, share) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)];
}
