/**
 * What a line looks like, to people and to programs. In a process of its own, since it is its standard error that
 * counts.
 */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const module = new URL('../../dist/adapters/logs/winston-logger.js', import.meta.url).href;

function written(options: Record<string, unknown>, calls: string): string {
  const script = `import { createLogger } from ${JSON.stringify(module)};
    const logger = createLogger(${JSON.stringify({ level: 'info', color: false, ...options })});
    ${calls}
    logger.end(() => process.exit());`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
  expect(stdout).toBe('');
  return stderr;
}

const CALLS = `
  logger.debug('not at this level');
  logger.info('listens on 127.0.0.1:1', undefined);
  logger.warn('n3 is suspected', { event: 'peer.suspected', peer: 'n3' });
  logger.error('a fault', { stack: 'Error: a fault\\n    at somewhere' });`;

it('the text format prints time, level and message, and no stack', () => {
  expect(written({ format: 'text' }, CALLS).replaceAll(/\d\d:\d\d:\d\d\.\d{3}/g, 'TIME')).toBe(
    'TIME info listens on 127.0.0.1:1\nTIME warn n3 is suspected\nTIME error a fault\n',
  );
});

it('the text format prints the stack below the message at level debug', () => {
  const text = written({ format: 'text', level: 'debug' }, CALLS);
  expect(text).toContain('debug not at this level\n');
  expect(text).toMatch(/error a fault\nError: a fault\n {4}at somewhere\n$/);
});

it('text in colour has the level coloured', { tags: 'release' }, () => {
  expect(written({ format: 'text', color: true }, CALLS)).toContain('\u001b[');
});

it('a line that is logged after end() is dropped', () => {
  expect(written({ format: 'text' }, "setImmediate(() => logger.error('too late'));")).toBe('');
});

it('the JSON format prints one object per line, with all fields', () => {
  const lines = written({ format: 'json' }, CALLS).trim().split('\n');
  const [first, second, third] = lines.map((line) => JSON.parse(line) as Record<string, string>);
  expect(first).toEqual({ level: 'info', message: 'listens on 127.0.0.1:1', timestamp: first?.['timestamp'] });
  expect(first?.['timestamp']).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  expect(second).toMatchObject({ level: 'warn', event: 'peer.suspected', peer: 'n3' });
  expect(third).toMatchObject({ message: 'a fault', stack: 'Error: a fault\n    at somewhere' });
  expect(lines.length).toBe(3);
});

it('format tokens in a message stay text, and its fields are kept', { tags: 'release' }, () => {
  const messages = [...'scdjifoO%'].map((token) => `/data/100%${token} and %${token}`);
  const fields = { event: 'peer.bad-frame', peer: '%s', stack: 'at somewhere' };
  const calls = `for (const message of ${JSON.stringify(messages)}) logger.warn(message, ${JSON.stringify(fields)});`;
  const lines = written({ format: 'json' }, calls).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject(
    messages.map((message) => ({ level: 'warn', message, ...fields })),
  );
  const text = written({ format: 'text', level: 'debug' }, calls);
  for (const message of messages) expect(text).toContain(` warn ${message}\nat somewhere\n`);
});

it('a field does not change the message or the level', () => {
  const line = written({ format: 'json' }, "logger.warn('as given', { message: 'other', level: 'debug' });");
  expect(JSON.parse(line)).toMatchObject({ level: 'warn', message: 'as given' });
});

it('control characters in a message or field can neither forge a line nor drive a terminal', () => {
  const message = 'é\n12:00:00.000 info forged\r\u001b[2J\u009b\u007f\u2028\u202e';
  const calls = `const m = ${JSON.stringify(message)}; logger.warn(m, { peer: m, stack: m + '\\n    at somewhere' });`;
  const escaped = String.raw`é\u000a12:00:00.000 info forged\u000d\u001b[2J\u009b\u007f\u2028\u202e`;
  expect(written({ format: 'text', level: 'debug' }, calls)).toContain(
    `warn ${escaped}\n${escaped}\n    at somewhere\n`,
  );
  const line = written({ format: 'json' }, calls);
  expect(line).toMatch(/^[ -~é]+\n$/);
  expect(JSON.parse(line)).toMatchObject({ message, peer: message });
});

it('drops the lines beyond its backlog, and reports how many once the reader has caught up', () => {
  // A corked stream queues like one whose reader has stopped.
  const calls = `await new Promise(setImmediate);
    process.stderr.cork();
    for (let line = 0; line < 3000; line += 1) logger.info('x'.repeat(1000));
    process.stderr.uncork();
    await new Promise((done) => process.stderr.write('', done));
    logger.info('last');`;
  const lines = written({ format: 'json' }, calls).trim().split('\n');
  const kept = lines.length - 2;
  expect(kept).toBeLessThan(1100);
  expect(lines.slice(kept).map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { level: 'warn', event: 'log.dropped', dropped: 3000 - kept },
    { message: 'last' },
  ]);
});
