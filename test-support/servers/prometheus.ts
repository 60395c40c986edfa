/**
 * A real Prometheus on a loopback port that the system chose, with its data in the bench's directory, and its
 * `promtool`.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { Bench } from './bench.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly metric: Labels;
  readonly value: readonly [seconds: number, value: string];
}

export function hasPrometheus(): boolean {
  return ['prometheus', 'promtool'].every((program) => spawnSync(program, ['--version']).status === 0);
}

export function promtool(args: readonly string[], input = ''): { status: number | null; output: string } {
  const { status, stdout, stderr, error } = spawnSync('promtool', args, {
    input,
    encoding: 'utf8',
    timeout: WAIT_MS_MAX,
  });
  if (error !== undefined) throw error;
  return { status, output: stdout + stderr };
}

export class Prometheus {
  readonly #address: string;

  private constructor(address: string) {
    this.#address = address;
  }

  static async start(bench: Bench, configFile: string): Promise<Prometheus> {
    const flags = [
      `--config.file=${configFile}`,
      `--storage.tsdb.path=${bench.directory('prometheus')}`,
      '--web.listen-address=127.0.0.1:0',
    ];
    const child = spawn('prometheus', flags, { stdio: ['ignore', 'ignore', 'pipe'] });
    await once(child, 'spawn');
    const closed = once(child, 'close');
    bench.atEnd(async () => {
      child.kill('SIGKILL');
      await closed;
    });
    let log = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
    const address = await until('start of Prometheus', WAIT_MS_MAX, () => {
      if (!log.includes('Server is ready')) throw new Error(log);
      return /msg="Listening on" .*?address=(\S+)/.exec(log)?.[1];
    });
    return new Prometheus(address);
  }

  async query(query: string): Promise<readonly Sample[]> {
    return (await this.get<{ result: Sample[] }>('query', { query })).result;
  }

  /** The `data` of a route under /api/v1. */
  async get<Data>(route: string, parameters: Labels = {}): Promise<Data> {
    const url = `http://${this.#address}/api/v1/${route}?${new URLSearchParams(parameters).toString()}`;
    const response = await fetch(url, { signal: AbortSignal.timeout(WAIT_MS_MAX) });
    if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
    return ((await response.json()) as { data: Data }).data;
  }
}
