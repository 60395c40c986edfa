/** Backups in folders and buckets: encryption, pruning, the choice of a backup, the agent, and a store's faults. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import timers from 'node:timers/promises';
import { Decrypter, Encrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import fc from 'fast-check';
import { afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { beginRestoresAtVersion8 } from '@kvorum/test-support/core/old-restores';
import { KvorumError, verifyBackup } from '@kvorum/client';
import { newClient, refuseConnections, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { MockCredentials } from '@kvorum/test-support/cli/mock-credentials';
import { MockS3, refuse } from '@kvorum/test-support/cli/mock-s3';
import { fixturePath } from '@kvorum/test-support/fixture';
import { systemError } from '@kvorum/test-support/system-error';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { until } from '@kvorum/test-support/until';
import { decrypted, encrypted } from '../../src/backup/age/streams.ts';
import { Folder } from '../../src/backup/folder.ts';
import { newName, parseName } from '../../src/backup/names.ts';
import { beyondOwnKeep, expiredAmong } from '../../src/backup/retention.ts';
import { S3Place } from '../../src/backup/s3/s3-place.ts';
import { Series } from '../../src/backup/series.ts';

const HOUR = 3_600_000;
const YEAR = 8760 * HOUR;
const FIXTURE = fixturePath('backup-folder');
const KEY_FILE = join(FIXTURE, 'identity.txt');
const identity = /^AGE.*/m.exec(fs.readFileSync(KEY_FILE, 'utf8'))![0];
const recipient = await identityToRecipient(identity);

const { cluster, run, begin } = useCluster();
beforeAll(() => cluster().client.put('a', 'confidential'));
afterEach(() => vi.restoreAllMocks());

const backupsIn = (folder: string) => fs.readdirSync(folder).filter(parseName).sort();
const sequencesIn = (folder: string) => backupsIn(folder).map((name) => parseName(name)!.sequence);
const nameOf = (sequence: number, timeMs = 0, clusterId = cluster().client.layout!.clusterId) =>
  newName({ clusterId, sequence, timeMs, isEncrypted: false });

/** A folder with a good backup for each offset from now. */
const folderWith = (...hours: number[]) => folderOf([], hours);
/** Likewise, with backups that were taken with this --keep. */
const folderKeeping = (keep: string, ...hours: number[]) => folderOf(['--keep', keep], hours);

async function folderOf(flags: string[], hours: number[]): Promise<string> {
  const folder = temporaryDirectory();
  await run(['backup', folder, ...flags]);
  const original = join(folder, backupsIn(folder)[0]!);
  const names = hours.map((offset, index) => nameOf(index + 1, Date.now() + offset * HOUR));
  for (const ending of ['', '.checked']) {
    for (const name of names) fs.copyFileSync(original + ending, join(folder, name + ending));
    fs.rmSync(original + ending);
  }
  return folder;
}

