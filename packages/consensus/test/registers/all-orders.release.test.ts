/** Two clients at two of three members, and every order in which messages can arrive on links that keep theirs. */
import { expect, it } from 'vitest';
import type {
  AbdTypes,
  BroadcastTypes,
  PaxosRegisterTypes,
  Recovery,
  RegisterTypes,
  Successor,
} from '../../src/index.ts';
import { AtomicRegisters, PaxosRegisters, TotalOrderBroadcast } from '../../src/index.ts';
import type { Bounds } from '../all-orders.ts';
import { goThroughAllOrders } from '../all-orders.ts';
import type { Question } from './small-registers.ts';
import { SmallRegisters } from './small-registers.ts';

const a: Question = { member: 1, name: 'a' };
const b: Question = { member: 2, name: 'b' };
const read: Question = { member: 2, name: 'read' };

type Create = (questions: readonly Question[]) => Pick<SmallRegisters<RegisterTypes>, 'answered' | 'possible'>;

/** A link that was broken may bring what is older later. */
const abd = (fastReads: boolean, keepsOrder = true): Create => {
  return (questions) =>
    new SmallRegisters<AbdTypes>(
      (options) => new AtomicRegisters(options, { fastReads }),
      'write',
      questions,
      keepsOrder,
    );
};
const broadcast: Create = (questions) => {
  return new SmallRegisters<BroadcastTypes>(
    (options) => new TotalOrderBroadcast(options, { asksForReads: true }),
    'write',
    questions,
  );
};
const paxos = (successor: Successor, recovery?: Recovery): Create => {
  return (questions) =>
    new SmallRegisters<PaxosRegisterTypes>(
      (options) => new PaxosRegisters(options, successor, recovery),
      'change',
      questions,
    );
};

interface Search {
  readonly name: string;
  readonly create: Create;
  readonly questions: readonly Question[];
  readonly bounds?: Bounds;
}

const searches: readonly Search[] = [
  { name: 'abd, a write and a read', create: abd(true), questions: [a, read] },
  { name: 'abd, two writes', create: abd(true), questions: [a, b] },
  { name: 'abd-two-phase, a write and a read', create: abd(false), questions: [a, read], bounds: { stepsMax: 20 } },
  {
    name: 'abd, a write and two reads over broken links',
    create: abd(true, false),
    questions: [a, read, { member: 3, name: 'read' }],
    bounds: { stepsMax: 9 },
  },
  { name: 'broadcast, a write and a read', create: broadcast, questions: [a, read] },
  { name: 'broadcast, two writes', create: broadcast, questions: [a, b] },
  { name: 'paxos, a change and a read', create: paxos('coordinator'), questions: [a, read] },
  { name: 'paxos, two changes', create: paxos('coordinator'), questions: [a, b], bounds: { stepsMax: 14 } },
  {
    name: 'paxos-two-phase, a change and a read',
    create: paxos('nobody'),
    questions: [a, read],
    bounds: { stepsMax: 20 },
  },
  { name: 'paxos-two-phase, two changes', create: paxos('nobody'), questions: [a, b], bounds: { stepsMax: 14 } },
  { name: 'fast-paxos, a change and a read', create: paxos('anyone'), questions: [a, read], bounds: { stepsMax: 20 } },
  { name: 'fast-paxos, two changes', create: paxos('anyone'), questions: [a, b], bounds: { stepsMax: 17 } },
  {
    name: 'fast-paxos, two changes that acceptors settle',
    create: paxos('anyone', 'uncoordinated'),
    questions: [a, b],
    bounds: { stepsMax: 15 },
  },
];

it.each(searches)('answers are consistent in every explored delivery order: $name', ({ create, questions, bounds }) => {
  expect(goThroughAllOrders(() => create(questions), bounds)).toBeGreaterThan(300);
});

const colliding = [
  ['paxos', paxos('coordinator')],
  ['fast-paxos', paxos('anyone')],
  ['fast-paxos-uncoordinated', paxos('anyone', 'uncoordinated')],
] as const;

it.each(colliding)(
  '%s stays consistent when two clients create one key at once, and often answers both',
  (_, create) => {
    let world = create([a, b]);
    let both = 0;
    const next = (): typeof world => {
      if (world.answered === 2) both += 1;
      return (world = create([a, b]));
    };
    expect(goThroughAllOrders(next, { stepsMax: 60, detoursMax: 3 })).toBeGreaterThan(5000);
    expect(both).toBeGreaterThan(500);
  },
);
