/**
 * The programs that run as nodes, by name.
 */
import { parseArgs } from 'node:util';
import { readDuration } from '@kvorum/common';
import type { MaelstromNode } from '../node/maelstrom-node.ts';

/** A flag that takes a whole number. */
interface Flag {
  readonly summary: string;
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** Whether the number is in milliseconds, and may be written as a duration. */
  readonly isDuration?: boolean;
}

type Flags = Readonly<Record<string, number>>;

/** Gives a node its handlers. */
export type SetUp = (node: MaelstromNode) => void;

interface Program {
  readonly summary: string;
  readonly flags?: Readonly<Record<string, Flag>>;
  /** Imports only the modules that this program needs, because a run starts many nodes at once. */
  readonly load: (flags: Flags) => Promise<SetUp>;
}

const within: Flag = {
  summary: 'time within which a value reaches every node, in milliseconds or with a unit',
  isDuration: true,
  default: 350,
  min: 1,
  // The harness makes its final reads ten seconds after the network has healed.
  max: 3000,
};
const partitions: Flag = {
  summary: 'number of groups that the keys are partitioned into',
  default: 1,
  min: 1,
  max: 64,
};

export const programs: Readonly<Record<string, Program>> = {
  echo: { summary: 'echoes each message', load: async () => (await import('./echo.ts')).echo },
  'unique-ids': { summary: 'ids without coordination', load: async () => (await import('./unique-ids.ts')).uniqueIds },
  broadcast: {
    summary: 'delivers every value to every node, through a batching relay',
    flags: { within },
    load: async (flags) => {
      const { Broadcast } = await import('./broadcast.ts');
      return (node) => void new Broadcast(node, flags['within'] ?? within.default);
    },
  },
  'g-set': { summary: 'a grow-only set (CRDT)', load: async () => (await import('./g-set.ts')).gSet },
  'g-counter': { summary: 'a grow-only counter (CRDT)', load: async () => (await import('./counters.ts')).gCounter },
  'pn-counter': { summary: 'a counter, a CRDT', load: async () => (await import('./counters.ts')).pnCounter },
  kafka: {
    summary: 'logs on several nodes, each ordered by the group of its key',
    load: async () => (await import('./kafka.ts')).kafka,
  },
  'kafka-single': {
    summary: 'lesson one: logs in the memory of one node',
    load: async () => (await import('./kafka-lessons.ts')).kafkaSingle,
  },
  'kafka-lin-kv': {
    summary: 'lesson two: logs in the service lin-kv',
    load: async () => (await import('./kafka-lessons.ts')).kafkaLinKv,
  },
  'lin-kv': {
    summary: 'a linearizable store: a complete Kvorum node',
    flags: { partitions },
    load: async (flags) => {
      const { linKv } = await import('./lin-kv.ts');
      return (node) => linKv(node, flags['partitions'] ?? partitions.default);
    },
  },
  'txn-list-append': {
    summary: 'strictly serializable transactions over lists',
    load: async () => (await import('./transactions.ts')).txnListAppend,
  },
  'txn-rw-register': {
    summary: 'read-committed transactions over registers, always available',
    load: async () => (await import('./txn-rw-register.ts')).txnRwRegister,
  },
  'txn-rw-register-strict': {
    summary: 'strictly serializable transactions over registers',
    load: async () => (await import('./transactions.ts')).txnRwRegisterStrict,
  },
};

/** Rejects with an Error that says what is wrong with the arguments. */
export async function loadProgram(name: string, args: readonly string[]): Promise<SetUp> {
  const program = Object.hasOwn(programs, name) ? programs[name] : undefined;
  if (program === undefined)
    throw new Error(`there is no program "${name}"; there are ${Object.keys(programs).join(', ')}`);
  const flags = Object.entries(program.flags ?? {});
  const options = Object.fromEntries(flags.map(([flag]) => [flag, { type: 'string' as const }]));
  const { values } = parseArgs({ args: [...args], options });
  const numbers = flags.map(([flag, { default: usual, min, max, isDuration }]): [string, number] => {
    const text = values[flag];
    const durationMs = isDuration ? readDuration(text ?? '') : undefined;
    const number = durationMs === undefined ? Number(text ?? usual) : Math.round(durationMs);
    if (Number.isInteger(number) && number >= min && number <= max) return [flag, number];
    throw new Error(`--${flag} takes a whole number from ${min} to ${max}, not "${text ?? ''}"`);
  });
  return program.load(Object.fromEntries(numbers));
}
