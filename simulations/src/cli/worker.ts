/**
 * The worker process of the command line: it answers each task with an outcome. An exception ends the process, and the
 * parent reports that as the seed's failure.
 */
import { scenarios } from '../scenarios/index.ts';
import type { Task } from './task.ts';
import { performTask } from './task.ts';

process.on('message', (task: Task) => {
  const scenario = scenarios.find(({ name }) => name === task.scenario);
  if (scenario === undefined) throw new Error(`there is no scenario ${task.scenario}`);
  process.send?.(performTask(scenario, task));
});

// Ctrl-C reaches every process of the terminal. The parent decides what happens.
process.on('SIGINT', () => undefined);

process.send?.('ready');
