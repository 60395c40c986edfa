/** The migrations of the index scenario, and the check that each step changes each record exactly once. */
import { isDeepStrictEqual } from 'node:util';
import type { WriteCall } from './guarantees.ts';
import type { Timeline } from './timeline.ts';
import type { User } from './users.ts';
import { KEYS } from './users.ts';
import type { Write } from './writes.ts';

/** The calls of one such period compete for the same steps. */
const STEP_PERIOD_MS = 400;

/** A step changes an indexed value, and is not idempotent. It keeps the stamp. */
function afterStep(user: User, name: string): User {
  return { ...user, team: user.team === 'red' ? 'blue' : 'red', steps: [...(user.steps ?? []), name] };
}

/** Resolves with the names of its steps. */
export const migrate: Write = {
  name: 'migrate',
  changes: () => KEYS,
  run: async ({ users }) => {
    const period = Math.floor(Date.now() / STEP_PERIOD_MS);
    const names = [`step-${period - 1}`, `step-${period}`];
    await users.migrate(Object.fromEntries(names.map((name) => [name, (user: User) => afterStep(user, name)])));
    return names;
  },
};

/** No other write of the round may bring an earlier stamp back, as a revert does. */
export function faultsOfMigrations(timeline: Timeline, bucket: string, writes: readonly WriteCall[]): string[] {
  const calls = writes.filter(({ write }) => write === migrate);
  if (calls.length === 0) return [];
  return KEYS.flatMap((key) => {
    const { applied, faults } = stepsAppliedTo(timeline, `${bucket}/${key}`);
    for (const name of new Set(calls.flatMap(namesOf))) {
      const times = applied.filter((each) => each === name).length;
      const itsCalls = calls.filter((call) => namesOf(call).includes(name));
      const beganMs = Math.min(...itsCalls.map((call) => call.beganMs));
      const endedMs = Math.min(...itsCalls.map((call) => call.endedMs));
      const exists = timeline.during(`${bucket}/${key}`, { beganMs, endedMs }).every((at) => at.content !== 'absent');
      if (times > 1 || (times === 0 && exists)) faults.push(`${name} has changed ${key} ${times} times`);
    }
    return faults;
  });
}

const namesOf = ({ result = [] }: WriteCall): string[] => result as string[];

function stepsAppliedTo(timeline: Timeline, key: string): { applied: string[]; faults: string[] } {
  const [applied, faults]: [string[], string[]] = [[], []];
  const stamps = new Set<number>();
  for (const { content, before, version } of timeline.changesOf(key)) {
    if (typeof content !== 'object') continue;
    const isMigrated = stamps.has(content.stamp);
    stamps.add(content.stamp);
    if (!isMigrated) continue;
    const names = typeof before === 'object' ? (content.steps ?? []).slice(before.steps?.length) : [];
    if (!isDeepStrictEqual(content, names.reduce(afterStep, before as User)))
      faults.push(`a migration has lost a write: ${key}@${version} follows ${JSON.stringify(before)}`);
    applied.push(...names);
  }
  return { applied, faults };
}