describe('encryption', () => {
  const open = (bytes: Uint8Array) => buffer(decrypted(Readable.from([bytes]), [identity]));

  test.each([0, 1, 65_536, 65_537, 131_072])(
    '%i bytes are exchanged with the age library both ways',
    async (length) => {
      const plain = randomBytes(length);
      const decrypter = new Decrypter();
      decrypter.addIdentity(identity);
      const ours = await buffer(encrypted(Readable.from([plain.subarray(0, 7), plain.subarray(7)]), [recipient]));
      expect(plain.equals(await decrypter.decrypt(ours))).toBe(true);
      const encrypter = new Encrypter();
      encrypter.addRecipient(recipient);
      expect(plain.equals(await open(await encrypter.encrypt(plain)))).toBe(true);
    },
  );

  test('a file that is cut, even between chunks, or extended is refused', async () => {
    const whole = await buffer(encrypted(Readable.from([randomBytes(65_537)]), [recipient]));
    for (const end of [30, 170, 184, -17, -1]) await expect(open(whole.subarray(0, end))).rejects.toThrow('truncated');
    await expect(open(Buffer.concat([whole, Buffer.of(0)]))).rejects.toThrow('damaged');
  });

  test('each of two recipients opens the file, and a wrong or missing key is named', async () => {
    const [file, second] = ['backup', 'key'].map((name) => join(temporaryDirectory(), name));
    const other = await generateIdentity();
    fs.writeFileSync(second, `\ufeff# saved on Windows\r\n${other}\r\n`, 'utf16le');
    await run(['backup', file, '--recipient', recipient, '--recipient', await identityToRecipient(other)]);
    expect(fs.readFileSync(file, 'latin1')).not.toContain('confidential');
    for (const key of [KEY_FILE, second])
      expect((await run(['verify', file, '--identity', key])).out).toMatch(/^OK 1 key/);
    expect(await run(['verify', file])).toMatchObject({ status: 1, err: expect.stringContaining('--identity FILE') });
    expect((await run(['verify', FIXTURE, '--identity', second])).err).toContain('encrypted for another key');
  });

  test('verify and both kinds of restore refuse an unencrypted backup with --identity', async () => {
    const folder = await folderWith(-1);
    const client = await newClient();
    for (const words of [['verify'], ['restore'], ['restore', '--prefix', 'a']])
      expect(await run([...words, folder, '--identity', KEY_FILE], { client })).toEqual({
        status: 1,
        out: '',
        err: expect.stringMatching(/not encrypted.*omit --identity/),
      });
    expect(await client.count()).toBe(0);
    for (const words of [[folder], [FIXTURE, '--identity', KEY_FILE]])
      expect((await run(['verify', ...words])).err).not.toContain('not encrypted');
  });

  test('a misplaced or mistyped key is refused and not shown', async () => {
    const folder = temporaryDirectory();
    const mistyped = join(folder, 'key');
    fs.writeFileSync(mistyped, identity.slice(0, -1));
    const commands = [
      ...['', identity, KEY_FILE, recipient.slice(0, -1)].map((key) => ['backup', folder, '--recipient', key]),
      ...[identity, mistyped].map((key) => ['verify', FIXTURE, '--identity', key]),
    ];
    for (const words of commands)
      expect(await run(words)).toEqual({
        status: 1,
        out: '',
        err: expect.not.stringContaining(identity.slice(20, 40)),
      });
    expect(backupsIn(folder)).toEqual([]);
  });

  test('the encrypted fixture restores, and its receipt is accepted', async () => {
    const client = await newClient();
    expect((await run(['restore', FIXTURE, '--identity', KEY_FILE], { client })).status).toBe(0);
    expect((await run(['get', 'greeting'], { client })).out).toBe('hello\n');
    const series = new Series(
      new Folder(FIXTURE, new AbortController().signal),
      parseName(backupsIn(FIXTURE)[0]!)!.clusterId,
    );
    expect(await series.isGood((await series.list())[0]!, { onProgress: vi.fn(), print: vi.fn() })).toBe(true);
  });
});

/** Makes a file behave as an immutable one. */
function failUnlink(file: string): void {
  const { unlink } = fs.promises;
  vi.spyOn(fs.promises, 'unlink').mockImplementation((path) =>
    path === file ? Promise.reject(systemError('EPERM', 'unlink')) : unlink(path),
  );
}

