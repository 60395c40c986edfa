import { expect, onTestFinished, test } from 'vitest';
import { FileSorter } from '../src/scratch/file-sorter.ts';

test('merges several runs, and keeps the greatest value of a repeated key', async () => {
  const sorter = new FileSorter();
  onTestFinished(() => sorter.close());
  const keys = Array.from({ length: 1000 }, (_, at) => `\xff${(at * 7919) % 1000}`);
  for (const value of 'acb') for (const key of keys) await sorter.add([[key, value.repeat(3000)]]);
  const blocks: string[][] = [];
  for await (const block of sorter.read()) blocks.push(block.map(([key, value]) => key + value.charAt(0)));
  expect(blocks.length).toBeGreaterThan(1);
  expect(blocks.flat()).toEqual(keys.sort().map((key) => `${key}c`));
});
