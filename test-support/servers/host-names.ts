/**
 * Servers that advertise host names, which a mock resolves for them.
 */
import dns from 'node:dns';
import { onTestFinished, vi } from 'vitest';
import type { ClusterOptions } from './cluster.ts';

/** Differs from test to test, because a client process remembers addresses. */
export const hostOf = (port: number): string => `db-${port}.test`;

/** The Node.js options that replace the resolver of a server. mock-dns.js describes the settings. */
export function mockServerDns(settings: Record<string, string> = {}): readonly string[] {
  return ['--import', new URL(`mock-dns.js?${new URLSearchParams(settings).toString()}`, import.meta.url).href];
}

export function underHostNames(settings?: Record<string, string>): ClusterOptions {
  return { seeds: true, advertise: (port) => `${hostOf(port)}:${port}`, nodeOptions: mockServerDns(settings) };
}

/**
 * Replaces the resolver of the test process until the test ends. `answer` calls `resolve` with whether the name is
 * known.
 */
export function mockClientDns(answer: (resolve: (isKnown: boolean) => void) => void): void {
  const lookup = (host: string, _options: unknown, done: (error: Error | null, found: dns.LookupAddress[]) => void) =>
    answer((isKnown) => {
      if (isKnown) done(null, [{ address: '127.0.0.1', family: 4 }]);
      else
        done(
          Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND', syscall: 'getaddrinfo' }),
          [],
        );
    });
  const systemLookup = dns.lookup;
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((host: string, ...rest: unknown[]) => {
    Reflect.apply(host.endsWith('.test') ? lookup : systemLookup, dns, [host, ...rest]);
  });
  onTestFinished(() => spy.mockRestore());
}
