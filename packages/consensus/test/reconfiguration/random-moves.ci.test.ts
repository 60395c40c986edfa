/**
 * Random schedules of moves, with loss, repetition, reordering, crashes, stale layouts, compaction and snapshots. The
 * cluster checks safety after every step; once the faults end, the move must complete.
 */
import { marked } from '@kvorum/common';
import { expect, it } from 'vitest';
import { Random } from '../random.ts';
import { ChainCluster } from './chain-cluster.ts';

const SCHEDULES = Number(process.env['SCHEDULES'] ?? 120);
const ids = [1, 2, 3, 4, 5];
const weights = {
  deliver: 60,
  repeat: 2,
  drop: 4,
  persist: 30,
  apply: 10,
  round: 8,
  calm: 1,
  propose: 4,
  read: 4,
  learn: 8,
  change: 3,
  compact: 1,
  snapshot: 3,
  restart: 1,
};

function act(cluster: ChainCluster, random: Random, step: number): void {
  const id = random.pick(ids);
  const action = random.weighted(weights);
  switch (action) {
    case 'deliver':
    case 'repeat':
    case 'drop': {
      const place = random.below(random.chance(0.8) ? 2 : cluster.packets.length);
      const packet = action === 'repeat' ? cluster.packets[place] : cluster.packets.splice(place, 1)[0];
      if (packet !== undefined && action !== 'drop') cluster.deliver(packet);
      return;
    }
    case 'round':
      return cluster.round(
        id,
        ids.filter(() => random.chance(0.9)),
      );
    case 'calm':
      cluster.autoPersist = true;
      cluster.run(
        2,
        ids.filter(() => random.chance(0.8)),
      );
      cluster.autoPersist = false;
      return;
    case 'learn':
      return cluster.learn(id, cluster.goals.length - 1 - random.below(Math.min(3, cluster.goals.length)));
    case 'change':
      cluster.establish();
      if (cluster.goal.move === undefined)
        cluster.move([id, ...ids.filter((other) => other !== id && random.chance(0.5))], []);
      else if (random.chance(0.03)) cluster.cancel([]);
      return;
    case 'propose':
      return void cluster.propose(cluster.leader ?? id, `command ${step}`);
    case 'snapshot':
      return cluster.installSnapshot(id);
    default:
      cluster[action](id);
  }
}

it('random moves are safe, and complete once the faults end', () => {
  let configurations = 0;
  for (let seed = 1; seed <= SCHEDULES; seed += 1) {
    const random = new Random(seed);
    const cluster = new ChainCluster(ids, [1, 2, 3]);
    cluster.autoPersist = false;
    for (let step = 0; step < 2000; step += 1) act(cluster, random, step);
    cluster.autoPersist = true;
    for (let phase = 0; phase < 2; phase += 1) {
      for (const id of ids) cluster.learn(id);
      cluster.run(20);
      cluster.establish();
    }
    const { established, members, move } = cluster.goal;
    expect(move, `seed ${seed}`).toBeUndefined();
    cluster.propose(cluster.leader ?? 1, 'last');
    cluster.run(3);
    expect(cluster.decided.at(-1)?.payload, `seed ${seed}`).toEqual(new TextEncoder().encode('last'));
    for (const id of members) expect(cluster.chain(id)?.decidedIndex, `seed ${seed}`).toBe(cluster.decided.length);
    configurations += established;
  }
  expect(configurations).toBeGreaterThan(3 * SCHEDULES);
  for (const mark of ['entered-by-catch-up', 'entered-by-snapshot']) expect(marked(mark), mark).toBeGreaterThan(0);
});
