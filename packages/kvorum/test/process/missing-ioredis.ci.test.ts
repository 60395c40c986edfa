/** `redisOptions` for a cluster, in a project without `node_modules`. */
import { cpSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';

it('is refused, unless the program passes the module or asks for a worker', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 1, { partitions: 1, flags: ['--redis-port', `${await freePort()}`] });
  cpSync(new URL('../../bundle/library', import.meta.url), bench.directory('library'), { recursive: true });
  writeFileSync(bench.directory('package.json'), '{ "type": "module" }');
  writeFileSync(
    bench.directory('program.js'),
    `import * as ioredis from '${pathToFileURL(createRequire(import.meta.url).resolve('ioredis')).href}';
     import { redisOptions } from './library/local.js';
     const url = 'kvorum://${cluster.endpoints[0]}';
     await redisOptions(url).catch(({ code, message }) => console.log(code, message));
     for (const use of [{ ioredis }, { worker: true }]) {
       const redis = new ioredis.Redis({ ...(await redisOptions(url, use)), maxRetriesPerRequest: null });
       console.log(await redis.incr('visits'), 'resends:', String(redis.options.autoResendUnfulfilledCommands));
       redis.disconnect();
     }`,
  );
  const program = bench.startScript(bench.directory('program.js'));
  await program.exit();
  expect(program.output).toMatch(/unsupported .*redisOptions\(db, \{ ioredis \}\)\s+1 resends: true\s+2 resends: true/);
});
