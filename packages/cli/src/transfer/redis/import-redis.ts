/**
 * The command `import` with the URL of a Redis server: lists its keys, copies them, and reads them all again to find
 * those that changed.
 *
 * State: for each copied key its digest and expiry, in a sorter; for each kind of finding a count and the first few
 * keys.
 */
import { KvorumError } from '@kvorum/common';
import type { Entry } from '@kvorum/redis/internal';
import { LeftOut, missingCommands, openTarget, toBytes, writeKey } from '@kvorum/redis/internal';
import { pluralize } from '@kvorum/common/internal';
import type { CommandContext } from '../../command.ts';
import { layoutOf } from '../../command.ts';
import type { ImportCommand } from '../options.ts';
import type { Report } from '../../output/report.ts';
import { escapeControls } from '../../text/terminal-text.ts';
import { quote } from '../entry.ts';
import { explainPartial, report } from '../import-keys.ts';
import { Tally } from '../write-entries.ts';
import { explainFailure } from './explain-failure.ts';
import { FileSorter } from '../../scratch/file-sorter.ts';
import { parseRedisUrl } from './parse-url.ts';
import { Servers, shardsText } from './servers.ts';
import type { Found, Listed } from './source.ts';
import { Source } from './source.ts';
import { tlsOptions } from './tls-options.ts';

const NAMED_KEYS_MAX = 20;
/** How far the source's clock may drift from ours during an import. */
const DRIFT_MS = 1000;

/** One server, with the keys that it listed and the states in which they were copied. */
interface Shard {
  readonly source: Source;
  readonly listed: FileSorter;
  readonly copied: FileSorter;
}

