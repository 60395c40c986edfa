import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

/** The layers of each folder, from the bottom up. A layer imports only those below it. */
const LAYERS = {
  'server/src': ['core', 'adapters', 'config', 'process', 'wiring', 'tools', 'embedded'],
  'server/src/core': [
    'support',
    'storage',
    'state',
    'layout',
    'messages',
    'scheduling',
    'replication',
    'hosting',
    'requests',
    'features',
    'cluster',
    'node',
    'lab',
  ],
  'server/src/core/replication': [
    'replication-protocol.ts',
    'inputs',
    'ticks',
    'reads',
    'contention',
    'log-replica.ts',
    'group-replica.ts',
  ],
  'server/src/core/features': [
    'splits',
    'memory',
    'disk-space',
    'transactions',
    'quotas',
    'indexes',
    'exports',
    'snapshots',
    'watch',
    'erasure',
  ],
  'server/src/core/cluster': ['peers', 'redis-directory.ts', 'membership', 'changes'],
  'server/src/core/node': ['member', 'access', 'lifecycle', 'node.ts'],
  'server/src/core/state': [
    'splits',
    'attachments',
    'key-value',
    'expiry',
    'history',
    'idempotency',
    'indexes',
    'intents',
    'usage',
    'keyspace.ts',
    'leases',
    'overdue.ts',
    'tables.ts',
    'heirs',
    'commands',
    'key-value-machine.ts',
  ],
  'consensus/src': ['sequence-paxos', 'reconfiguration', 'lab'],
  'cli/src': [
    'text',
    'process',
    'arguments',
    'scratch',
    'input',
    'output',
    'command.ts',
    'explain-error.ts',
    'locks',
    'transfer',
    'cluster',
    'writes',
    'access',
    'backup',
    'partial-restore',
    'commands',
    'command-table.ts',
    'session',
    'repl',
    'index.ts',
    'main.ts',
  ],
  'client/src': [
    'core',
    'adapters',
    'calls',
    'partitions',
    'keys',
    'coordination',
    'records',
    'cluster',
    'attachments',
    'history',
    'backup',
    'client',
    'embedded',
    'gateway',
  ],
  'client/src/calls': [
    'key-value.ts',
    'options',
    'boundary',
    'connections',
    'context.ts',
    'client-scope.ts',
    'call.ts',
  ],
  'client/src/keys': ['reads', 'writes', 'key-calls.ts'],
  'client/src/coordination': ['watch', 'leases', 'locks'],
  'client/src/records': ['buckets', 'indexes', 'transactions', 'migrations'],
  'client/src/cluster': ['cluster.ts', 'status', 'changes', 'access', 'usage'],
  'client/src/core': [
    'steps',
    'links',
    'state',
    'routing',
    'data-path',
    'watch',
    'client-core.ts',
    'procedures',
    'leases',
  ],
  'common/src': [
    'ids.ts',
    'settings',
    'errors',
    'encoding',
    'text',
    'structures',
    'keys',
    'access',
    'ports.ts',
    'layout',
    'key-value',
    'watch',
    'metrics',
    'status',
    'client-protocol',
    'transport',
    'embedded',
  ],
  'redis/src': ['resp', 'data', 'commands', 'services', 'import', 'preview', 'execution', 'session'],
  'redis/src/services': ['cluster', 'page-collection', 'pubsub', 'sentinel.ts', 'services.ts'],
};

/** The names with which code builds or takes apart the keys of a value's attachments. */
const ATTACHMENT_KEYS =
  /keyOfId|attachmentIdOf|ATTACHMENT_ID|hiddenKinds\.(attachment|owner)|RETENTION_RECORDS|retentionKeyOf/;

/** A unit is a folder of the root, or a file at its top. */
const unitOf = (file: string): string => file.split(path.sep)[0] as string;

