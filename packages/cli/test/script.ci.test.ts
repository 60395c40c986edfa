import { Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { KvorumError } from '@kvorum/common';
import { newClient, recordCalls, refuseConnections } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { systemError } from '@kvorum/test-support/system-error';
import type { SessionOptions } from '../src/index.ts';
import { runCommands, runSession } from '../src/index.ts';
import type { Client } from '@kvorum/client';
import { EventStream } from '@kvorum/client';

async function script(
  text: string | Buffer | (string | Buffer)[],
  given?: Client,
  options: Partial<SessionOptions> = {},
) {
  const client = given ?? (await newClient());
  const streams = new Streams();
  const { input, output, error } = streams;
  for (const chunk of Array.isArray(text) ? text : [text]) input.write(chunk);
  input.end();
  const status = await runSession({ client, input, output, error, interactive: false, env: {}, ...options });
  return { status, out: streams.out, err: streams.err };
}

const CONTINUE = { continueOnError: true };

test('a script runs put, get and cas in order and prints each result', async () => {
  const { status, out, err } = await script('put city Stockholm\nget city\ncas city Stockholm Göteborg\nget city\n');
  expect({ status, out, err }).toEqual({
    status: 0,
    out: 'OK version 2\nStockholm\nOK version 3\nGöteborg\n',
    err: '',
  });
});

test('a script may have CRLF, comments, blank lines, a byte order mark and no final newline', async () => {
  const { status, out } = await script('\ufeffput a 1\r\n\r\n# comment\r\n  \nget a');
  expect({ status, out }).toEqual({ status: 0, out: 'OK version 2\n1\n' });
});

test('a script that arrives byte by byte is decoded correctly', async () => {
  const bytes = Buffer.from('put a Göteborg\nget a\n');
  const { out } = await script([...bytes].map((byte) => Buffer.of(byte)));
  expect(out).toBe('OK version 2\nGöteborg\n');
});

test('with --continue-on-error every line runs; the first failure is the status', async () => {
  const ran = await script('get nothing\nfrob\nput a 1\nget a\n', undefined, CONTINUE);
  expect(ran.status).toBe(3);
  expect(ran.out).toBe('OK version 2\n1\n');
  expect(ran.err).toContain('not found');
  expect(ran.err).toContain('line 2: unknown command "frob"');
});

test('a write whose outcome is unknown gives 4, also if the script goes on', async () => {
  const client = await newClient();
  vi.spyOn(client, 'put').mockRejectedValueOnce(new KvorumError('timeout', 'late'));
  const ran = await script('put a 1\nput a 2\nget a\n', client, CONTINUE);
  expect(ran).toMatchObject({ status: 4, out: 'OK version 2\n2\n' });
});

test('where no server can be reached at all, the script stops', async () => {
  const client = await newClient();
  refuseConnections(client);
  const calls = recordCalls(client);
  const ran = await script('put a 1\nput b 1\n', client, CONTINUE);
  expect(ran.status).toBe(2);
  expect(calls).toEqual([]);
});

test('"help" works without a server, and "exit" ends the script', async () => {
  const client = await newClient();
  refuseConnections(client);
  const calls = recordCalls(client);
  const ran = await script('help get\nexit\nput a 1\n', client);
  expect(ran.status).toBe(0);
  expect(ran.out).toContain('get KEY');
  expect(calls).toEqual([]);
});

test('--json prints one object per command, and an error has its line number', async () => {
  const { out } = await script('put a 1\nfrob\n', await newClient(), { json: true });
  const objects = out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as unknown);
  expect(objects).toMatchObject([{ command: 'put' }, { error: { code: 'usage', line: 2 } }]);
});

test('the value "-" is refused if the script comes from standard input', async () => {
  const ran = await script('put a -\n');
  expect(ran.status).toBe(1);
  expect(ran.err).toContain('use @FILE');
});

test('bytes that are not UTF-8 are refused, not changed', async () => {
  const ran = await script(Buffer.from([0x70, 0x75, 0x74, 0x20, 0x61, 0x20, 0xff, 0x0a]));
  expect(ran.status).toBe(1);
  expect(ran.err).toContain('line 1: the line is not UTF-8');
});

