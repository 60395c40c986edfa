/** Without `--redis-failover`, a node that is cut off keeps its Redis clients waiting. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const DEPLOY = fileURLToPath(new URL('../../../deploy', import.meta.url));

it('sets --redis-failover in every file of deploy/ that sets a Redis port', () => {
  const files = readdirSync(DEPLOY, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(?:ya?ml|env|service)$/.test(name))
    .map((name) => ({ name, text: readFileSync(path.join(DEPLOY, name), 'utf8') }))
    .filter(({ text }) => /--redis-port=|KVORUM_REDIS_PORT/.test(text));
  expect(files).not.toEqual([]);
  for (const { name, text } of files) expect(text, name).toMatch(/- --redis-failover$|KVORUM_REDIS_FAILOVER=true/m);
});
