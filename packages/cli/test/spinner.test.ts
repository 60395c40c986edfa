import { expect, test } from 'vitest';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { Output } from '../src/output/output.ts';
import { withSpinner } from '../src/output/spinner.ts';

test('progress of work that ends before the spinner starts leaves nothing on the terminal', async () => {
  const streams = new Streams();
  const output = new Output(streams.output, Object.assign(streams.error, { isTTY: true }), {});
  await withSpinner(output, 'verify ...', (tell) => Promise.resolve(tell('verify: 3 keys')));
  output.notice('done');
  await streams.seeError('done');
  expect(streams.err).toBe('done\n');
});
