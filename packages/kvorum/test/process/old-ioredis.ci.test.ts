/** `redisOptions` in a project that has another version of ioredis. */
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';

it.each(['5.8.2', '6.0.0'])('refuses ioredis %s, and opens nothing', async (version) => {
  const bench = testBench();
  cpSync(new URL('../../bundle/library', import.meta.url), bench.directory('library'), { recursive: true });
  mkdirSync(bench.directory('node_modules/ioredis'), { recursive: true });
  writeFileSync(bench.directory('node_modules/ioredis/package.json'), JSON.stringify({ version }));
  writeFileSync(bench.directory('package.json'), '{ "type": "module" }');
  writeFileSync(
    bench.directory('program.js'),
    `import { redisOptions } from './library/local.js';
     await redisOptions(${JSON.stringify(bench.directory('data'))}).catch(({ code, message }) => console.log(code, message));`,
  );
  const program = bench.startScript(bench.directory('program.js'));
  await program.exit();
  expect(program.output).toMatch(/unsupported .*install ioredis 6\.1 or later/);
  expect(existsSync(bench.directory('data'))).toBe(false);
});
