import { createReadStream, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { claimDirectory } from '@kvorum/server';
import { Noise } from '@kvorum/testing';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import type { Contents } from '@kvorum/test-support/fixture';
import { fingerprint, hex, unpack } from '@kvorum/test-support/fixture';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { sampleOf } from '@kvorum/test-support/sample';
import { readBlocks } from '../../client/src/backup/backup-file.ts';
import { migrate, MigrationError } from '../src/index.ts';
import type { StoppedNode } from '../src/stopped-cluster.ts';
import { assembleCluster } from '../src/stopped-cluster.ts';

let input: string;
let output: string;
let expected: Contents;
beforeEach(() => {
  [input, output] = [temporaryDirectory(), temporaryDirectory()];
  expected = unpack('lmdb', input);
});

const at = (name: string) => path.join(input, name);

function lockAsRunning(directory: string) {
  const own = claimDirectory(temporaryDirectory());
  writeFileSync(path.join(directory, 'LOCK'), readFileSync(path.join(own.path, 'LOCK')));
  onTestFinished(() => own.release());
}

async function migrated(nodes: string): Promise<Contents> {
  const file = path.join(output, 'backup');
  await migrate(nodes.split(' ').map(at), file);
  const found: Contents = {};
  for await (const block of readBlocks(createReadStream(file))) {
    if (block.type === 'entries')
      for (const { key, version, value } of block.entries) found[hex(key)] = { version, value: hex(value) };
  }
  rmSync(file);
  return found;
}

it.each(sampleOf(['n1 n2', 'n3 n1', 'n2 n3', 'n1 n2 n3'], 4))(
  'finds every acknowledged write in %s, and changes nothing',
  async (nodes) => {
    const before = fingerprint(input);
    expect(await migrated(nodes)).toEqual(expected);
    expect(fingerprint(input)).toBe(before);
  },
);

it('ignores a FORMAT file that was written on the advice of b16603c', async () => {
  writeFileSync(at('n1/FORMAT'), '4\n');
  expect(await migrated('n1 n2')).toEqual(expected);
});

it.each<[string, string, () => void]>([
  ['too few directories', 'n1', () => undefined],
  ['are the same node', 'n1 n1', () => undefined],
  ['does not exist', 'n1 n4', () => undefined],
  ['name the data directories in it', '.', () => undefined],
  ['never released', 'n1 n2', () => writeFileSync(at('n1/FORMAT'), '2\n')],
  ['a newer version', 'n1 n2', () => writeFileSync(at('n1/FORMAT'), '99\n')],
  ['is in use', 'n1 n2', () => lockAsRunning(at('n1'))],
  ['is corrupt', 'n1 n2', () => truncateSync(at('n1/log/data.mdb'), 20_000)],
  ['is missing', 'n1 n2', () => rmSync(at('n1/state/data.mdb'))],
])('refuses with "%s", and writes nothing', async (cause, nodes, prepare) => {
  prepare();
  await expect(migrated(nodes)).rejects.toThrow(cause);
  expect(readdirSync(output)).toEqual([]);
});

it('refuses nodes of different clusters', () => {
  const nodes = ['a', 'b'].map((name) => ({ directory: name, identity: { clusterId: name } }) as StoppedNode);
  expect(() => assembleCluster(nodes)).toThrow('different clusters');
});

it('never overwrites the output', async () => {
  writeFileSync(path.join(output, 'backup'), 'mine');
  await expect(migrated('n1 n2')).rejects.toThrow('already exists');
  expect(readFileSync(path.join(output, 'backup'), 'utf8')).toBe('mine');
});

it('gives the right keys or an error, whichever page is overwritten', { tags: 'release' }, async () => {
  const noise = new Noise(1);
  let refusals = 0;
  for (let round = 0; round < 30; round += 1) {
    const file = at(round % 2 === 0 ? 'n1/log/data.mdb' : 'n1/state/data.mdb');
    const intact = readFileSync(file);
    const start = noise.below(round < 10 ? 8 : intact.length / 4096) * 4096;
    writeFileSync(file, Buffer.from(intact).fill(noise.below(256), start, start + 4096));
    const outcome = await migrated('n1 n2').catch((error: unknown) => error);
    if (outcome instanceof MigrationError) refusals += 1;
    else expect(outcome).toEqual(expected);
    writeFileSync(file, intact);
  }
  expect(refusals).toBeGreaterThan(5);
});
