/** What an idle node sends in a simulated cluster of 3 to 100, with a partition for each node: `npm run bench -- idle [-- --chart FILE.svg]`. */
import { writeFile } from 'node:fs/promises';
import { Command } from 'commander';
import { defaultTimings } from '@kvorum/common';
import { outputFile } from '../simulations/dist/cli/flag-values.js';
import { World } from '../simulations/dist/world/world.js';
import { lineChart } from './line-chart.js';

const ROUNDS = 30;
const FORMED_MS = 3000;

const { chart } = new Command('npm run bench -- idle --')
  .description('Counts the frames of an idle node in simulated clusters of 3 to 100.')
  .option('--chart <file>', 'write a picture, as SVG', outputFile)
  .parse()
  .opts();

process.stdout.write('| nodes | frames of each in a heartbeat round | their bytes |\n| --: | --: | --: |\n');
const points = [3, 6, 12, 25, 50, 100].map((nodes) => {
  const world = new World({ seed: 1, nodes, partitions: nodes, replication: 3 });
  world.startAll();
  world.runFor(FORMED_MS);
  let [frames, bytes] = [0, 0];
  world.network.watch((_from, _to, frame) => {
    frames += 1;
    bytes += frame.length;
  });
  world.runFor(ROUNDS * defaultTimings.heartbeatRoundMs);
  const perRound = frames / ROUNDS / nodes;
  process.stdout.write(`| ${nodes} | ${perRound.toFixed(1)} | ${Math.round(bytes / ROUNDS / nodes)} |\n`);
  return { x: nodes, y: perRound };
});
if (chart !== undefined)
  await writeFile(chart, lineChart({ x: 'nodes', y: 'frames in a round', lines: new Map([['an idle node', points]]) }));
