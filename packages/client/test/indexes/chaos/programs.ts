/** The programs that use a bucket: clients of the library, each in a simulated process. */
import type { Dialer } from '@kvorum/common';
import { isSameAddress } from '@kvorum/common';
import type { VirtualTime } from '@kvorum/test-support/core/virtual-time';
import type { World } from '../../../../../simulations/src/world/world.ts';
import type { Client, IndexedBucket } from '../../../src/index.ts';
import { createClientOver } from '../../../src/index.ts';
import type { IndexName, User } from './users.ts';
import { indexes, schema } from './users.ts';

const { email, team, tags } = indexes;

/** The indexes that each kind of program declares. */
const DECLARED = {
  covering: indexes,
  'knows-email': { email },
  'knows-tags': { tags },
  'knows-email-and-team': { email, team },
  plain: undefined,
  /** Equal functions in other texts. */
  reworded: {
    email: { unique: true, key: ({ email: address }: User) => address },
    team: { key: ({ team: name }: User) => name },
    tags: { keys: ({ tags: all }: User) => all },
  },
  /** Other functions. They keep the order of the values, and the addresses of `AGREED_EMAILS`. */
  changed: {
    email: { unique: true, key: (user: User) => user.email?.replace(/[de]/, '$&$&') },
    team: { key: (user: User) => user.team.toUpperCase() },
    tags: { keys: (user: User) => user.tags.map((tag) => tag.toUpperCase()) },
  },
  /** Another function, which only the stored entries tell from the first. */
  branched: {
    ...indexes,
    team: { key: (user: User) => (typeof user.team === 'string' ? `${user.team}!` : user.team) },
  },
};
export type Kind = keyof typeof DECLARED;

export const AGREED_EMAILS = ['a', 'b', 'c'];

/** No fault lasts this long, so every call has a known outcome. */
const TIMEOUT_MS = 60_000;

export class Program {
  readonly kind: Kind;
  readonly process: number;
  readonly client: Client;
  readonly users: IndexedBucket<User>;
  /** Runs the work in the program's process, so that its timers wait during a pause. */
  readonly run: <Result>(work: () => Promise<Result>) => Promise<Result>;

  constructor(world: World, time: VirtualTime, kind: Kind, bucket: string) {
    const { process } = world.client();
    const enter = (callback: () => void): void => time.enter(world.fenceOf(process), callback);
    const dialer: Dialer = {
      dial: (address, handlers) => {
        const target = world.processes.find((each) => isSameAddress(world.address(each), address)) ?? -1;
        return world.network.dial(process, target, {
          onOpen: () => enter(() => handlers.onOpen()),
          onFrame: (frame) => enter(() => handlers.onFrame(frame)),
          onProgress: (isDelayed) => enter(() => handlers.onProgress?.(isDelayed)),
          onClose: (reason) => enter(() => handlers.onClose(reason)),
        });
      },
    };
    const servers = world.processes.map((each) => world.address(each));
    this.kind = kind;
    this.process = process;
    this.client = createClientOver(dialer, servers, { timeoutMs: TIMEOUT_MS });
    this.users = this.client.bucket(bucket, { schema, onInvalid: 'skip', indexes: DECLARED[kind] });
    this.run = (work) => new Promise((resolve) => enter(() => resolve(work())));
  }

  /** Whether guarantee 2 holds for its writes. */
  get knowsUniqueIndex(): boolean {
    return !['plain', 'knows-tags', 'knows-email-and-team'].includes(this.kind);
  }

  /** What its function makes of a record's value. The program must declare the index. */
  indexed(name: IndexName, value: string): string {
    const definition = (DECLARED[this.kind] as typeof indexes)[name];
    const user = { email: value, team: value, tags: [value], stamp: 0 };
    return ('key' in definition ? definition.key(user) : definition.keys(user)[0])!;
  }
}
