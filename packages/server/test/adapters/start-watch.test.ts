import { once } from 'node:events';
import { get, createServer } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { claimPort } from '../../src/adapters/http/port-claim.ts';
import type { StartFacts } from '../../src/adapters/process/start-progress.ts';
import { NOTICE_INTERVAL_MS, StartProgress } from '../../src/adapters/process/start-progress.ts';
import { SILENCE_MS_MAX, watchFromMainThread } from '../../src/adapters/process/start-watch.ts';

function watchStart(facts: Partial<StartFacts> = {}) {
  vi.useFakeTimers();
  const uptime = vi.spyOn(process, 'uptime').mockReturnValue(0);
  const progress = StartProgress.begin({ directory: '/data', format: 'json', hostToAnnounce: undefined, ...facts });
  onTestFinished(() => {
    vi.useRealTimers();
    uptime.mockRestore();
    progress.enter('done');
  });
  const lines: string[] = [];
  const onSilence = vi.fn();
  watchFromMainThread(progress, (text) => lines.push(...text.split('\n').slice(0, -1)), onSilence);
  return { progress, lines, onSilence };
}

describe('a start', () => {
  it('says what it waits for after ten seconds, until it is done', () => {
    const { progress, lines } = watchStart();
    progress.enter('log');
    vi.advanceTimersByTime(NOTICE_INTERVAL_MS - 1);
    expect(lines).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(JSON.parse(lines[0] ?? '')).toMatchObject({ level: 'warn', event: 'start.slow' });
    expect(lines[0]).toContain('the WAL in /data');
    progress.enter('done');
    vi.advanceTimersByTime(SILENCE_MS_MAX);
    expect(lines).toHaveLength(1);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('on a port that the system chooses writes the address first, and once', () => {
    const { progress, lines } = watchStart({ hostToAnnounce: '::1', format: 'text' });
    vi.advanceTimersByTime(NOTICE_INTERVAL_MS);
    progress.setPort(7001);
    vi.advanceTimersByTime(2 * NOTICE_INTERVAL_MS);
    expect(lines[0]).toMatch(/^\d\d:\d\d:\d\d\.\d{3} info listens on \[::1\]:7001, data in \/data$/);
    expect(lines.slice(1)).toEqual([expect.stringContaining('waits for'), expect.stringContaining('waits for')]);
    expect(progress.claimAddressLine()).toBe(false);
  });

  it('ends after five minutes in which the awaited storage thread shows no life', () => {
    const { progress, onSilence } = watchStart();
    progress.enter('log');
    vi.advanceTimersByTime(2 * SILENCE_MS_MAX);
    progress.enter('state');
    for (let round = 0; round < 3; round += 1) {
      progress.showLife('storage');
      vi.advanceTimersByTime(SILENCE_MS_MAX);
    }
    expect(onSilence).not.toHaveBeenCalled();
    vi.advanceTimersByTime(NOTICE_INTERVAL_MS);
    expect(onSilence).toHaveBeenCalledOnce();
  });
});

it('a port that the system has chosen keeps its connections until the server opens', async () => {
  const claim = await claimPort({ host: '127.0.0.1', port: 0 });
  const request = get({ host: claim.host, port: claim.port, agent: false });
  await once(request, 'finish');
  const server = createServer((_, response) => response.end());
  onTestFinished(() => void server.close());
  await claim.open(server);
  expect(server.address()).toMatchObject({ port: claim.port });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(200);
});
