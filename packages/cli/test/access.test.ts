import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import type { NodeStatus, SecurityStatus } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { describe, expect, it, vi } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { parseExpiry } from '../src/access/expiry.ts';
import { createToken, listTokens, revokeToken } from '../src/access/token-program.ts';
import type { ClusterAction } from '../src/cluster/run-command.ts';
import { runClusterCommand } from '../src/cluster/run-command.ts';
import { securityRows, viewSecurity } from '../src/cluster/security-view.ts';
import { HistoryFile } from '../src/repl/history-file.ts';
import { Output } from '../src/output/output.ts';
import { escapeOutput, toJsonLine } from '../src/text/terminal-text.ts';

const info = { name: 'app', role: 'reader', prefixes: [Uint8Array.of(0x61, 0x1b)], createdAtMs: 0 } as const;

const { cluster } = useCluster();

async function setUp() {
  const client = await cluster().connect();
  const streams = new Streams();
  const create = vi.spyOn(client.tokens, 'create').mockResolvedValue({ ...info, token: 'secret' });
  const revoke = vi.spyOn(client.tokens, 'revoke').mockResolvedValue({ existed: false });
  const list = vi.spyOn(client.tokens, 'list').mockResolvedValue([{ ...info, expiresAtMs: 1000 }]);
  const output = new Output(streams.output, streams.error, {});
  const context = { client, isJson: false, timeoutMs: 1000, input: streams.input, output };
  const run = (action: ClusterAction) =>
    runClusterCommand({ ...context, signal: new AbortController().signal }, action);
  const createInto = (file?: string) =>
    run((each) => createToken(each, 'app', { role: 'reader', ...(file !== undefined && { output: file }) }));
  return { streams, create, revoke, list, run, createInto };
}

describe('kvorum token', () => {
  it('prints the secret alone on standard output', async () => {
    const { streams, createInto } = await setUp();
    expect(await createInto()).toBe(0);
    expect(streams.out).toBe('secret\n');
    expect(streams.err).not.toContain('secret');
    expect(streams.err).toContain('for keys that start with "a');
  });

  it('passes --allow-overlap on', async () => {
    const { create, run } = await setUp();
    await run((each) => createToken(each, 'app', { role: 'reader', allowOverlap: true }));
    expect(create.mock.calls[0][0]).toMatchObject({ allowOverlap: true });
  });

  it('writes the secret to a private file, and creates no token if the file exists', async () => {
    const { streams, create, createInto } = await setUp();
    const file = path.join(temporaryDirectory(), 'app.token');
    expect([await createInto(file), await createInto(file)]).toEqual([0, 1]);
    expect(readFileSync(file, 'utf8')).toBe('secret\n');
    if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(create).toHaveBeenCalledOnce();
    expect(streams.out + streams.err).not.toContain('secret');
  });

  it('revokes a token whose file cannot be written', async () => {
    const { revoke, createInto } = await setUp();
    expect(await createInto(path.join(temporaryDirectory(), 'missing', 'app.token'))).toBe(1);
    expect(revoke).toHaveBeenCalledWith('app');
  });

  it('exits with 4 if it can neither deliver nor revoke a new token', async () => {
    const { streams, revoke, createInto } = await setUp();
    revoke.mockRejectedValue(new KvorumError('unavailable', 'connection refused'));
    expect(await createInto(path.join(temporaryDirectory(), 'missing', 'app.token'))).toBe(4);
    expect(streams.err).toContain('run "kvorum token revoke app"');
  });

  it('lists prefixes escaped, and marks expired tokens', async () => {
    const { streams, run } = await setUp();
    await run(listTokens);
    expect(streams.out).toContain('app   reader  1970-01-01T00:00:00Z  1970-01-01T00:00:01Z (expired)  "a\\x1b"\n');
  });

  it('fails to revoke an unknown name', async () => {
    expect(await (await setUp()).run((context) => revokeToken(context, 'typo'))).toBe(3);
  });

  it("exits with 5 when access is denied, and escapes the server's text", async () => {
    const { streams, list, run } = await setUp();
    list.mockRejectedValue(new KvorumError('forbidden', 'no\n\x1b[2J'));
    expect(await run(listTokens)).toBe(5);
    expect(streams.err).toBe('no\\x0a\\x1b[2J\n');
  });

  it('parses an expiry', () => {
    expect(['90s', '2d', '1970-01-02', '1970-01-01T02:00+01:00'].map((text) => parseExpiry(text, 5))).toEqual([
      90_005, 172_800_005, 86_400_000, 3_600_000,
    ]);
    for (const text of ['', '30', '0s', '-1d', '1h30', '2030-02-30', '2030-13-01', '2030-01-01T12:00', '1970-01-01'])
      expect(() => parseExpiry(text, 5), text).toThrow(/duration|future/);
    expect(() => parseExpiry('99999999d', 5)).toThrow('too far ahead');
  });
});

it.each<[Partial<SecurityStatus>[], string]>([
  [[{ mode: 'open' }, { mode: 'open' }], ''],
  [[{}, { mode: 'open' }], 'no certificates on n2'],
  [[{}, { mode: 'transitional' }], 'anonymous clients are served by n2; run "kvorum security enforce"'],
  [[{}, {}], 'not enforced; run'],
  [[{ enforced: true }, { enforced: true }], 'TLS and tokens, enforced'],
])('cluster status shows how far the cluster is secured (%#)', (nodes, text) => {
  const members = nodes.map((fields, at) => {
    const security = { mode: 'secured', enforced: false, tokenTableVersion: 1, ...fields };
    return { id: at + 1, status: { security } as NodeStatus };
  });
  const rows = securityRows(viewSecurity(members), (_style, painted) => painted).join();
  expect(rows).toContain(text);
  expect(rows === '').toBe(text === '');
});

it('keeps only its own colours in terminal output, and no control character in JSON', () => {
  const text = '\x1b[31mred\x1b[39m\x1b]0;title\x07\r\x9b\u202e';
  expect(escapeOutput(text, true)).toBe('\x1b[31mred\x1b[39m\\x1b]0;title\\x07\\x0d\\xc2\\x9b\\xe2\\x80\\xae');
  expect(escapeOutput(text, false)).toMatch(/^[ -~]+$/);
  expect(toJsonLine({ text })).toMatch(/^[ -~]+$/);
  expect(JSON.parse(toJsonLine({ text }))).toEqual({ text });
});

it('saves no token in the history', () => {
  const file = path.join(temporaryDirectory(), 'history');
  new HistoryFile(file).add(`put a kvorum_${'x'.repeat(43)}`);
  expect(readFileSync(file, 'utf8')).toBe('put a kvorum_[hidden]\n');
});