describe('pruning', () => {
  test.each([
    ['', [1, 5, 6, 7]],
    ['.checked', [5, 6, 7]],
  ])('skips only the file "*%s" that cannot be deleted, and deletes it next time', async (ending, left) => {
    const folder = await folderKeeping('1s', -6, -5, -4, -3, -2, -1);
    const stuck = join(folder, backupsIn(folder)[0]! + ending);
    failUnlink(stuck);
    expect(await run(['backup', folder, '--keep', '1s'])).toEqual({
      status: 4,
      out: expect.stringContaining(`pruned ${7 - left.length} backups`),
      err: expect.stringContaining(`cannot delete ${stuck}: permission denied`),
    });
    expect(sequencesIn(folder)).toEqual(left);
    vi.restoreAllMocks();
    await run(['backup', folder, '--keep', '1s']);
    expect([sequencesIn(folder), fs.readdirSync(folder).length]).toEqual([[6, 7, 8], 6]);
  });

  test.each([
    ['a longer --keep', ['--keep', '365d'], '1s', [1, 2, 3, 4, 5, 6, 7]],
    ['no --keep', [], '1s', [1, 2, 3, 4, 5, 6, 7]],
    ['a shorter --keep', ['--keep', '4h30m'], '365d', [3, 4, 5, 6, 7]],
  ])('lets backups with %s obey their own', async (_, flags, keep, left) => {
    const folder = await folderOf(flags, [-6, -5, -4, -3, -2, -1]);
    expect(await run(['backup', folder, '--keep', keep, '--recipient', recipient])).toMatchObject({ status: 0 });
    expect(sequencesIn(folder)).toEqual(left);
  });

  test('keeps the backups of each schedule in a shared folder for just their own time', () => {
    const schedules = fc.record({ every: fc.integer({ min: 2, max: 30 }), rareKeep: fc.integer({ min: 31, max: 90 }) });
    const property = fc.property(
      schedules,
      fc.integer({ min: 4, max: 24 }),
      fc.boolean(),
      ({ every, rareKeep }, keep, isAgent) => {
        let stored: { sequence: number; timeMs: number; keepMs: number }[] = [];
        const all: typeof stored = [];
        for (let hour = 0; hour < 200; hour += 1) {
          const [keepMs, everyMs] = hour % every === 0 ? [rareKeep * HOUR, every * HOUR] : [keep * HOUR, HOUR];
          all.unshift({ sequence: hour, timeMs: hour * HOUR, keepMs });
          stored.unshift(all[0]!);
          const expired = beyondOwnKeep(stored, { keepMs, everyMs: isAgent ? everyMs : undefined });
          stored = stored.filter((backup) => !expired.includes(backup));
        }
        expect(stored).toEqual(all.filter(({ timeMs, keepMs }) => 199 * HOUR - timeMs <= keepMs));
      },
    );
    fc.assert(property, { seed: 1, numRuns: 30 });
  });

  test('by age deletes the backups of any schedule, but not the last three', async () => {
    for (const flags of [[], ['--keep', '365d']]) {
      const folder = await folderOf(flags, [-6, -5, -4, -3, -2, -1]);
      const prune = (...words: string[]) => run(['prune', folder, '--older-than', ...words]);
      expect((await prune('1s', '--dry-run')).out).toContain('would prune 3 of 6');
      expect((await prune('4h30m')).out).toContain('OK pruned 2 of 6');
      expect(await prune('1s')).toMatchObject({ status: 0, err: expect.stringContaining('kept 3 old backups') });
      expect([sequencesIn(folder), fs.readdirSync(folder).length]).toEqual([[4, 5, 6], 6]);
    }
  });

  test('by age needs an age, a folder and one cluster, and exits 3 if a backup stays', async () => {
    const folder = await folderWith(-5, -4, -3, -2, -1);
    const oldest = join(folder, backupsIn(folder)[0]!);
    fs.writeFileSync(join(folder, nameOf(9, 0, 'ffffffffffffffff')), '');
    const age = ['--older-than', '1s'];
    for (const words of [[folder], [oldest, ...age], [folder, ...age], [folder, ...age, '--cluster-id', 'other']])
      expect(await run(['prune', ...words])).toMatchObject({ status: 1, out: '' });
    failUnlink(oldest);
    const { status } = await run(['prune', folder, ...age, '--cluster-id', cluster().client.layout!.clusterId]);
    expect([status, sequencesIn(folder)]).toEqual([3, [1, 3, 4, 5, 9]]);
  });

  test.each([
    ['backup-folder', undefined],
    ['backup-folder-keep', 7 * 24 * HOUR],
  ])('reads the --keep of the fixture %s', async (name, keepMs) => {
    const folder = fixturePath(name);
    const series = new Series(
      new Folder(folder, new AbortController().signal),
      parseName(backupsIn(folder)[0]!)!.clusterId,
    );
    const backup = (await series.list())[0]!;
    expect(await series.isGood(backup, { onProgress: vi.fn(), print: vi.fn() })).toBe(true);
    expect(await series.keepMsOf(backup, vi.fn())).toBe(keepMs);
  });

  test('is the remedy for a full folder', async () => {
    const folder = temporaryDirectory();
    vi.spyOn(fs.promises, 'open').mockRejectedValueOnce(systemError('ENOSPC', 'open'));
    expect((await run(['backup', folder])).err).toContain('kvorum client prune');
  });

  test('continues past a file whose metadata cannot be read', async () => {
    const folder = await folderKeeping('1s', -6, -5, -4, -3, -2, -1);
    const damaged = join(folder, backupsIn(folder)[0]!);
    const { lstat } = fs.promises;
    vi.spyOn(fs.promises, 'lstat').mockImplementation((path) =>
      path === damaged ? Promise.reject(systemError('EIO', 'lstat')) : lstat(path),
    );
    failUnlink(damaged);
    expect(await run(['backup', folder, '--keep', '1s'])).toMatchObject({ status: 4 });
    expect(sequencesIn(folder)).toEqual([1, 5, 6, 7]);
  });

  test('continues past a backup that cannot be checked, which does not count as good', async () => {
    const folder = await folderKeeping('1s', -6, -5, -4, -3, -2, -1);
    const receipt = join(folder, `${backupsIn(folder)[5]!}.checked`);
    fs.rmSync(receipt);
    fs.mkdirSync(receipt);
    expect(await run(['backup', folder, '--keep', '1s'])).toMatchObject({
      status: 4,
      err: expect.stringContaining(receipt),
    });
    expect(sequencesIn(folder)).toEqual([4, 5, 6, 7]);
  });

  test('skips only the leftover that cannot be deleted', async () => {
    const folder = await folderWith(-3, -2, -1);
    const parts = [1, 2].map((sequence) => join(folder, `${nameOf(sequence).slice(0, 50)}.part-0123456789abcdef`));
    for (const part of parts) fs.writeFileSync(part, '');
    failUnlink(parts[0]!);
    expect(await run(['backup', folder])).toMatchObject({ status: 0, err: expect.stringContaining(parts[0]!) });
    expect(parts.map((part) => fs.existsSync(part))).toEqual([true, false]);
  });

  test('deletes old backups and leftovers, but no foreign file and no running write', async () => {
    const folder = await folderKeeping('4h30m', -6, -5, -4, -3, -2, -1);
    const part = (sequence: number) => `${nameOf(sequence).slice(0, 50)}.part-0123456789abcdef`;
    const spared = ['notes.txt', `${nameOf(1)}.copy`, nameOf(9, 0, 'ffffffffffffffff'), part(7)];
    for (const name of [...spared, part(2)]) fs.writeFileSync(join(folder, name), '');
    expect((await run(['backup', folder, '--keep', '4h30m'])).out).toContain('pruned 2 backups');
    expect(sequencesIn(folder)).toEqual([3, 4, 5, 6, 7, 9]);
    expect(fs.readdirSync(folder)).toEqual(expect.arrayContaining(spared));
    expect(fs.readdirSync(folder)).toHaveLength(2 * 5 + spared.length);
  });

  test('keeps only the first and the last two leftovers of an agent that was killed repeatedly', async () => {
    const folder = temporaryDirectory();
    const parts = [0, 1, 2, 3, 4, 5].map((second) => `${nameOf(1, second * 1000).slice(0, 50)}.part-0123456789abcdef`);
    for (const name of parts) fs.writeFileSync(join(folder, name), '');
    await run(['backup', folder]);
    expect(parts.filter((name) => fs.existsSync(join(folder, name)))).toEqual([parts[0], parts[4], parts[5]]);
  });

  test('keeps three good backups besides truncated, altered and unchecked ones', async () => {
    const folder = await folderKeeping('1s', -6, -5, -4, -3, -2, -1);
    const [truncated, altered, unchecked] = backupsIn(folder)
      .slice(3)
      .map((name) => join(folder, name));
    fs.truncateSync(truncated, 20);
    fs.writeFileSync(altered, fs.readFileSync(altered).reverse());
    fs.rmSync(`${unchecked}.checked`);
    expect((await run(['backup', folder, '--keep', '1s'])).err).toContain(`${truncated} is truncated`);
    expect(sequencesIn(folder)).toEqual([2, 3, 4, 5, 6, 7]);
  });

  test('expires the same backups however the clock jumps by years', () => {
    const jumps = fc.array(fc.record({ at: fc.nat(29), years: fc.integer({ min: -9, max: 9 }) }), { maxLength: 8 });
    const property = fc.property(jumps, fc.constantFrom(HOUR, undefined), (jumps, everyMs) => {
      const backups = Array.from({ length: 30 }, (_, age) => ({
        sequence: 30 - age,
        timeMs: jumps.reduce((timeMs, { at, years }) => timeMs + (age < at ? years * YEAR : 0), -age * HOUR),
      }));
      expect(expiredAmong(backups, 24 * HOUR, everyMs)).toEqual(backups.slice(25));
    });
    fc.assert(property, { seed: 1, numRuns: 50 });
  });
});