test('timing goes to the error stream', async () => {
  const ran = await script('put a 1\ntiming on\nget a\n');
  expect(ran.out).toBe('OK version 2\n1\n');
  expect(ran.err).toMatch(/ms, served by n1 for group 1, ballot \d+, revision 2\n/);
});

/** Takes so many writes, and then fails. */
function failingOutput(code: string, writes = 0): Writable {
  let left = writes;
  return new Writable({
    write(_chunk, _encoding, done) {
      left -= 1;
      done(left >= 0 ? undefined : systemError(code, 'write'));
    },
  });
}

describe('lost output', () => {
  test.each([
    ['EPIPE', 141, ''],
    ['ENOSPC', 1, 'cannot write the output: there is no disk space left\n'],
    ['EDQUOT', 1, 'cannot write the output: there is no disk space left within the quota\n'],
  ])('%s stops a script with status %i, and names the last line that ran', async (code, status, message) => {
    const streams = new Streams();
    const { input, error } = streams;
    const client = await newClient();
    const calls = recordCalls(client);
    // The input stays open: it must not be waited for.
    input.write('put a 1\nget a; delete a\nput b 2\n');
    const output = failingOutput(code, 1);
    expect(await runSession({ client, input, output, error, interactive: false, env: {} })).toBe(status);
    expect(calls).toEqual(['put a', 'get a']);
    expect(streams.err).toBe(`the output was lost, so the script stopped; no line after line 2 was run\n${message}`);
  });

  test.each([['get', 'a'], ['get', 'a', '--raw'], ['get', 'b', '--json'], ['scan'], ['count'], ['help']])(
    'makes a single command exit with 141 on EPIPE and 1 on EIO: %s %s',
    async (...words) => {
      const client = await newClient();
      await client.put('a', '1');
      const streams = new Streams();
      const run = (code: string): Promise<number> =>
        runCommands({ client, output: failingOutput(code), error: streams.error, env: {} }, { type: 'command', words });
      expect([await run('EPIPE'), streams.err]).toEqual([141, '']);
      expect([await run('EIO'), streams.err]).toEqual([1, 'cannot write the output: EIO: i/o error, write\n']);
    },
  );

  test('does not hide a write whose outcome is unknown', async () => {
    const client = await newClient();
    vi.spyOn(client, 'put').mockRejectedValueOnce(new KvorumError('timeout', 'late'));
    const options = { client, output: failingOutput('EPIPE'), error: new Streams().error, json: true, env: {} };
    expect(await runCommands(options, { type: 'text', text: 'put a 1' })).toBe(4);
  });
});

test('a cancelled script exits with 130, and one whose input fails exits with 1', async () => {
  for (const [how, status] of [
    ['abort', 130],
    ['fail', 1],
  ] as const) {
    const streams = new Streams();
    const { input, output, error } = streams;
    const [client, stop] = [await newClient(), new AbortController()];
    const calls = recordCalls(client);
    const session = runSession({ client, input, output, error, signal: stop.signal, env: {} });
    input.write('put a 1\nput b unfini');
    await streams.see('OK');
    if (how === 'abort') stop.abort();
    else input.destroy(new Error('read EIO'));
    expect(await session).toBe(status);
    expect(calls).toEqual(['put a']);
    expect(streams.err).toBe(how === 'abort' ? '' : 'cannot read standard input: read EIO\n');
  }
});

