/**
 * `npm run litmus -- --seeds 1000`: counts how often each anomaly occurs at each level. Exits with status 1 if an
 * anomaly occurs at a level that forbids it.
 */
import { Command } from 'commander';
import { terminalOutput } from '../../cli/console.ts';
import { positiveInteger } from '../../cli/flag-values.ts';
import { markdownTable } from '../../cli/markdown-table.ts';
import { forbids, litmusLevels, litmusTests, surprises } from './litmus.ts';

new Command('litmus')
  .description('Runs litmus tests at each consistency level, and counts how often each anomaly occurs.')
  .option('--seeds <n>', 'runs of each test at each level', positiveInteger, 100)
  .option('--seed <n>', 'the first seed', positiveInteger, 1)
  .allowExcessArguments(false)
  .action(({ seeds, seed }: { readonly seeds: number; readonly seed: number }) => {
    const broken: string[] = [];
    const rows = litmusTests.map((test) => [
      test.name,
      ...litmusLevels.map((level) => {
        const seen = surprises(test, level, seed, seeds);
        if (!forbids(level, test)) return `${seen.length}`;
        if (seen.length > 0) broken.push(`${test.name} at ${level}: seed ${seen.join(', ')}`);
        return seen.length === 0 ? 'never' : `${seen.length}, forbidden`;
      }),
    ]);
    const head = ['anomaly', ...litmusLevels];
    const table = markdownTable([head, ...rows], ['left', ...litmusLevels.map(() => 'right' as const)]);
    terminalOutput().print([
      `Runs that showed the anomaly, out of ${seeds}. "never": the level forbids it, and no run showed it.`,
      '',
      ...table,
      ...broken,
    ]);
    process.exitCode = broken.length === 0 ? 0 : 1;
  })
  .parse();