describe('the choice of a backup', () => {
  test('is the last one written, or the last one before a time', async () => {
    const folder = await folderWith(-5, -3, 90_000, -1);
    expect((await run(['verify', folder, '--json'])).out).toContain(backupsIn(folder)[3]);
    expect((await run(['verify', folder, '--json', '--before', '2h'])).out).toContain(backupsIn(folder)[1]);
    expect(await run(['verify', folder, '--before', '6h'])).toMatchObject({ status: 1, out: '' });
  });

  test.each([
    ['skips a backup that took a new snapshot after the time', true, 0],
    ['takes a backup that only kept reading its snapshot after the time', false, 1],
  ])('%s', async (_, isRetried, chosen) => {
    const folder = await folderWith(-5);
    const blocks: Uint8Array[] = await Readable.from(cluster().client.backup()).toArray();
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 3 * HOUR);
    vi.spyOn(cluster().client, 'backup').mockImplementation(async function* () {
      // The header, the start of the section, and its first page.
      yield* blocks.slice(0, 3);
      await timers.setImmediate();
      now.mockRestore();
      yield* blocks.slice(isRetried ? 1 : 3);
    });
    expect((await run(['backup', folder])).status).toBe(0);
    const { err } = await run(['verify', folder, '--before', '2h']);
    expect(err).toContain(`reading ${join(folder, backupsIn(folder)[chosen]!)}`);
    expect(err.includes('may hold writes up to')).toBe(isRetried);
  });

  test('needs a readable receipt only for --before', async () => {
    const folder = await folderWith(-5, -4, -3, -2);
    const [good, empty, other, missing] = backupsIn(folder).map((name) => join(folder, name));
    fs.writeFileSync(`${empty}.checked`, '');
    fs.writeFileSync(`${other}.checked`, 'null');
    fs.rmSync(`${missing}.checked`);
    const { err } = await run(['verify', folder, '--before', '1h']);
    expect(err).toMatch(/receipt is missing.*\n.*receipt is damaged.*\n.*receipt is damaged/);
    expect(err).toContain(`reading ${good}`);
    expect((await run(['verify', folder])).err).toContain(`reading ${missing}`);
  });

  test('fails on a truncated latest backup, and shows how to choose the previous one', async () => {
    const folder = await folderWith(-2, -1);
    fs.truncateSync(join(folder, backupsIn(folder)[1]!), 40);
    const { status, err } = await run(['verify', folder]);
    expect(status).toBe(1);
    expect((await run(['verify', folder, '--before', /--before (\S+)/.exec(err)![1]!])).status).toBe(0);
  });

  test('requires --cluster-id once a second cluster has written to the folder', async () => {
    const folder = await folderKeeping('1s', -4, -3, -2, -1);
    const client = await newClient();
    await run(['backup', folder, '--keep', '1s'], { client });
    const { clusterId } = cluster().client.layout!;
    expect(await run(['restore', folder], { client })).toMatchObject({
      status: 1,
      err: expect.stringContaining(`${clusterId}  4 backups`),
    });
    expect((await run(['restore', folder, '--cluster-id', clusterId], { client })).out).toMatch(/^OK 1 key/);
  });
});