describe('scripts as editors save them', () => {
  const lines = ['# seed data', 'put a "Göte', 'borg"', 'frob', 'get a --raw', ''];
  const encodings = {
    'UTF-8': (text: string) => Buffer.from(text),
    'UTF-16LE': (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16BE': (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  };

  describe.each(Object.entries(encodings))('%s', (_name, encode) => {
    test.each(['\n', '\r\n', '\r'])('is read correctly with the line ending %j', async (ending) => {
      const { out, err } = await script(encode(lines.join(ending)), undefined, CONTINUE);
      expect(out).toBe('OK version 2\nGöte\nborg');
      expect(err).toMatch(/^line 4: unknown command "frob"[^\n]*\n$/);
    });
  });

  test('a bare CR in quotes stays in the value if lines end with LF', async () => {
    expect((await script('put a "x\ry"\nput b "x\ry"\nget a; get b\n')).out).toContain('x\ry\nx\ry\n');
  });

  test('repeated byte order marks, a Latin-1 comment and a final Ctrl-Z are ignored', async () => {
    const ran = await script(['\ufeffput a 1\n', Buffer.from('# Göteborg\n', 'latin1'), '\ufeffget a\n\x1a']);
    expect(ran).toEqual({ status: 0, out: 'OK version 2\n1\n', err: '' });
  });

  test('a line that cannot be decoded and opens a quote ends the script', async () => {
    const client = await newClient();
    const calls = recordCalls(client);
    expect((await script(Buffer.from('put a "ö\ndelete b\n"\n', 'latin1'), client, CONTINUE)).status).toBe(1);
    expect(calls).toEqual([]);
  });

  test('UTF-32 is refused in one line', async () => {
    const ran = await script(Buffer.from('fffe0000610000000a000000', 'hex'));
    expect(ran).toEqual({ status: 1, out: '', err: 'the script is UTF-32; save it as UTF-8\n' });
  });

  test.each([
    ['put a “Oslo”', 0, 'line 1: warning: curly quotes do not quote'],
    ['put a “New York”', 1, 'curly quotes do not quote'],
    ['put a {"b": “c”}', 1, 'curly quotes do not quote'],
    ['put a it’s late', 1, 'put quotes around a value with spaces'],
    ['put a 1 # note', 1, 'a comment needs a line of its own'],
    ['// note', 1, 'a comment begins with "#"'],
    ['cluster status', 1, 'run "kvorum cluster" in a shell'],
    ['get app/ --prefix', 1, '"scan PREFIX" reads all keys'],
    ['put\u00a0a 1', 1, 'U+00A0 is a no-break'],
    ['put a\u00a01', 1, 'U+00A0 is a no-break'],
    ['scan a –limit 1', 1, 'U+2013 is a typographic dash'],
    ['\x1b[32mget a', 1, 'remove the colour codes'],
    ['ｇｅｔ a', 1, 'U+FF47 is a full-width character'],
    ['set a 1', 1, 'did you mean "put"?'],
    ['keys user:*', 0, 'keys takes a prefix, not a pattern; try "keys user:"'],
    ['count *', 0, 'try "count"'],
  ])('%s gets a hint', async (line, status, hint) => {
    const ran = await script(line);
    expect(ran.err).toContain(hint);
    expect(ran.status).toBe(status);
  });

  test('quoted curly quotes and a "*" that matches a key get no hint', async () => {
    expect(await script('put a* "“Oslo”"\nkeys a*\nkeys b\n')).toEqual({
      status: 0,
      out: 'OK version 2\na*\n',
      err: '',
    });
  });
});

test('-e runs commands separated by semicolons', async () => {
  const streams = new Streams();
  const { output, error } = streams;
  const options = { client: await newClient(), output, error, env: {} };
  const status = await runCommands(options, { type: 'text', text: 'put a "x;y"; get a; get b' });
  expect(status).toBe(3);
  expect(streams.out).toBe('OK version 2\nx;y\n');
});

test('semicolons separate commands in a script too', async () => {
  const { status, out } = await script('put a 1; get a;\nput b x\\;y;get b\n');
  expect({ status, out }).toEqual({ status: 0, out: 'OK version 2\n1\nOK version 3\nx;y\n' });
});

test('no command of a line runs if one of them is unknown', async () => {
  const client = await newClient();
  const calls = recordCalls(client);
  const ran = await script('put url http://x/?a;b\nget url\n', client, CONTINUE);
  expect(ran).toMatchObject({ status: 1, out: '' });
  expect(ran.err).toContain('line 1: unknown command "b"');
  expect(calls).toEqual(['get url']);
});

test('quoted and JSON values may span several lines', async () => {
  const { status, out } = await script('put a "one\ntwo"\r\nput j {\n  "b": "x y"\n}\nget a --raw; get j --raw\n');
  expect({ status, out }).toEqual({ status: 0, out: 'OK version 2\nOK version 3\none\ntwo{\n  "b": "x y"\n}' });
});

test('a quote that is never closed is an error at the line where it was opened, and nothing behind it runs', async () => {
  const client = await newClient();
  const calls = recordCalls(client);
  const ran = await script("get a\n\nput b 'tis\nput c 1\n", client, CONTINUE);
  expect(ran.status).toBe(3);
  expect(ran.err).toContain('line 3: a single quote is not closed');
  expect(calls).toEqual(['get a']);
});

test('invalid UTF-8 inside a multi-line quote ends the script', async () => {
  const client = await newClient();
  const calls = recordCalls(client);
  const ran = await script(
    [Buffer.from("put a 'one\n"), Buffer.from([0xff, 0x0a]), Buffer.from("delete b'\nget c\n")],
    client,
    CONTINUE,
  );
  expect(ran.status).toBe(1);
  expect(ran.err).toContain('line 1: the line is not UTF-8');
  expect(calls).toEqual([]);
});

test('-e takes several lines too', async () => {
  const streams = new Streams();
  const options = { client: await newClient(), output: streams.output, error: streams.error, env: {} };
  expect(await runCommands(options, { type: 'text', text: 'put a "x\ny"\nget a' })).toBe(0);
  expect(streams.out).toBe('OK version 2\nx\ny\n');
  expect(await runCommands(options, { type: 'text', text: 'put a "open' })).toBe(1);
  expect(streams.err).toBe('a double quote is not closed\n');
});

test('notifications from the embedding program go to standard error', async () => {
  const streams = new Streams();
  const { input, output, error } = streams;
  const news = new EventStream<string>();
  const session = runSession({
    client: await newClient(),
    input,
    output,
    error,
    env: {},
    news: news.subscribe(['n2 died']),
  });
  await streams.seeError('n2 died\n');
  input.end();
  expect(await session).toBe(0);
});

/** Takes longer for some operations than for those after them. */
async function unevenClient(): Promise<Client> {
  const client = await newClient();
  let asked = 0;
  for (const name of ['get', 'put'] as const) {
    const method = client[name].bind(client) as (...args: unknown[]) => never;
    vi.spyOn(client, name).mockImplementation(async (...args: unknown[]) => {
      asked += 1;
      for (let turns = (asked * 7) % 5; turns > 0; turns -= 1) await setImmediate();
      return method(...args);
    });
  }
  return client;
}

test('a parallel script prints the same as a sequential one, apart from versions', { tags: 'release' }, async () => {
  const lines = Array.from({ length: 300 }, (_, n) => [
    `put key-${n % 7} ${n}`,
    `get key-${n % 7}`,
    n % 50 === 0 ? 'count' : `add hits-${n % 3} 1`,
    n % 40 === 0 ? 'frob' : `get nothing-${n}`,
  ]);
  const text = lines.flat().join('\n');
  const one = await script(text, undefined, CONTINUE);
  expect(one.out.split('\n').length).toBeGreaterThan(800);
  const { out, err } = await script(text, await unevenClient(), { ...CONTINUE, parallel: 50 });
  // Keys get their versions in another order.
  const plain = (shown: string): string => shown.replaceAll(/version \d+/g, 'version');
  expect([plain(out), err]).toEqual([plain(one.out), one.err]);
});

test('"exit" ends a parallel script after the earlier lines finish', async () => {
  const client = await newClient();
  const calls = recordCalls(client);
  const ran = await script('put a 1\nput b 2\nexit\nput c 3\n', client, { parallel: 10 });
  expect(ran).toEqual({ status: 0, out: 'OK version 2\nOK version 3\n', err: '' });
  expect(calls).toHaveLength(2);
});
