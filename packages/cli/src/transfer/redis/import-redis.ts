/**
 * The command `import` with the URL of a Redis server: lists its keys, copies them, and reads them all again to find those that changed.
 *
 * State: for each copied key its digest and expiry, in a sorter; for each kind of finding a count and the first few keys.
 */
import { KvorumError } from '@kvorum/common';
import type { Entry } from '@kvorum/redis/internal';
import { LeftOut, openTarget, Refusal, toBytes, writeKey } from '@kvorum/redis/internal';
import { counted } from '../../text/counted.ts';
import type { CommandContext } from '../../command.ts';
import { layoutOf } from '../../command.ts';
import type { ImportCommand } from '../options.ts';
import type { Report } from '../../output/report.ts';
import { escapeControls } from '../../text/terminal-text.ts';
import { quote } from '../entry.ts';
import { explainPartial, report, requireHiddenKeys } from '../import-keys.ts';
import { Tally } from '../write-entries.ts';
import { Connection } from './connection.ts';
import { FileSorter } from './file-sorter.ts';
import type { Found, Listed } from './source.ts';
import { Source } from './source.ts';
import { parseRedisUrl } from '../../arguments/redis-url.ts';

const NAMED_KEYS_MAX = 20;
/** How far the source's clock may drift from ours during an import. */
const DRIFT_MS = 1000;
const PASSWORD_VARIABLE = 'REDISCLI_AUTH';

export async function importRedis(command: ImportCommand, context: CommandContext): Promise<Report> {
  const { client, timeoutMs, signal } = context;
  const url = parseRedisUrl(command.file);
  const layout = await layoutOf(context);
  requireHiddenKeys(layout, 'an import from Redis');
  const target = await openTarget(layout, { ...command, client, timeoutMs, signal, newSorter: () => new FileSorter() });
  const prefix = Buffer.from(command.keyPrefix).toString('latin1');
  const [tally, listed, copied] = [new Tally(), new FileSorter(), new FileSorter()];
  const counts = { leftOut: 0, gone: 0, changed: 0 };
  const findings = new Map<string, { count: number; readonly names: string[] }>();
  let [total, stage] = [0, 'listing keys'];
  const show = (detail?: string, key?: Listed): void =>
    context.onProgress(`import: ${stage}${detail ? `; ${detail}` : ''}${key ? ` for ${nameOf(key)}` : ''}`);
  const advance = (done: number, verb = ''): void => {
    stage = `${verb}${done} of ${counted(Math.max(done, total), 'key')} (${Math.floor((100 * done) / Math.max(done, total, 1))}%)`;
    show();
  };

  function note(key: Listed, text: string, kind?: keyof typeof counts): void {
    const finding = findings.get(text) ?? { count: 0, names: [] };
    if ((finding.count += 1) <= NAMED_KEYS_MAX) finding.names.push(nameOf(key));
    findings.set(text, finding);
    if (kind !== undefined) counts[kind] += 1;
  }

  async function write(key: Listed, found: Found): Promise<void> {
    if (found instanceof LeftOut) throw found;
    const onProgress = (pages: number) => show(`${pages} pages written`, key);
    const named = { ...key, name: prefix + key.name };
    const outcome = found && (await writeKey(target, { ...found, ...named, expiryMs: found.expiryMs[0], onProgress }));
    if (!found || !outcome || outcome === 'expired') return note(key, 'expired or vanished before the copy', 'gone');
    tally.count(outcome, () => nameOf(named), found.expiryMs[0] < Infinity);
    if (found.hasConsumerGroups) note(key, 'had consumer groups, which were left out');
    if (found.hasConsumerGroups === undefined)
      note(key, 'may have had consumer groups or a later last id; the source refuses XINFO');
    if (await source.hasFieldTtls(key, found.content)) note(key, 'had fields with a TTL, which never expire here');
    if (found.content.whole?.startsWith('HYLL')) note(key, 'held a HyperLogLog, which is only a string here');
  }

  async function copy(key: Listed, found: Found): Promise<Entry> {
    await write(key, found).catch((error: unknown) => {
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

  const connection = new Connection(
    { ...url, password: url.password || (process.env[PASSWORD_VARIABLE] ?? '') },
    timeoutMs,
  );
  const source = new Source(connection, show);
  if (url.password)
    source.warnings.add(`a shell or npx may reveal a password in the URL; set ${PASSWORD_VARIABLE} instead`);
  signal.addEventListener('abort', connection.close);
  try {
    signal.throwIfAborted();
    await connection.open();
    total = await source.list(listed, url.database);
    advance(0);
    for await (const states of source.read(listed, copy)) {
      await copied.add(states);
      advance(tally.done + counts.leftOut + counts.gone);
    }
    if (!command.dryRun) {
      let done = 0;
      advance(done, 'verified ');
      await source.list(copied, url.database);
      for await (const { length } of source.read(copied, compare)) advance((done += length), 'verified ');
    }
  } catch (error) {
    const cause = signal.aborted ? new KvorumError('cancelled', 'the import was cancelled') : explain(error, url.shown);
    throw command.dryRun || total === 0 ? cause : explainPartial(cause, tally, total);
  } finally {
    signal.removeEventListener('abort', connection.close);
    connection.close();
    await Promise.all([listed.close(), copied.close()]);
  }
  const warnings = [...source.warnings];
  for (const [text, { count, names }] of findings)
    warnings.push(
      `${counted(count, 'key')} ${text}: ${names.sort().join(', ')}${count > names.length ? ' and more' : ''}`,
    );
  const parsed = { format: 'redis', warnings: warnings.map((warning) => escapeControls(warning)) };
  return report({ ...command, file: url.shown }, parsed, tally, counts);
}

function nameOf({ database, name }: Listed): string {
  return quote(toBytes(name)) + (database === 0 ? '' : ` (database ${database})`);
}

function stateOf(found: Found): [digest: string, earliestMs: number, latestMs: number] {
  if (found === undefined) return ['', 0, 0];
  return found instanceof LeftOut ? ['unread', 0, 0] : [found.content.digest, ...found.expiryMs];
}

/** Whether a key differs from its `former` state, which is empty if the first listing lacked it. An expiry is no change. */
function hasChanged(former: string, found: Found): boolean {
  const [formerDigest, from, to] = former.split(' ');
  if (found === undefined) return Number(from) > Date.now() + DRIFT_MS;
  const [digest, earliestMs, latestMs] = stateOf(found);
  return digest !== formerDigest || earliestMs > Number(to) + DRIFT_MS || latestMs < Number(from) - DRIFT_MS;
}

function explain(error: unknown, url: string): unknown {
  if (!(error instanceof Refusal)) return error;
  const text = `${url} answered: ${escapeControls(error.message).replace(/\.$/, '')}`;
  if (/^(?:NOAUTH|WRONGPASS)/.test(error.message))
    return new KvorumError('forbidden', `${text}; put its password in the variable ${PASSWORD_VARIABLE}`);
  return new KvorumError(error.message.startsWith('NOPERM') ? 'forbidden' : 'unavailable', text);
}