describe('a backup during an unfinished restore from before cluster version 9', () => {
  const warned = expect.stringContaining('taken during an unfinished restore');

  async function setUp() {
    beginRestoresAtVersion8();
    const client = await newClient();
    const bytes = await buffer(cluster().client.backup());
    const passes = [bytes, bytes.subarray(0, 50)];
    const interrupt = () => expect(client.restore(() => Readable.from([passes.shift()]))).rejects.toThrow();
    return { client, interrupt, complete: () => client.restore(() => Readable.from([bytes])) };
  }

  test('is written, verified and restored with status 3, but is refused with --delete', async () => {
    const { client, interrupt, complete } = await setUp();
    const file = join(temporaryDirectory(), 'backup');
    await interrupt();
    expect(await run(['backup', file], { client })).toMatchObject({ status: 3, err: warned });
    await expect(buffer(client.backup())).rejects.toMatchObject({ code: 'conflict', message: warned });
    const piped = await run(['backup', '-', '--json'], { client });
    expect(JSON.parse(piped.err)).toMatchObject({ kind: 'snapshot', warning: warned, isIncomplete: true });
    await complete();
    expect(await run(['restore', file, '--prefix', 'a', '--delete'], { client })).toMatchObject({
      status: 1,
      err: warned,
    });
    expect(await client.get('a')).toBeDefined();
    expect(await run(['verify', file])).toMatchObject({ status: 3, err: warned });
    expect(await run(['restore', file], { client: await newClient() })).toMatchObject({ status: 3, err: warned });
    await client.delete('a');
    const read = () => fs.createReadStream(file);
    await expect(client.restore(read)).rejects.toMatchObject({ omissions: [{ part: 'keys', message: warned }] });
    expect(await client.restore(read, { onKind: vi.fn() })).toBe(0);
  });

  test('is recognized in the stored fixture', async () => {
    expect(await verifyBackup(fixturePath('during-restore.backup'))).toMatchObject({
      warning: warned,
      isDuringRestore: true,
    });
  });

  test('is marked even if the restore begins and ends within it, and the next backup is not', async () => {
    const { client, interrupt, complete } = await setUp();
    const blocks: Uint8Array[] = [];
    for await (const block of client.backup({ onKind: vi.fn() })) {
      blocks.push(block);
      if (blocks.length === 2) await interrupt();
      if (blocks.length === 3) await complete();
    }
    expect(await verifyBackup(Buffer.concat(blocks))).toMatchObject({ keys: 0, warning: warned });
    expect(await verifyBackup(client.backup())).not.toHaveProperty('warning');
  });
});

/** Makes each backup end with 25 more keys, at one a second. */
function slowBackups(): void {
  const { client } = cluster();
  const backup = client.backup.bind(client);
  vi.spyOn(client, 'backup').mockImplementation(async function* (options) {
    yield* backup(options);
    const startMs = Math.ceil(performance.now());
    const now = vi.spyOn(performance, 'now');
    for (let keys = 1; keys <= 25; keys += 1) {
      now.mockReturnValue(startMs + keys * 1000);
      options?.onProgress?.(keys);
    }
    now.mockRestore();
  });
}

