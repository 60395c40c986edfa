/**
 * Lists routes, metrics and JSON fields by querying real servers: a cluster of one, its spare, a server that waits for
 * its peers, a cluster of two that runs a register protocol, and a secured cluster of one.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { commandTable } from '../../../packages/cli/dist/command-table.js';
import type { OpenApiDocument } from './openapi.ts';
import { listOperations } from './openapi.ts';
import type { Program } from './program.ts';
import { run, TIMEOUT_MS, withServer } from './program.ts';

const POLL_MS = 50;
const AS_JSON = ['--json', '--timeout', `${TIMEOUT_MS}`];
/**
 * The flags that keep a busy machine from causing a suspicion, because a change that involves a suspected node is
 * refused.
 */
const PATIENT = ['--election-timeout', '5s'];

/** Results that the examples of the command table do not produce. Starts on an empty cluster. */
const CLIENT_SCRIPT = String.raw`
backup empty.kvorum
restore empty.kvorum
backup backups/
put user:{tag} 1
put \xff \xff
get \xff
cas \xff other next
where \xff
scan
keys
delete \xff
add \xff
level
mget \xff absent
delete \xff --prefix
txn 'put {t}a 1' 'add {t}n' 'get {t}a' 'delete {t}a'
txn 'check {t}n --absent'
lease list
no-such-command
node n9
`;

/** Their examples print no JSON, end the script, run a program, or run until they are stopped. */
const NOT_RUN = ['help', 'exit', 'watch', 'lock', 'elect'];

export async function listOutputs(kvorum: Program): Promise<string[]> {
  // A group reports its leases only while it has one, so the lease must outlast the server.
  const examples = commandTable
    .filter(({ name }) => !NOT_RUN.includes(name))
    .map(({ name, example }) => (name === 'lease' ? 'lease grant 1h' : example));
  const script = [CLIENT_SCRIPT, ...examples, 'timing on', 'put timed 1', 'get timed'].join('\n');
  writeFileSync(path.join(kvorum.cwd, 'users.csv'), 'key,value\n1,Anna\n');
  const formed = await withServer(
    kvorum,
    ['--cluster-size', '1', '--partitions', '12', '--data-dir', 'formed', ...PATIENT],
    async (address) => {
      await healthy(address);
      return [
        ...jsonFields(
          'json cluster finalize',
          JSON.parse(run(kvorum, ['cluster', 'finalize', '-s', address, ...AS_JSON])),
        ),
        ...clientFields(kvorum, address, script),
        ...revertFields(kvorum, address),
        ...(await httpSurface(address)),
        ...listOperations((await (await fetch(`http://${address}/v1/openapi.json`)).json()) as OpenApiDocument),
        ...inspectFields(kvorum, 'formed').filter((field) => field.endsWith('.usedBy')),
        ...(await changeFields(kvorum, address)),
      ];
    },
  );
  const forming = await withServer(kvorum, ['--data-dir', 'forming'], async (address) => [
    ...jsonFields('json client status', JSON.parse(run(kvorum, ['client', '-s', address, ...AS_JSON, 'status']))),
    ...(await httpSurface(address)),
  ]);
  const pair = await withServer(
    kvorum,
    ['--cluster-size', '2', '--protocol', 'abd', '--data-dir', 'first'],
    (address) =>
      withServer(kvorum, ['-s', address, '--data-dir', 'second'], async () => {
        await healthy(address);
        await clockMeasured(address);
        return httpSurface(address);
      }),
  );
  const tokens = await tokenFields(kvorum);
  // The partitions with tags may have moved to the added node.
  const tags = inspectFields(kvorum, 'spare').filter((field) => field.includes('.largestTags'));
  return [...formed, ...forming, ...pair, ...tokens, ...tags, ...inspectFields(kvorum, 'formed'), ...labFields(kvorum)];
}

/** Runs each command, such as `cluster add`, with `--json` and the `flags`. */
function commandFields(kvorum: Program, commands: readonly string[], flags: readonly string[]): string[] {
  return commands.flatMap((command) => {
    const words = command.split(' ');
    const output = run(kvorum, [...words, ...flags, ...AS_JSON]);
    return [...jsonFields(`json ${words.slice(0, 2).join(' ')}`, JSON.parse(output))];
  });
}

