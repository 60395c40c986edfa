/**
 * Whether three servers are stable under sustained puts to random keys. Prints a row per minute; costs are per put and
 * server.
 */
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { closedLoop, during, randomKey, summarize, withoutFailures } from './lib/load.js';
import { bytesIn, meter, MIB, usageOf } from './lib/processes.js';
import { mean } from './lib/statistics.js';
import { table } from './lib/table.js';

const flags = benchmark('steady', 'Measures memory, disk space and write amplification under sustained load.')
  .option('--minutes <n>', 'of load', positiveInteger, 10)
  .option('--outstanding <n>', 'puts in flight', positiveInteger, 1000)
  .option('--keys <n>', 'different keys', positiveInteger, 1_000_000)
  .option('--value-bytes <n>', 'of each value', positiveInteger, 100)
  .parse()
  .opts();

const value = new Uint8Array(flags.valueBytes).fill(65);
const cluster = await Cluster.start();
const client = await cluster.connect({ timeoutMs: 10_000 });
const row = table(['Minute', 'Puts/s', 'p50, p99 ms', 'Bytes written', 'CPU µs: all, main', 'RSS MiB', 'Disk MiB']);
for (let minute = 1; minute <= flags.minutes; minute += 1) {
  const used = meter(cluster.pids);
  const put = () => client.put(randomKey(flags.keys), value);
  const result = withoutFailures(await closedLoop(flags.outstanding, during(60_000), put));
  const [written, ...cpu] = ['writtenBytes', 'cpuUs', 'mainUs'].map((figure) => mean(used(figure)) / result.count);
  const { perSecond, medianMs, p99Ms } = summarize(result);
  const memory = cluster.pids.map((pid) => usageOf(pid).memoryBytes / MIB);
  const disk = bytesIn(cluster.directory) / cluster.pids.length / MIB;
  row(minute, perSecond, [medianMs, p99Ms], written, cpu, memory, disk);
}
await cluster.stop();