const PROGRESS_LINES = /^(backup: \d+ keys\n){2}$/;

test('without a terminal, a long backup prints a line every ten seconds, but none with --json', async () => {
  slowBackups();
  expect((await run(['backup', temporaryDirectory()])).err).toMatch(PROGRESS_LINES);
  expect(JSON.parse((await run(['backup', '-', '--json'])).err)).toMatchObject({ command: 'backup' });
});

describe('the agent', () => {
  /** Starts an hourly agent. `turn` ends its pause, if it is in one, and returns the next pause in minutes. */
  function startAgent(folder: string, options = {}) {
    let paused: { minutes: number; resume: () => void } | undefined;
    vi.spyOn(timers, 'setTimeout').mockImplementation(
      (ms) => new Promise((resume) => (paused = { minutes: Math.round(ms / 60_000), resume })),
    );
    const agent = begin(['backup', folder, '--every', '1h'], options);
    onTestFinished(async () => {
      await Promise.all([agent.stop(), paused?.resume()]);
    });
    async function turn(): Promise<number> {
      paused?.resume();
      paused = undefined;
      await until(
        () => paused !== undefined,
        () => agent.streams.err,
      );
      return paused!.minutes;
    }
    return { ...agent, turn };
  }

  test('waits for a recent backup once, and stands by while another agent works', async () => {
    const folder = await folderWith(-0.25);
    const { turn } = startAgent(folder);
    expect([await turn(), sequencesIn(folder)]).toEqual([45, [1]]);
    expect([await turn(), sequencesIn(folder)]).toEqual([60, [1, 2]]);
    await run(['backup', folder]);
    expect([await turn(), sequencesIn(folder)]).toEqual([90, [1, 2, 3]]);
    expect([await turn(), sequencesIn(folder)]).toEqual([60, [1, 2, 3, 4]]);
  });

  test('does not stand by for a backup with another --keep', async () => {
    const folder = await folderKeeping('1d', -0.25);
    expect([await startAgent(folder).turn(), sequencesIn(folder)]).toEqual([60, [1, 2]]);
  });

  test('continues after a backup from the future, a full disk and an outage', async () => {
    const folder = await folderWith(90_000);
    vi.spyOn(fs.promises, 'open').mockRejectedValueOnce(systemError('ENOSPC', 'open'));
    vi.spyOn(cluster().client, 'backup').mockImplementationOnce(async function* () {
      yield await Promise.reject(new KvorumError('unavailable', 'no node is in reach'));
    });
    const { turn, streams } = startAgent(folder);
    expect([await turn(), await turn(), await turn()]).toEqual([0, 0, 60]);
    expect(streams.err).toMatch(/no disk space left; next attempt in 1s\n.*in reach; next attempt in 2s\n/);
    expect(sequencesIn(folder)).toEqual([1, 2]);
  });

  test('creates its folder at the start, but fails while the folder has vanished', async () => {
    const [share, unmounted] = ['share', 'unmounted'].map((name) => join(temporaryDirectory(), name));
    const folder = join(share, 'backups');
    const { turn, streams } = startAgent(folder);
    await turn();
    fs.renameSync(share, unmounted);
    expect([await turn(), await turn(), fs.existsSync(share)]).toEqual([0, 0, false]);
    expect(streams.err).toMatch(/^(backup failed: the folder \S+ has vanished.*\n){2}$/);
    fs.renameSync(unmounted, share);
    expect([await turn(), sequencesIn(folder)]).toEqual([60, [1, 2]]);
  });

  test('does not create a folder again that vanishes before the first backup', async () => {
    const folder = temporaryDirectory();
    refuseConnections(cluster().client);
    const { turn, streams } = startAgent(folder);
    await turn();
    for (const spy of [vi.spyOn(cluster().client, 'layout', 'get'), vi.mocked(cluster().client.ready)])
      spy.mockRestore();
    fs.rmdirSync(folder);
    await turn();
    expect([streams.err, fs.existsSync(folder)]).toEqual([expect.stringContaining('has vanished'), false]);
  });

  test('fails on the bare mount point, and continues when its backups return on any device', async () => {
    const [folder, unmounted] = ['share', 'unmounted'].map((name) => join(temporaryDirectory(), name));
    const { stat } = fs.promises;
    let dev = 1;
    vi.spyOn(fs.promises, 'stat').mockImplementation(async (path) => Object.assign(await stat(path), { dev }));
    const { turn, streams } = startAgent(folder);
    await turn();
    fs.renameSync(folder, unmounted);
    fs.mkdirSync(folder);
    dev = 2;
    expect([await turn(), fs.readdirSync(folder)]).toEqual([0, []]);
    expect(streams.err).toContain('is now on another device');
    fs.rmdirSync(folder);
    fs.renameSync(unmounted, folder);
    dev = 3;
    expect([await turn(), sequencesIn(folder)]).toEqual([60, [1, 2]]);
  });

  test('warns once and continues if only its backups are gone', async () => {
    const folder = temporaryDirectory();
    const { turn, streams } = startAgent(folder);
    await turn();
    for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name));
    expect([await turn(), await turn(), sequencesIn(folder)]).toEqual([60, 60, [1, 2]]);
    expect(streams.err).toMatch(/^the earlier backups are gone from .*\n$/);
  });

  test('logs the progress of a long backup', async () => {
    slowBackups();
    const { turn, streams } = startAgent(temporaryDirectory());
    await turn();
    expect(streams.err).toMatch(PROGRESS_LINES);
  });

  test('takes no backup until an interrupted restore is complete', async () => {
    const client = await newClient();
    const bytes = await buffer(cluster().client.backup());
    const passes = [bytes, bytes.subarray(0, 50)];
    await expect(client.restore(() => Readable.from([passes.shift()]))).rejects.toThrow();
    const folder = temporaryDirectory();
    const { turn, streams } = startAgent(folder, { client });
    await turn();
    expect([streams.err, backupsIn(folder)]).toEqual([expect.stringContaining('unfinished restore'), []]);
    await client.restore(() => Readable.from([bytes]));
    await turn();
    expect(streams.out).toMatch(/^OK 1 key/);
  });
});

