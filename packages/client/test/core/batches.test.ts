/**
 * Batches of puts and gets against a model cluster that loses replies, forces splits, expires sessions and reads from
 * lagging replicas. Each caller must get its own outcome once, and that outcome must be true.
 */
import type { ErrorCode, GroupId, Version } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, groupOfKey, KvorumError } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import type { OperationResult } from '../../src/core/index.ts';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import type { Fault } from './model-cluster.ts';
import { faults, layout, ModelCluster, REFUSED_KEY } from './model-cluster.ts';

/** Longer than any script of faults can delay an operation. */
const TIMEOUT_MS = 120_000;

const key = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
const isCancelled = fc.constantFrom(false, false, false, false, false, false, false, true);
const operation = fc.oneof(
  { weight: 8, arbitrary: fc.record({ type: fc.constant('put'), key, isCancelled }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('put'), key: fc.constant(REFUSED_KEY), isCancelled }) },
  { weight: 7, arbitrary: fc.record({ type: fc.constant('get'), key, isCancelled }) },
);
/** The operations of one turn of the event loop, which the client batches by group. Cancellations follow the pause. */
const turn = fc.record({
  operations: fc.array(operation, { minLength: 1, maxLength: 10 }),
  writtenByOthers: fc.array(key, { maxLength: 3 }),
  level: fc.constantFrom('linearizable', 'session', 'causal'),
  pauseMs: fc.constantFrom(0, 1, 5, 50, 1500),
});
type Turn = typeof turn extends fc.Arbitrary<infer T> ? T : never;

/** Each script draws on a few kinds of fault only, so that particular sequences of them are likely. */
const script = fc
  .subarray([...faults], { minLength: 2, maxLength: 5 })
  .chain((kinds) => fc.array(fc.constantFrom<Fault>('none', ...kinds), { maxLength: 50, size: 'max' }));

interface Submitted extends Pick<Turn['operations'][number], 'type' | 'key' | 'isCancelled'> {
  /** Unique; the value of a put. */
  readonly id: string;
  readonly group: GroupId;
  /** The lowest revision at which the operation may take effect. */
  readonly minRevision: Version;
  readonly outcomes: (OperationResult | KvorumError)[];
}

class Run {
  readonly submitted: Submitted[] = [];
  readonly cluster: ModelCluster;
  readonly #clock = new ManualClock();
  readonly #client: ClientCore;
  /** By group, the highest version that a caller has been told. */
  readonly #seen = layout.groups.map(() => 0);

