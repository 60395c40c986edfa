/** Every setting that takes a duration, in every program, against the same spellings. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Command } from 'commander';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { parseLevel } from '@kvorum/client';
import { simulateCommand } from '../../../simulations/src/cli/flags.ts';
import { labCommand } from '../../../simulations/src/lab/flags.ts';
import { parseExpiry } from '../../cli/src/access/expiry.ts';
import { parseHistoryChange } from '../../cli/src/cluster/history-commands.ts';
import { commandTable, parseCommand } from '../../cli/src/command-table.ts';
import { parseTimeout } from '../../cli/src/arguments/flag-values.ts';
import { parseInvocation } from '../../cli/src/program.ts';
import { shellWord } from '../../cli/src/text/words.ts';
import type { Parameter } from '../../http/src/parameters.ts';
import { timeout } from '../../http/src/parameters.ts';
import { leaseTtl } from '../../http/src/routes/leases.ts';
import { expiryQuery } from '../../http/src/routes/options.ts';
import { loadProgram } from '../../maelstrom/src/programs/index.ts';
import { parseFlags as parseWorkbenchFlags } from '../../maelstrom/src/workbench/flags.ts';
import { main as security } from '../../security/src/main.ts';
import { serverOptions, variableOf } from '../../server/src/config/options.ts';
import { parseFlags } from '../../server/src/config/flags.ts';
import { parseDelay } from '../src/cluster-file.ts';

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
const spellings = {
  '250ms': 250,
  '1s500ms': 1500,
  '10s': 10 * SECOND,
  '1h30m': 1.5 * HOUR,
  '1.5h': 1.5 * HOUR,
  '30d': 30 * DAY,
};

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-durations-'));
afterAll(() => rmSync(directory, { recursive: true }));
beforeEach(() => {
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockReturnValue(true);
  vi.spyOn(process, 'exit').mockImplementation(() => {
    throw new Error('refused');
  });
});
afterEach(() => vi.restoreAllMocks());

/** Returns milliseconds. Throws, or returns no number, for a text that is refused. */
type Read = (text: string) => unknown;

interface Rule {
  readonly min?: number;
  readonly max?: number;
  /** The milliseconds of a bare 1. */
  readonly bare?: number;
  /** Only multiples are valid. */
  readonly step?: number;
}

const field = (object: unknown, name: string): unknown => (object as Record<string, unknown>)[name];

function command(line: string, name: string): Read {
  return (text) => field(parseCommand(line.split(' ').map((word) => shellWord(word === '%' ? text : word))), name);
}

function http(parameter: Parameter<number>): Read {
  return (text) => parameter.parse(Buffer.from(text), 'name');
}

function simulation(create: () => Command, name: string, unitMs: number): Read {
  return (text) =>
    Number(
      create()
        .parse([`--${name}=${text}`], { from: 'user' })
        .opts()[name],
    ) * unitMs;
}

const server = (flags: string[], env = {}) => parseFlags(['node', 'server', ...flags], env);
const workbench = (flag: string) => parseWorkbenchFlags(['-w', 'echo', '--nemesis', 'partition', flag]).run;

const serverRules: Record<string, [string, Rule]> = {
  'dead-after': ['deadAfterMs', { min: SECOND, max: 365 * DAY }],
  'scrub-interval': ['scrubIntervalMs', { min: SECOND, max: 365 * DAY }],
  'shutdown-delay': ['shutdownDelayMs', { max: HOUR }],
  'heartbeat-round': ['heartbeatRoundMs', { max: MINUTE, bare: 1 }],
  'election-timeout': ['electionTimeoutMs', { max: 10 * MINUTE, bare: 1 }],
  'redis-wait': ['redisWaitMs', { max: HOUR }],
  'http-keep-alive': ['httpIdleMs', { min: SECOND, max: DAY }],
};

const serverSettings = serverOptions
  .filter(({ kind }) => kind === 'duration')
  .flatMap((option): [string, Read, Rule][] => {
    const [name, rule] = serverRules[option.name] ?? expect.unreachable(`add ${option.name} to serverRules`);
    const fromFile: Read = (text) => {
      const file = path.join(directory, 'kvorum.toml');
      writeFileSync(file, `${option.name} = ${/^\d+$/.test(text) ? text : `"${text}"`}`);
      return field(server(['--config', file]), name);
    };
    return [
      [`server --${option.name}`, (text) => field(server([`--${option.name}=${text}`]), name), rule],
      [variableOf(option), (text) => field(server([], { [variableOf(option)]: text }), name), rule],
      [`${option.name} in a file`, fromFile, rule],
    ];
  });

const lease: Rule = { min: SECOND, max: DAY };
const seconds: Rule = { bare: SECOND, step: SECOND };
const delay: Rule = { max: 10 * SECOND, bare: 1 };

