/** Runs the programs in examples/ as their README says, against a real server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, it } from 'vitest';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isPosix } from '@kvorum/test-support/servers/platform';

const bench = sharedBench();
let servers: string;

beforeAll(async () => {
  servers = `127.0.0.1:${(await Cluster.form(bench, 1)).address(0).port}`;
}, 60_000);

function start(example: string, ...args: string[]) {
  const script = fileURLToPath(new URL(`../../../../examples/dist/${example}.js`, import.meta.url));
  const child = spawn(process.execPath, [script, servers, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  bench.atEnd(() => void child.kill('SIGKILL'));
  const closed = once(child, 'close');
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  return {
    child,
    closed,
    output: () => output,
    prints: (pattern: RegExp) => until(`${pattern} from ${example}`, WAIT_MS_MAX, () => pattern.test(output)),
    interrupt: async () => {
      child.kill('SIGINT');
      expect(await closed).toEqual([0, null]);
    },
  };
}

describe.runIf(isPosix).concurrent('examples', () => {
  it('singleton-job hands the job over when its leader is paused, and runs no step twice', async () => {
    const first = start('singleton-job', 'first');
    await first.prints(/runs step 1\n/);
    const second = start('singleton-job', 'second');
    await second.prints(/second waits/);
    first.child.kill('SIGSTOP');
    await second.prints(/runs step/);
    first.child.kill('SIGCONT');
    await first.prints(/stops working.*\nfirst waits/);
    await second.interrupt();
    await first.prints(/first waits[^]*first waits[^]*runs step/);
    await first.interrupt();
    const steps = [...(first.output() + second.output()).matchAll(/step (\d+)/g)].map(([, step]) => Number(step));
    expect(steps.sort((a, b) => a - b)).toEqual(steps.map((_, place) => place + 1));
  });

  it("tracing puts each call's span under that of its caller", async () => {
    const program = start('tracing');
    expect(await program.closed).toEqual([0, null]);
    const spans = program
      .output()
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    for (const parent of ['checkout ada', 'checkout ben'])
      expect(spans.filter((span) => span['parent'] === parent)).toMatchObject([
        { name: 'bucket.put', status: 'UNSET', 'kvorum.node': 1, 'server.address': '127.0.0.1' },
        { name: 'atomic.commit' },
      ]);
    expect(spans.filter(({ status }) => status === 'ERROR')).toMatchObject([{ 'error.type': 'out-of-range' }]);
    expect(program.output()).not.toContain('mug');
  });

  it('service-registry drops an instance that stops and one that crashes', async () => {
    const [a, b, c] = [start('service-registry', 'a'), start('service-registry', 'b'), start('service-registry', 'c')];
    await a.prints(/instances: a, b, c\n$/);
    await b.interrupt();
    await a.prints(/instances: a, c\n$/);
    c.child.kill('SIGKILL');
    await a.prints(/instances: a\n$/);
    await a.interrupt();
  });
});
