/** What an idle node sends in a simulated cluster of 3 to 100, with a partition for each node. */
import { defaultTimings } from '@kvorum/common';
import { World } from '../simulations/dist/world/world.js';
import { benchmark } from './lib/flags.js';
import { table } from './lib/table.js';

const ROUNDS = 30;
const FORMED_MS = 3000;

benchmark('idle', 'Counts the frames of an idle node in simulated clusters of 3 to 100.').parse();

const row = table(['Nodes', 'Frames per node and heartbeat round', 'Their bytes'], 0);
for (const nodes of [3, 6, 12, 25, 50, 100]) {
  const world = new World({ seed: 1, nodes, partitions: nodes, replication: 3 });
  world.startAll();
  world.runFor(FORMED_MS);
  let [frames, bytes] = [0, 0];
  world.network.watch((_from, _to, frame) => {
    frames += 1;
    bytes += frame.length;
  });
  world.runFor(ROUNDS * defaultTimings.heartbeatRoundMs);
  row(nodes, frames / ROUNDS / nodes, Math.round(bytes / ROUNDS / nodes));
}
