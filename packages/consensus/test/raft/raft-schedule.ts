/** Random schedules of Raft. */
import type { NodeId } from '@kvorum/common';
import type { RaftEffects, RaftInput } from '../../src/lab/raft/types.ts';
import { runOn, scheduleOptions, transferOptions } from '../schedule.ts';
import { RaftCluster } from './raft-cluster.ts';

/** Runs one schedule; an error names the seed. */
export function runSchedule(ids: readonly NodeId[], seed: number, steps: number): RaftCluster {
  return runOn(new RaftCluster(ids, scheduleOptions), seed, steps);
}

/** The same, where leaders are told to make room for others. */
export function runTransferringSchedule(ids: readonly NodeId[], seed: number, steps: number): RaftCluster {
  return runOn(new RaftCluster(ids, transferOptions), seed, steps);
}

/** The same, where disks hang now and then, so that leaders have others take their place. */
export function runStallingSchedule(ids: readonly NodeId[], seed: number, steps: number): RaftCluster {
  return runOn(new StallingCluster(ids, scheduleOptions), seed, steps);
}

const ROUNDS_PER_STALL = 7;

class StallingCluster extends RaftCluster {
  #rounds = 0;

  override step(id: NodeId, inputs: readonly RaftInput[]): RaftEffects {
    const changed = inputs.map((input): RaftInput => {
      if (input.type !== 'heartbeat-round') return input;
      this.#rounds += 1;
      // Until the schedule ends the disorder, and disks write at once.
      return { ...input, stalled: !this.autoPersist && this.#rounds % ROUNDS_PER_STALL === 0 };
    });
    return super.step(id, changed);
  }
}