function changeFields(kvorum: Program, member: string): Promise<string[]> {
  return withServer(kvorum, ['-s', member, '--data-dir', 'spare', ...PATIENT], async (spare) => {
    const state = async () => ((await (await fetch(`http://${spare}/status`)).json()) as { state?: string }).state;
    while ((await state()) !== 'spare') await setTimeout(POLL_MS);
    const commands = [
      'cluster status',
      `cluster can-stop ${spare} --wait`,
      `cluster add ${spare} --yes`,
      'cluster set replication 1 --dry-run',
      'cluster set history --age 1h --keep-previous config/ --yes',
      'cluster purge history --dry-run',
      'cluster drain n2 --dry-run',
      'cluster rebalance --dry-run',
      'cluster cancel --dry-run',
    ];
    return commandFields(kvorum, commands, ['-s', member]);
  });
}

function tokenFields(kvorum: Program): Promise<string[]> {
  run(kvorum, ['security', 'init', 'certs', '--hosts', '127.0.0.1']);
  const hostFolder = ['--security-dir', path.join('certs', '127.0.0.1')];
  const commands = ['token create app --role writer --prefix app/ --expires 1d', 'token list', 'token revoke app'];
  return withServer(kvorum, ['--cluster-size', '1', '--data-dir', 'secured', ...hostFolder], (address) =>
    Promise.resolve(commandFields(kvorum, commands, ['-s', address, ...hostFolder])),
  );
}

/** Bounded by the lifetime of the server. */
async function healthy(address: string): Promise<void> {
  while (!(await fetch(`http://${address}/healthz`, { method: 'HEAD' })).ok) await setTimeout(POLL_MS);
}

/**
 * Waits until the node reports the clock offset of a peer, which takes one exchange with it. Bounded by the lifetime of
 * the server.
 */
async function clockMeasured(address: string): Promise<void> {
  while (!(await (await fetch(`http://${address}/status`)).text()).includes('"clockOffsetMs"'))
    await setTimeout(POLL_MS);
}

function labFields(kvorum: Program): Iterable<string> {
  const smallest = [
    '--protocols',
    'raft',
    '--nodes',
    '3',
    '--conflicts',
    '0',
    '--faults',
    'leader killed',
    '--seconds',
    '1',
  ];
  run(kvorum, ['lab', ...smallest, '--json', 'lab.json']);
  return jsonFields('json lab', JSON.parse(readFileSync(path.join(kvorum.cwd, 'lab.json'), 'utf8')));
}

function* clientFields(kvorum: Program, address: string, script: string): Iterable<string> {
  const output = run(kvorum, ['client', '-s', address, '--continue-on-error', ...AS_JSON], script);
  for (const line of output.trim().split('\n')) {
    const result = JSON.parse(line) as { command?: string };
    // The lines of an export name no command.
    yield* jsonFields(`json client ${result.command ?? ('error' in result ? 'error' : 'export')}`, result);
  }
}

function revertFields(kvorum: Program, address: string): Iterable<string> {
  const written = run(kvorum, ['client', '-s', address, ...AS_JSON, 'put', 'reverted', '1']);
  const { version } = JSON.parse(written) as { version: number };
  return clientFields(
    kvorum,
    address,
    `put reverted \\xff\ndelete reverted\nrevert reverted ${version}\nhistory reverted`,
  );
}

function inspectFields(kvorum: Program, directory: string): string[] {
  return [...jsonFields('json server inspect', JSON.parse(run(kvorum, ['server', 'inspect', directory, '--json'])))];
}

/** The server names its routes in the answer to an unknown path. */
async function httpSurface(address: string): Promise<string[]> {
  const get = (route: string): Promise<Response> =>
    fetch(`http://${address}${route}`, { headers: { connection: 'close' } });
  const notFound = (await (await get('/no-such-route')).json()) as { error: string };
  const found = [...jsonFields('json 404', notFound)];
  for (const route of notFound.error.match(/\/[\w/-]+/g) ?? []) {
    let response = await get(`${route}?verbose`);
    // A server that has stalled fails this probe, with further fields, until its next timer runs.
    while (route === '/livez' && !response.ok) response = await get(`${route}?verbose`);
    const body = await response.text();
    if (response.status === 404) continue;
    found.push(`route ${route}`);
    if (response.headers.get('content-type')?.includes('json'))
      found.push(...jsonFields(`json ${route}`, JSON.parse(body)));
    for (const [, metric = ''] of body.matchAll(/^# TYPE (kvorum_.*)$/gm)) found.push(`metric ${metric}`);
  }
  return found;
}

/** Yields the path of every field in the notation of jq, such as `.groups[].leader`. */
export function* jsonFields(source: string, value: unknown, parent = ''): Iterable<string> {
  if (Array.isArray(value)) {
    for (const element of value) yield* jsonFields(source, element, `${parent}[]`);
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, field] of Object.entries(value)) {
      yield `${source} ${parent}.${key}`;
      yield* jsonFields(source, field, `${parent}.${key}`);
    }
  }
}
