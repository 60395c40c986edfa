/**
 * Clients of every gateway that record histories of strings, transactions, scripts, paged collections and blocking
 * pops.
 */
import { Noise } from '@kvorum/testing';
import { expect } from 'vitest';
import { seedsUpTo } from '../sample.ts';
import type { Bench } from '../servers/bench.ts';
import { until, WAIT_MS_MAX } from '../servers/deadline.ts';
import { print } from '../servers/print.ts';
import { keyInGroup, keyOfEachGroup } from '../servers/test-client.ts';
import { Workers } from '../servers/workers.ts';
import type { Workload } from '../servers/fault-run.ts';
import type { RedisCluster } from './redis-cluster.ts';
import type { Keys } from './appends.ts';
import { Appends } from './appends.ts';
import type { Answer, Eval, Send } from './caller.ts';
import { Caller, inScripts } from './caller.ts';
import { Flags } from './flags.ts';
import { PagedAppends } from './paged-appends.ts';
import { Pops } from './pops.ts';
import { Registers } from './registers.ts';

const WORKERS_PER_KIND = 2;
const THINK_MS = 20;
/** Of each kind of operation, between two faults. */
const SUCCESSES_PER_PHASE = 4;

/** Each round has its own keys and its own seed. */
export async function startHistories(bench: Bench, { cluster, ports }: RedisCluster, round: number): Promise<Workload> {
  const noise = new Noise(round);
  const layout = await cluster.node(0).layout();
  const partitions = layout.groups.length - 1;
  const keysOf = (name: string): string[] => keyOfEachGroup(layout, `${round}/${name}`);
  const [plain, counters] = [keysOf('plain').slice(0, 2), keysOf('counter').slice(2)];
  const lists = ['a', 'b', 'c', 'd', 'e', 'f'].flatMap(keysOf);
  const oneOf = (keys: readonly string[]): string => keys[noise.below(keys.length)] as string;
  const [pagedLists, pagedSets] = [keysOf('paged list'), keysOf('paged set')];
  const collections = [...pagedLists, ...pagedSets];
  const threeOf = (keys: readonly string[]): Keys => {
    const left = [...keys];
    const take = (): string => left.splice(noise.below(left.length), 1)[0] as string;
    return [take(), take(), take()];
  };
  const someOf = (keys: readonly string[]): string[] => threeOf(keys).slice(noise.below(3));
  const anyEval = (): Eval => (noise.below(2) === 0 ? 'EVAL' : 'EVAL_RO');

  const [registers, appends] = [new Registers(), new Appends()];
  const paged = new PagedAppends(appends);
  const reader = new Caller(bench, ports, 0);
  await paged.fill((await reader.next()).send, pagedLists, pagedSets);
  const pops = new Pops(keyInGroup(layout, 1, `${round}/queue`), keyInGroup(layout, partitions, `${round}/moved`));
  const flags = new Flags((generation) => [
    keyInGroup(layout, 1, `${round}/data/${generation}`),
    keyInGroup(layout, partitions, `${round}/flag/${generation}`),
  ]);
  const kinds: Record<string, (send: Send) => Promise<Answer>> = {
    get: (send) => registers.get(send, oneOf([...plain, ...counters])),
    set: (send) => registers.set(send, oneOf(plain)),
    incr: (send) => registers.increment(send, oneOf(counters)),
    'script get': (send) => registers.get(inScripts(send, anyEval()), oneOf([...plain, ...counters])),
    'script set': (send) => registers.set(inScripts(send, 'EVAL'), oneOf(plain)),
    'script incr': (send) => registers.increment(inScripts(send, 'EVAL'), oneOf(counters)),
    mget: (send) => appends.mget(send, threeOf(lists)),
    multi: (send) => appends.multi(send, threeOf(lists)),
    watch: (send) => appends.watch(send, threeOf(lists)),
    script: (send) => appends.script(send, threeOf(lists)),
    'script read': (send) => appends.readingScript(send, anyEval(), someOf(lists)),
    pipeline: (send) => appends.pipeline(send, threeOf(lists)),
    'paged read': (send) => paged.read(send, threeOf(collections), anyEval()),
    'paged declared read': (send) => {
      const keys = someOf(collections);
      return paged.read(send, keys, anyEval(), keys);
    },
    'paged multi': (send) => paged.multi(send, threeOf(pagedLists)),
    'paged script': (send) => paged.script(send, threeOf(collections)),
    push: (send) => pops.push(send),
    'blocking pop': (send) => pops.pop(send),
    'blocking move': (send) => pops.move(send),
    'read flag': (send) => flags.read(send),
    'write flag': (send) => flags.write(send),
  };

  const outcomes = { committed: 0, 'not-applied': 0, unknown: 0 };
  const unproven = new Set(Object.keys(kinds).flatMap((kind) => ports.map((_, place) => `${kind} at ${place}`)));
  const callers = Object.entries(kinds).flatMap(([kind, operation], index) =>
    seedsUpTo(/^(?:write flag|paged |script )/.test(kind) ? 1 : WORKERS_PER_KIND).map((worker) => {
      return { kind, operation, worker, caller: new Caller(bench, ports, index + worker) };
    }),
  );
  const successes = new Map<string, number>();
  const longest = { kind: '', ms: 0 };
  const workers = new Workers(bench);
  for (const { kind, operation, worker, caller } of callers) {
    workers.repeat(`${kind} ${worker}`, THINK_MS, async () => {
      const { place, send } = await caller.next();
      const startMs = performance.now();
      const { outcome } = await operation(send);
      const ms = Math.round(performance.now() - startMs);
      if (ms > longest.ms) Object.assign(longest, { kind, ms });
      outcomes[outcome] += 1;
      if (outcome !== 'committed') return;
      unproven.delete(`${kind} at ${place}`);
      successes.set(kind, (successes.get(kind) ?? 0) + 1);
    });
  }
  /** Ends early with the error of a worker. */
  const untilNone = async (late: () => string[]): Promise<void> => {
    await until('progress', WAIT_MS_MAX, async () => {
      if (
        await workers.progress(0).then(
          () => true,
          () => false,
        )
      )
        expect(late()).toEqual([]);
      return true;
    });
    await workers.progress(0);
  };
  const progress = (): Promise<void> => {
    successes.clear();
    return untilNone(() => Object.keys(kinds).filter((kind) => (successes.get(kind) ?? 0) < SUCCESSES_PER_PHASE));
  };

  const check = async (): Promise<void> => {
    await untilNone(() => [...unproven]);
    await workers.stop();

    const readBack = async (read: (send: Send) => Promise<Answer>): Promise<Answer> =>
      until('final read', WAIT_MS_MAX, async () => {
        const answer = await read((await reader.next()).send);
        return answer.outcome === 'committed' && answer;
      });
    for (const key of [...plain, ...counters]) await readBack((send) => registers.get(send, key));
    const strings = await readBack((send) => appends.mget(send, lists));
    const values = [...strings.values, ...(await readBack((send) => paged.read(send, collections))).values];
    const left = await readBack((send) => pops.readBack(send));

    const counts = Object.entries(outcomes).map(([outcome, count]) => `${count} ${outcome}`);
    print(`round ${round}: ${counts.join(', ')}; longest: ${longest.kind}, ${longest.ms} ms`);
    expect(registers.complaints()).toEqual([]);
    expect(appends.complaints(new Map([...lists, ...collections].map((key, at) => [key, values[at] ?? ''])))).toEqual(
      [],
    );
    expect(flags.complaints()).toEqual([]);
    expect(pops.complaints(left)).toEqual([]);
  };
  return { progress, check };
}