describe('S3', () => {
  const PATH = 'a b+c&d/<é>%2F?#';
  const PLACE = `s3://bucket/${PATH}`;

  async function setUp() {
    vi.spyOn(timers, 'setTimeout').mockResolvedValue();
    const s3 = await MockS3.start();
    const stop = new AbortController();
    const bucket = (timeoutMs = 5000) => new S3Place(PLACE, s3.env, { signal: stop.signal, timeoutMs });
    return { s3, stop, bucket, command: (...words: string[]) => run(words, { env: s3.env }) };
  }

  test('a backup is numbered after 1,001 others despite clock skew, and aborts an abandoned upload', async () => {
    const { s3, command } = await setUp();
    s3.clockOffsetMs = 3 * YEAR;
    for (let sequence = 1; sequence <= 1001; sequence += 1) s3.objects.set(`${PATH}/${nameOf(sequence)}`, Buffer.of());
    s3.uploads.set('killed', { key: `${PATH}/${nameOf(5)}`, parts: [] });
    s3.uploads.set('foreign', { key: `${PATH}/kvorum-notes`, parts: [] });
    const { file } = JSON.parse((await command('backup', PLACE, '--json')).out);
    expect(file).toContain('-00001002-');
    for (const source of [PLACE, file]) expect((await command('verify', source)).out).toMatch(/^OK 1 key/);
    expect([...s3.uploads.keys()]).toEqual(['foreign']);
  });

  test.each([
    [403, 'AccessDenied', 5, 'check AWS_ACCESS_KEY_ID', ['--every', '1h']],
    [404, 'NoSuchBucket', 1, 'create the bucket', ['--every', '1h']],
    [307, 'TemporaryRedirect', 1, 'redirects are not followed', []],
    [400, 'EntityTooLarge', 1, 'too large for the store', []],
    [413, '', 1, 'too large for the store', []],
    [507, 'XMinioStorageFull', 2, 'the store is full; to make room, run "kvorum client prune', []],
  ])('%i %s gives status %i, a remedy and no secret', async (http, code, status, remedy, flags) => {
    const { s3, command } = await setUp();
    s3.fault = (operation, response) => operation === 'PUT' && refuse(response, http, code, 'got the-token');
    const ran = await command('backup', PLACE, ...flags);
    expect(ran).toMatchObject({ status, err: expect.stringContaining(remedy) });
    expect(ran.err).not.toContain('the-token');
  });

  test('an upload or a backup that the store will not delete is skipped alone', async () => {
    const { s3, command } = await setUp();
    for (let count = 0; count < 5; count += 1) await command('backup', PLACE, '--keep', '30s');
    const [locked, ...later] = [...s3.objects.keys()].filter((key) => key.endsWith('.backup'));
    s3.uploads.set('locked', { key: locked!, parts: [] }).set('free', { key: later[0]!, parts: [] });
    s3.fault = (operation, response, key) =>
      operation.startsWith('DELETE') && key === locked && refuse(response, 403, 'AccessDenied');
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
    const { status, out, err } = await command('backup', PLACE, '--keep', '1s', '--json');
    expect([status, JSON.parse(out).pruned, [...s3.uploads.keys()]]).toEqual([4, 2, ['locked']]);
    expect(err).toMatch(/not cleaned up: cannot delete .*\n.*not pruned: cannot delete .*\n$/);
  });

  test('encrypted backups obey their own --keep, until they are pruned by age', async () => {
    const { s3, command } = await setUp();
    const backUp = (keep: string) => command('backup', PLACE, '--keep', keep, '--recipient', recipient);
    const sequences = () =>
      [...s3.objects.keys()].flatMap((key) => parseName(key.slice(PATH.length + 1))?.sequence ?? []);
    for (const keep of ['365d', '30s', '30s', '30s']) await backUp(keep);
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
    await backUp('30s');
    expect(sequences()).toEqual([1, 3, 4, 5]);
    expect(await command('prune', PLACE, '--older-than', '30s')).toMatchObject({ status: 0 });
    expect([sequences(), s3.objects.size]).toEqual([[3, 4, 5], 6]);
  });

  test('pruning stops when the whole store fails', async () => {
    const { s3, command } = await setUp();
    for (let count = 0; count < 5; count += 1) await command('backup', PLACE, '--keep', '30s');
    const tried = new Set<string>();
    s3.fault = (operation, response, key) => {
      if (operation === 'DELETE') tried.add(key);
      return tried.size > 0 && refuse(response, 503, 'ServiceUnavailable');
    };
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
    expect([(await command('backup', PLACE, '--keep', '1s')).status, tried.size]).toEqual([4, 1]);
  });

  test('backup, verify and both kinds of restore use an instance role, but only with the flag', async () => {
    const { s3 } = await setUp();
    const aws = await MockCredentials.start(s3);
    const options = { env: aws.useInProcess({}), client: await newClient() };
    expect(await run(['backup', PLACE], options)).toMatchObject({
      status: 5,
      err: expect.stringContaining('--instance-role'),
    });
    expect(aws.requests).toEqual([]);
    const { file } = JSON.parse((await run(['backup', PLACE, '--json', '--instance-role'], { env: options.env })).out);
    for (const words of [
      ['verify', file],
      ['restore', PLACE],
      ['restore', PLACE, '--prefix', 'a'],
    ])
      expect(await run([...words, '--instance-role'], options)).toMatchObject({ status: 0 });
  });

  test('an object that the store truncates is deleted, and the backup fails', async () => {
    const { s3, command } = await setUp();
    s3.fault = (operation, response, key) => operation === 'PUT' && s3.objects.set(key, Buffer.of(1)) && response.end();
    expect(await command('backup', PLACE)).toMatchObject({ status: 2, err: expect.stringContaining('truncated') });
    expect(s3.objects.size).toBe(0);
  });

  test('a corrupt stream is not published', async () => {
    const { s3, command } = await setUp();
    vi.spyOn(cluster().client, 'backup').mockImplementation(async function* () {
      yield* Array(5).fill(Buffer.alloc(20, 1));
    });
    expect((await command('backup', PLACE)).err).toContain('corrupt backup');
    expect(s3.objects.size).toBe(0);
  });

  test('an upload is aborted after an error with status 200, and after a signal', async () => {
    const { s3, stop, bucket } = await setUp();
    const write = () => bucket().write('large', Readable.from([Buffer.alloc(24 * 2 ** 20 + 1)]));
    s3.fault = (operation, response) => operation === 'POST uploadId' && refuse(response, 200, 'InternalError');
    await expect(write()).rejects.toThrow('InternalError');
    s3.fault = (operation) => operation === 'PUT uploadId' && stop.abort();
    await expect(write()).rejects.toMatchObject({ code: 'cancelled' });
    expect([s3.uploads.size, s3.objects.size]).toEqual([0, 0]);
  });

  test('a silent store times out, before a reply and within one', async () => {
    const { s3, bucket } = await setUp();
    s3.fault = () => true;
    await expect(bucket(2).list()).rejects.toThrow('no answer');
    s3.fault = (_, response) => response.write('<List');
    await expect(bucket(5).list()).rejects.toThrow('no answer');
  });

  test('a download that breaks off is resumed', async () => {
    const { s3, bucket } = await setUp();
    s3.objects.set(`${PATH}/file`, Buffer.from('first second'));
    s3.fault = vi.fn().mockImplementationOnce((_, response) => response.write('first', () => response.destroy()));
    expect(String(await buffer(bucket().read('file')))).toBe('first second');
  });

  test.each(['s3://id:hunter2@bucket/x', 's3:/bucket', 'gs://bucket', 's3://bucket/../x', '-', ''])(
    '"%s" is refused as a backup destination',
    async (place) => {
      const { command } = await setUp();
      expect(await command('backup', place, '--keep', '1d')).toEqual({
        status: 1,
        out: '',
        err: expect.not.stringContaining('hunter2'),
      });
    },
  );
});