const settings: [string, Read, Rule][] = [
  ['client --timeout', (text) => parseInvocation([`--timeout=${text}`]).timeoutMs, { bare: 1 }],
  ['cluster and token --timeout', parseTimeout, { bare: 1 }],
  ['token create --expires', (text) => parseExpiry(text, 0), {}],
  ['get --timeout', command('get k --timeout %', 'timeoutMs'), { bare: 1 }],
  ['bounded:', (text) => field(parseLevel(`bounded:${text}`), 'ageMsMax'), { max: DAY, bare: 1 }],
  ...['put k v', 'cas k a b', 'add k'].map((line): [string, Read, Rule] => [
    `${line.split(' ')[0]} --ttl`,
    (text) => field(command(`${line} --ttl %`, 'expiry')(text), 'ttlMs'),
    {},
  ]),
  ['backup --every', command('backup d --every %', 'everyMs'), { min: SECOND }],
  ['backup --keep', command('backup d --keep %', 'keepMs'), {}],
  ['prune --older-than', command('prune d --older-than %', 'ageMs'), {}],
  ['touch', command('touch k %', 'ttlMs'), {}],
  ['history --since', command('history k --since %', 'sinceMs'), {}],
  ['cluster set history --age', (age) => parseHistoryChange({ age }).ageMs, { min: SECOND }],
  ['lease grant', command('lease grant %', 'ttlMs'), lease],
  ['lock --ttl', command('lock l --ttl %', 'ttlMs'), lease],
  ['lock --wait', command('lock l --wait %', 'waitMs'), {}],
  ['lock --kill-after', command('lock l --kill-after %', 'killAfterMs'), {}],
  ['elect --ttl', command('elect e v --ttl %', 'ttlMs'), lease],
  ['elect --wait', command('elect e v --wait %', 'waitMs'), {}],
  ['elect --kill-after', command('elect e v --kill-after %', 'killAfterMs'), {}],
  ...serverSettings,
  ['server --peer-delay', (text) => server([`--peer-delay=a:1=${text}`]).peerDelays[0]?.ms, { max: MINUTE, bare: 1 }],
  ['HTTP timeout', http(timeout), { max: 5 * MINUTE }],
  ['HTTP ttl of a key', http(expiryQuery.ttl), {}],
  ['HTTP ttl of a lease', http(leaseTtl), lease],
  ['simulate --seconds', simulation(() => simulateCommand([]), 'seconds', SECOND), seconds],
  ['lab --seconds', simulation(labCommand, 'seconds', SECOND), seconds],
  ['lab --delay', simulation(labCommand, 'delay', 1), delay],
  ['a delay in a cluster file', parseDelay, delay],
  ['maelstrom --time-limit', (text) => workbench(`--time-limit=${text}`).timeLimitMs, { max: 1e9, bare: SECOND }],
  ['maelstrom --latency', (text) => workbench(`--latency=${text}`).latency.ms, { max: 1e9, bare: 1 }],
  [
    'maelstrom --nemesis-interval',
    (text) => workbench(`--nemesis-interval=${text}`).nemesisIntervalMs,
    { max: 1e9, bare: SECOND },
  ],
];

function attempt(read: Read, text: string): unknown {
  try {
    return read(text) ?? 'refused';
  } catch {
    return 'refused';
  }
}

describe.each(settings)('%s', (_name, read, { min = 0, max = Infinity, bare, step = 1 }) => {
  it('accepts every duration format within its range, and a bare number only if it has a default unit', () => {
    for (const [text, ms] of Object.entries(spellings))
      expect(attempt(read, text), text).toBe(ms >= min && ms <= max && ms % step === 0 ? ms : 'refused');
    expect(attempt(read, '2000')).toBe(bare === undefined ? 'refused' : 2000 * bare);
    for (const text of ['-10s', '10sec', '1m30', 's', `${'9'.repeat(400)}x`])
      expect(attempt(read, text), text).toBe('refused');
  });
});

it('the tested settings include every duration flag of the commands', () => {
  const flags = commandTable.flatMap(({ name, flags }) =>
    flags.filter(({ value }) => value === 'DURATION').map((flag) => `${name} ${flag.name}`),
  );
  expect(settings.map(([name]) => name)).toEqual(expect.arrayContaining(flags));
});

it('settings accept their special duration formats, such as "100 ms", "0.5" and "off"', () => {
  expect(['100 ms', '0.5', '0.1 s'].map(parseDelay)).toEqual([100, 0.5, 100]);
  expect(server(['--peer-delay=a:1=0.5']).peerDelays[0]?.ms).toBe(0.5);
  expect(server(['--shutdown-delay=0', '--dead-after=off'])).toMatchObject({ shutdownDelayMs: 0, deadAfterMs: 0 });
  expect(workbench('--time-limit=0.5').timeLimitMs).toBe(500);
});

it('maelstrom --within and --report-window take durations', async () => {
  await loadProgram('broadcast', ['--within', '1.5s']);
  await expect(loadProgram('broadcast', ['--within', '10s'])).rejects.toThrow('from 1 to 3000');
  const { reportWindow } = parseWorkbenchFlags(['-w', 'echo', '--report', 'x', '--report-window', '500ms..1m']);
  expect(reportWindow).toEqual({ fromMs: 500, toMs: MINUTE });
});

it('security --days takes a duration of whole days', async () => {
  const init = (days: string) => security(['init', path.join(directory, days), '--hosts', 'db1', '--days', days]);
  expect([await init('36h'), await init('29d24h')]).toEqual([1, 0]);
  const { validTo } = new X509Certificate(readFileSync(path.join(directory, '29d24h', 'db1', 'node.crt')));
  expect(Math.round((Date.parse(validTo) - Date.now()) / DAY)).toBe(30);
});
