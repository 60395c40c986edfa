/**
 * Programs that write to one indexed bucket. Each has its own keys and index values, so it knows the exact result of
 * its look-ups.
 *
 * State: the acknowledged records of each program.
 */
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { Workers } from '@kvorum/test-support/servers/workers';

interface User {
  readonly email: string;
  readonly team: string;
}

const KEYS = 10;
const STEPS_PER_PHASE = 4;
const TEAMS = 3;
const DELETE_EVERY = 7;
const PAUSE_MS = 100;
const indexes = { email: { unique: true, key: (user: User) => user.email }, team: { key: (user: User) => user.team } };

const open = (client: Client) => client.bucket('users', { indexes });
const byKey = (records) => new Map(records.map(({ key, value }) => [key, value]));

class Program {
  readonly name: string;
  readonly records = new Map<string, User>();
  readonly users: ReturnType<typeof open>;

  constructor(name: string, client: Client) {
    this.name = name;
    this.users = open(client);
  }

  async step(n: number) {
    const key = `${this.name}-${n % KEYS}`;
    const former = this.records.get(key);
    const user = { email: `${this.name}-${n}@example.com`, team: `${this.name}-${n % TEAMS}` };
    if (n % DELETE_EVERY === 0) {
      await this.users.delete(key);
      this.records.delete(key);
    } else {
      await this.users.put(key, user);
      this.records.set(key, user);
    }
    await this.expectLookUps(user);
    if (former !== undefined) await this.expectLookUps(former);
  }

  async expectLookUps({ email, team }: User) {
    const records = [...this.records];
    const holder = records.find(([, user]) => user.email === email)?.[0];
    expect((await this.users.index('email').get(email))?.key).toBe(holder);
    const members = records.filter(([, user]) => user.team === team);
    expect(byKey(await this.users.index('team').getAll(team))).toEqual(new Map(members));
  }
}

/** Starts one program for each client. */
export function startBucketLoad(bench: Bench, clients: Record<string, Client>) {
  const programs = Object.entries(clients).map(([name, client]) => new Program(name, client));
  const workers = new Workers(bench);
  for (const program of programs) workers.repeat(program.name, PAUSE_MS, (n) => program.step(n));

  return {
    progress: () => workers.progress(STEPS_PER_PHASE),
    /** Checks that the bucket and each index have exactly the acknowledged records. */
    async check(client: Client) {
      await workers.stop();
      const users = open(client);
      const acknowledged = new Map(programs.flatMap(({ records }) => [...records]));
      for (const source of [users, users.index('email'), users.index('team')])
        expect(byKey(await Readable.from(source.scan()).toArray())).toEqual(acknowledged);
      for (const program of programs) for (const user of program.records.values()) await program.expectLookUps(user);
    },
  };
}
