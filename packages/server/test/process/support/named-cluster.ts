/**
 * Servers that advertise host names, which a mock resolves for them.
 */
import dns from 'node:dns';
import { onTestFinished, vi } from 'vitest';
import type { Bench } from './bench.ts';
import { freePort } from './bench.ts';
import { Cluster } from './cluster.ts';
import type { ServerProcess } from './server-process.ts';

export class NamedCluster extends Cluster {
  #mockSettings = '';

  static async launch(bench: Bench, size: number, mockSettings: Record<string, string> = {}): Promise<NamedCluster> {
    const ports: number[] = [];
    while (ports.length < size) ports.push(await freePort());
    const cluster = new NamedCluster(bench, ports);
    cluster.#mockSettings = new URLSearchParams(mockSettings).toString();
    cluster.startAll();
    await cluster.healthy(60_000);
    return cluster;
  }

  /** Differs from test to test, because a client process remembers addresses. */
  hostOf(place: number): string {
    return `db-${this.address(place).port}.test`;
  }

  override start(place: number): ServerProcess {
    const names = this.addresses.map(({ port }, index) => `${this.hostOf(index)}:${port}`);
    const mock = new URL(`mock-dns.js?${this.#mockSettings}`, import.meta.url);
    const flags = ['--advertise', names[place] ?? '', '--seeds', names.join()];
    const own = ['-p', `${this.address(place).port}`, '--data-dir', this.bench.directory(`n${place + 1}`)];
    const server = this.bench.startWith({ nodeOptions: ['--import', mock.href] }, ...own, ...flags);
    this.servers[place] = server;
    return server;
  }
}

/** Replaces the resolver of the test process until the test ends. `answer` calls `resolve` with whether the name is known. */
export function mockClientDns(answer: (resolve: (isKnown: boolean) => void) => void): void {
  const lookup = (_host: string, _options: unknown, done: (error: Error | null, found: dns.LookupAddress[]) => void) =>
    answer((isKnown) => {
      if (isKnown) done(null, [{ address: '127.0.0.1', family: 4 }]);
      else done(Object.assign(new Error('not found'), { code: 'ENOTFOUND' }), []);
    });
  const systemLookup = dns.lookup;
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((host: string, ...rest: unknown[]) => {
    Reflect.apply(host.endsWith('.test') ? lookup : systemLookup, dns, [host, ...rest]);
  });
  onTestFinished(() => spy.mockRestore());
}
