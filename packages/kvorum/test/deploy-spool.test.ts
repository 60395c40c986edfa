/** The containers of deploy/ have a read-only root, so restores and imports need a volume for their temporary files. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';

const read = (file: string) => readFileSync(new URL(`../../../deploy/${file}`, import.meta.url), 'utf8');

it('mounts a volume on disk at /tmp in every container', () => {
  expect(read('Dockerfile')).toMatch(/^VOLUME \/tmp$/m);
  const compose: unknown = parse(read('compose.yaml'), { merge: true });
  for (const node of [1, 2, 3]) {
    expect(compose).toHaveProperty(`services.db-${node}.volumes`, expect.arrayContaining([`tmp-${node}:/tmp`]));
    expect(compose).toHaveProperty(`volumes.tmp-${node}`, null);
  }
  const agent: unknown = parse(read('compose.backup.yaml'));
  expect(agent).toHaveProperty('services.backup.volumes', expect.arrayContaining(['tmp-backup:/tmp']));
  for (const file of ['statefulset.yaml', 'backup.yaml']) {
    const set: unknown = parse(read(`kubernetes/${file}`));
    const mount = { name: 'tmp', mountPath: '/tmp' };
    expect(set).toHaveProperty('spec.template.spec.containers.0.volumeMounts', expect.arrayContaining([mount]));
    expect(set).toHaveProperty('spec.template.spec.volumes', expect.arrayContaining([{ name: 'tmp', emptyDir: {} }]));
  }
});