export async function importRedis(command: ImportCommand, context: CommandContext): Promise<Report> {
  const { client, timeoutMs, signal } = context;
  const url = parseRedisUrl(command.file);
  const servers = new Servers({ url, tls: await tlsOptions(url), oneShard: command.oneShard, timeoutMs, signal });
  const layout = await layoutOf(context);
  const target = await openTarget(layout, { ...command, client, timeoutMs, signal, newSorter: () => new FileSorter() });
  const prefix = Buffer.from(command.keyPrefix).toString('latin1');
  const tally = new Tally();
  const shards: Shard[] = [];
  const counts = { leftOut: 0, gone: 0, changed: 0 };
  const findings = new Map<string, { count: number; readonly names: string[]; readonly isOmission: boolean }>();
  let [total, stage] = [0, 'listing keys'];
  const show = (detail?: string, key?: Listed): void =>
    context.onProgress(`import: ${stage}${detail ? `; ${detail}` : ''}${key ? ` for ${nameOf(key)}` : ''}`);
  const advance = (done: number, verb = ''): void => {
    stage = `${verb}${done} of ${pluralize(Math.max(done, total), 'key')} (${Math.floor((100 * done) / Math.max(done, total, 1))}%)`;
    show();
  };

  /** Without a `kind`, the key was copied but lacks some of its data. */
  function note(key: Listed, text: string, kind?: keyof typeof counts): void {
    const finding = findings.get(text) ?? { count: 0, names: [], isOmission: kind !== 'gone' };
    finding.count += 1;
    if (finding.count <= NAMED_KEYS_MAX) finding.names.push(nameOf(key));
    findings.set(text, finding);
    if (kind !== undefined) counts[kind] += 1;
  }

  async function write(source: Source, key: Listed, found: Found): Promise<void> {
    if (found instanceof LeftOut) throw found;
    const onProgress = (pages: number) => show(`${pages} pages written`, key);
    const named = { ...key, name: prefix + key.name };
    const outcome = found && (await writeKey(target, { ...found, ...named, expiryMs: found.expiryMs[0], onProgress }));
    if (!found || !outcome || outcome === 'expired') return note(key, 'expired or vanished before the copy', 'gone');
    const quoteKey = () => nameOf({ ...key, name: named.name.slice(context.namespace.length) });
    tally.count(outcome, quoteKey, found.expiryMs[0] < Infinity);
    if (found.hasConsumerGroups && !found.content.hasGroups)
      note(key, 'had consumer groups, which were left out (the source must allow XINFO and XPENDING)');
    if (found.hasConsumerGroups === undefined)
      note(key, 'may have had consumer groups or a later last id; the source refuses XINFO');
    if (await source.hasFieldTtls(key, found.content)) note(key, 'had fields with a TTL, which never expire here');
  }

  async function copy(source: Source, key: Listed, found: Found): Promise<Entry> {
    await write(source, key, found).catch((error: unknown) => {
      if (error instanceof LeftOut) return note(key, `left out, because ${error.message}`, 'leftOut');
      if (!(error instanceof KvorumError)) throw error;
      const { code, detail, outcome, symptom } = error;
      throw new KvorumError(code, `key ${nameOf(key)}: ${detail}`, { cause: error, outcome, symptom });
    });
    return [key.entry[0], stateOf(found).join(' ')];
  }

  function compare(key: Listed, found: Found): void {
    if (hasChanged(key.entry[1], found)) note(key, 'changed at the source, so the copy is not exact', 'changed');
  }

  async function listAll(): Promise<void> {
    for (const connection of await servers.open())
      shards.push({
        source: new Source(connection, show),
        listed: new FileSorter(),
        copied: new FileSorter(),
      });
    for (const { source, listed } of shards) {
      total += await source.list(listed, url.database);
      // Memory must not grow with the number of shards.
      if (shards.length > 1) await listed.spill();
    }
  }

  async function copyAll(): Promise<void> {
    advance(0);
    for (const { source, listed, copied } of shards) {
      for await (const states of source.read(listed, (key, found) => copy(source, key, found))) {
        await copied.add(states);
        advance(tally.done + counts.leftOut + counts.gone);
      }
      if (shards.length > 1) await copied.spill();
    }
  }

  async function verifyAll(): Promise<void> {
    let done = 0;
    advance(done, 'verified ');
    for (const { source, copied } of shards) {
      await source.list(copied, url.database);
      for await (const { length } of source.read(copied, compare)) {
        done += length;
        advance(done, 'verified ');
      }
    }
    await servers.refuseResharding();
  }

  let isWriting = false;
  let earlyWarnings: string[];
  signal.addEventListener('abort', servers.close);
  try {
    await listAll();
    earlyWarnings = await commandWarnings(shards);
    for (const warning of earlyWarnings) context.output.notice(warning);
    isWriting = !command.dryRun && total > 0;
    await copyAll();
    if (!command.dryRun) await verifyAll();
  } catch (error) {
    const cause = signal.aborted
      ? new KvorumError('cancelled', 'the import was cancelled')
      : explainFailure(error, isWriting && tally.written > 0);
    throw isWriting ? explainPartial(cause, tally, total) : cause;
  } finally {
    signal.removeEventListener('abort', servers.close);
    servers.close();
    await Promise.allSettled(shards.flatMap(({ listed, copied }) => [listed.close(), copied.close()]));
  }
  const warnings = [
    ...earlyWarnings,
    ...servers.warnings,
    ...new Set(shards.flatMap(({ source }) => [...source.warnings])),
  ];
  const omissions = [...servers.omissions, ...new Set(shards.flatMap(({ source }) => [...source.omissions]))];
  for (const [text, { count, names, isOmission }] of findings)
    (isOmission ? omissions : warnings).push(
      `${pluralize(count, 'key')} ${text}: ${names.sort().join(', ')}${count > names.length ? ' and more' : ''}`,
    );
  const escapeAll = (texts: readonly string[]): string[] => texts.map((text) => escapeControls(text));
  const parsed = { format: 'redis', warnings: escapeAll(warnings), omissions: escapeAll(omissions) };
  const result = report({ ...command, file: url.shown }, parsed, tally, counts);
  const { json, lines = [], notices = [] } = result;
  return {
    ...result,
    json: { ...json, shards: servers.shards },
    lines: lines.map((line) => (servers.shards ? `${line}, ${shardsText(servers.shards)}` : line)),
    notices: notices.filter((notice) => !earlyWarnings.includes(notice)),
  };
}

async function commandWarnings(shards: readonly Shard[]): Promise<string[]> {
  const stats = await Promise.all(shards.map(({ source }) => source.commandStats()));
  const names = escapeControls(missingCommands(stats.join('\n')).join(', '));
  if (names === '') return [];
  return [`the source has served commands that Kvorum lacks: ${names}; check that your programs do not need them`];
}

function nameOf({ database, name }: Listed): string {
  return quote(toBytes(name)) + (database === 0 ? '' : ` (database ${database})`);
}

function stateOf(found: Found): [digest: string, earliestMs: number, latestMs: number] {
  if (found === undefined) return ['', 0, 0];
  return found instanceof LeftOut ? ['unread', 0, 0] : [found.content.digest, ...found.expiryMs];
}

/**
 * Whether a key differs from its `former` state, which is empty if the first listing lacked it. An expiry is no change.
 */
function hasChanged(former: string, found: Found): boolean {
  const [formerDigest, from, to] = former.split(' ');
  if (found === undefined) return Number(from) > Date.now() + DRIFT_MS;
  const [digest, earliestMs, latestMs] = stateOf(found);
  return digest !== formerDigest || earliestMs > Number(to) + DRIFT_MS || latestMs < Number(from) - DRIFT_MS;
}