/** The other units below the root that each unit imports, types included. */
function importsIn(root: string): Map<string, Set<string>> {
  const imports = new Map<string, Set<string>>();
  for (const file of readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'))) {
    const units = imports.get(unitOf(file)) ?? new Set();
    const source = readFileSync(path.join(root, file), 'utf8');
    for (const [, target = ''] of source.matchAll(/(?:from |import[ (])'(\.[^']*)'/g))
      units.add(unitOf(path.join(path.dirname(file), target)));
    units.delete(unitOf(file));
    imports.set(unitOf(file), units);
  }
  return imports;
}

const PACKAGES = fileURLToPath(new URL('../../..', import.meta.url));

/** The source files of these packages that match the pattern. */
function filesIn(packages: readonly string[], pattern: RegExp): string[] {
  const sources = packages.flatMap((name) =>
    readdirSync(path.join(PACKAGES, name, 'src'), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.tsx?$/.test(file))
      .map((file) => `${name}/src/${file.replaceAll(path.sep, '/')}`),
  );
  return sources.filter((file) => pattern.test(readFileSync(path.join(PACKAGES, file), 'utf8')));
}

it.each([
  ['client', ['index.ts', 'internal.ts']],
  ['server', ['index.ts', 'internal.ts', 'main.ts']],
])('the %s has only its entry points outside the folders', (name, entryPoints) => {
  const loose = readdirSync(new URL(`../../../${name}/src`, import.meta.url)).filter((file) => file.endsWith('.ts'));
  expect(loose.sort()).toEqual(entryPoints);
});

describe("the server's core", () => {
  const root = fileURLToPath(new URL('../../src/core', import.meta.url));
  const sourceOf = (file: string): string => readFileSync(path.join(root, file), 'utf8');

  it('has only its entry points outside the folders', () => {
    const loose = readdirSync(root).filter((name) => name.endsWith('.ts'));
    expect(loose.sort()).toEqual(['default-node.ts', 'index.ts', 'internal.ts']);
  });

  it("accesses a group's tables only in state/", () => {
    const files = readdirSync(root, { recursive: true, encoding: 'utf8' });
    const outside = files.filter((file) => file.endsWith('.ts') && unitOf(file) !== 'state');
    expect(outside.filter((file) => /\.tables\b(?!\.ts)|\bTables\b/.test(sourceOf(file)))).toEqual([]);
  });

  it.each([
    ['replication/replication-protocol.ts', 'ReplicaSeat'],
    ['replication/replication-protocol.ts', 'Replica'],
    ['replication/replication-protocol.ts', 'AppliedState'],
    ['state/state-machine.ts', 'StateMachine'],
  ])('has no internal hook in %s: %s', (file, name) => {
    const declaration = new RegExp(`^export interface ${name}\\b.*?^}`, 'ms').exec(sourceOf(file))?.[0];
    expect(declaration).toBeDefined();
    expect(declaration).not.toMatch(/@internal|Partial</);
  });
});

it('in the server, only one folder knows the keys of the attachments of a value', () => {
  const keys = new RegExp(`${ATTACHMENT_KEYS.source}|retainedHeadKeyOf|decodeRetention|isOfKind.*'(attachment|owner)'`);
  const folders = filesIn(['server'], keys).map((file) => path.posix.dirname(file));
  expect([...new Set(folders)]).toEqual(['server/src/core/state/attachments']);
});

describe('the knowledge of splits', () => {
  it("only the splits' own files, and salvage, divide the state of a group", () => {
    const own = /core\/(state\/(splits|heirs)|features\/splits)\/|tools\/salvage\//;
    const outside = filesIn(['server'], /\b(Division|Heir)\b/).filter((file) => !own.test(file));
    // These three pass the heir of a cut on to `state/heirs`.
    expect(outside.map((file) => path.posix.basename(file)).sort()).toEqual([
      'group-state.ts',
      'key-value-machine.ts',
      'state-machine.ts',
    ]);
  });

  it('reaches no further file', () => {
    const names =
      /\bGroupAddress\b|GroupSplitError|\bheirs?(?![a-z])|Heir|AfterSplit|[sS]plitsOf|(?<!#)[cC]ountsOf\(|[.#]splits\b|lineageOf|ancestorOf|layoutAfter|[fF]ormerCounts/;
    const outsideComments = new RegExp(`^(?!\\s*(\\*|/\\*|//)).*(${names.source})`, 'm');
    const packages = ['common', 'server', 'client', 'cli', 'dashboard', 'http', 'redis', 'testing'];
    // Lower this number when a file stops using these names.
    expect(filesIn(packages, outsideComments).length).toBeLessThanOrEqual(117);
  });
});

describe('above the servers', () => {
  const filesWith = (pattern: RegExp): string[] => filesIn(['client', 'cli', 'dashboard', 'http', 'redis'], pattern);

  it("only the client's core and the walker see the address of a group, or its failure after a split", () => {
    const outside = filesWith(/GroupAddress|GroupSplitError|routing\/addresses|\baddressOf\b|address\.splits/).filter(
      (file) => !/^client\/src\/(core|partitions)\//.test(file),
    );
    // These two wrap `ClientCore.submit`, and pass its arguments on.
    expect(outside.sort()).toEqual(['client/src/calls/boundary/tracing.ts', 'client/src/calls/context.ts']);
  });

  it('outside Redis, only one folder knows the keys of the attachments of a value', () => {
    const redis = /^(redis\/|cli\/src\/(partial-restore|transfer\/redis)\/)/;
    const outside = filesWith(ATTACHMENT_KEYS).filter(
      (file) => !redis.test(file) && !file.startsWith('client/src/attachments/'),
    );
    // It checks an unused key of that form, to give a transaction the limits of the extended form.
    expect(outside).toEqual(['client/src/core/procedures/transaction-form.ts']);
  });
});

describe.each(Object.entries(LAYERS))('%s', (folder, layers) => {
  const imports = importsIn(fileURLToPath(new URL(`../../../${folder}`, import.meta.url)));

  /** For each unit that `start` depends on, a shortest chain of imports that leads there. */
  function dependenciesOf(start: string): Map<string, string> {
    const chains = new Map([...(imports.get(start) ?? [])].map((unit) => [unit, `${start} -> ${unit}`]));
    for (const [unit, chain] of chains)
      for (const next of imports.get(unit) ?? []) if (!chains.has(next)) chains.set(next, `${chain} -> ${next}`);
    return chains;
  }

  it('has a layer for each folder', () => {
    const isFolder = (unit: string): boolean => !unit.endsWith('.ts');
    expect([...imports.keys()].filter(isFolder).sort()).toEqual(layers.filter(isFolder).sort());
  });

  it('has no import cycle among its folders and top-level files', () => {
    expect([...imports.keys()].flatMap((unit) => dependenciesOf(unit).get(unit) ?? [])).toEqual([]);
  });

  it('has no layer that depends on a higher one', () => {
    const upward = layers.flatMap((layer, level) =>
      layers.slice(level + 1).flatMap((higher) => dependenciesOf(layer).get(higher) ?? []),
    );
    expect(upward).toEqual([]);
  });
});