  constructor(script: readonly Fault[]) {
    this.cluster = new ModelCluster(this.#clock, script);
    const ports = { clock: this.#clock, random: { nextUint32: () => 2 ** 31 }, timings: defaultClientTimings };
    const seeds = layout.nodes.map(({ address }) => address);
    this.#client = new ClientCore({ ...ports, dialer: this.cluster }, seeds);
  }

  take({ operations, writtenByOthers, level, pauseMs }: Turn): void {
    for (const each of writtenByOthers)
      this.cluster.group(groupOfKey(layout, encodeUtf8(each))).write(each, encodeUtf8('other'));
    const calls = operations.map((each) => this.#submit(each, level));
    this.#clock.advance(pauseMs);
    for (const [place, call] of calls.entries()) if (operations[place]?.isCancelled) this.#client.cancel(call);
  }

  /** Lets every operation end, and every delayed request arrive. */
  finish(): void {
    this.#clock.advance(2 * TIMEOUT_MS);
    this.#client.close();
  }

  #submit(given: Turn['operations'][number], level: Turn['level']): ReturnType<ClientCore['submit']> {
    const bytes = encodeUtf8(given.key);
    const group = groupOfKey(layout, bytes);
    const id = `${this.submitted.length}`;
    const minRevision = given.type === 'put' ? Math.max(...this.#seen) + 1 : this.#minRevisionOfRead(group, level);
    const outcomes: Submitted['outcomes'] = [];
    this.submitted.push({ ...given, id, group, minRevision, outcomes });
    const done = (outcome: OperationResult | KvorumError): void => {
      outcomes.push(outcome);
      this.#seen[group] = Math.max(this.#seen[group] ?? 0, versionOf(outcome));
    };
    if (given.type === 'put')
      return this.#client.submit({ type: 'put', key: bytes, value: encodeUtf8(id) }, TIMEOUT_MS, done);
    return this.#client.submit(
      { type: 'get', key: bytes },
      TIMEOUT_MS,
      done,
      level === 'linearizable' ? undefined : { level },
    );
  }

  #minRevisionOfRead(group: GroupId, level: Turn['level']): Version {
    const { revision } = this.cluster.group(group);
    if (level === 'linearizable') return revision;
    return level === 'session' ? (this.#seen[group] ?? 0) : Math.min(revision, Math.max(...this.#seen));
  }
}

function versionOf(outcome: OperationResult | KvorumError): Version {
  if (outcome instanceof KvorumError || (outcome.type !== 'value' && outcome.type !== 'result')) return 0;
  return (outcome.type === 'value' ? outcome.found?.version : outcome.result.version) ?? 0;
}

/** The only failures that retries cannot hide. */
function excusesFor(submitted: Submitted, struck: ReadonlySet<Fault>): ErrorCode[] {
  const codes: ErrorCode[] = [];
  if (submitted.isCancelled) codes.push('cancelled');
  if (submitted.key === REFUSED_KEY) codes.push('too-large');
  if (submitted.type === 'put' && struck.has('expire-sessions')) codes.push('outcome-unknown');
  if (submitted.type === 'get' && struck.has('ignore-floor')) codes.push('foreign-session');
  return codes;
}

/** Returns the kind of the outcome. */
function check(submitted: Submitted, cluster: ModelCluster): string {
  const what = `${submitted.type} ${submitted.id}`;
  const group = cluster.group(submitted.group);
  const executed = group.writes.filter(({ value }) => decodeUtf8(value) === submitted.id).map(({ version }) => version);
  expect(submitted.outcomes.length, what).toBe(1);
  const outcome = submitted.outcomes[0] as OperationResult | KvorumError;
  if (outcome instanceof KvorumError) {
    expect(excusesFor(submitted, cluster.struck), what).toContain(outcome.code);
    expect(executed.length, what).toBeLessThanOrEqual(outcome.outcome === 'unknown' ? 1 : 0);
    return outcome.code;
  }
  if (outcome.type === 'value') {
    expect(outcome.found, what).toEqual(group.valueAt(submitted.key, outcome.served.revision));
    expect(outcome.served.revision, what).toBeGreaterThanOrEqual(submitted.minRevision);
  } else {
    expect(executed, what).toEqual([versionOf(outcome)]);
    expect(versionOf(outcome), what).toBeGreaterThanOrEqual(submitted.minRevision);
  }
  return outcome.type;
}

it('every operation of a batch ends once, with an outcome that the model confirms', () => {
  const kinds = new Set<string>();
  const property = fc.property(fc.array(turn, { minLength: 1, maxLength: 8 }), script, (turns, given) => {
    const run = new Run(given);
    for (const each of turns) run.take(each);
    run.finish();
    for (const submitted of run.submitted) kinds.add(check(submitted, run.cluster));
  });
  // The session is lost after an executed batch was split: too rare a sequence to leave to the seed.
  const put = { type: 'put', key: 'a', isCancelled: false } as const;
  const batch: Turn = { operations: [put, put], writtenByOthers: [], level: 'session', pauseMs: 0 };
  const example: [Turn[], Fault[]] = [[batch], ['none', 'lose-reply', 'wrong-group', 'expire-sessions']];
  fc.assert(property, { seed: 1, numRuns: runsOf(300), examples: [example] });
  expect(kinds).toEqual(new Set(['result', 'value', 'cancelled', 'too-large', 'outcome-unknown', 'foreign-session']));
});
