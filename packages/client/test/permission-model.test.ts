import path from 'node:path';
import { expect, test } from 'vitest';
import { checkPermissionModel } from '../src/embedded/permission-model.ts';

const DATA = path.resolve('/srv/data');
const ALL = ['fs.read', 'fs.write', 'child'];

function start(version: string, granted: string[], isTemporary = false) {
  const permission = { has: (scope: string) => granted.includes(scope) };
  return () => checkPermissionModel({ path: DATA, isTemporary }, { version, permission });
}

test('on Node.js 20, the refusal names exactly the missing grants', () => {
  expect(start('v20.19.0', ALL)).not.toThrow();
  expect(start('v20.19.0', ['fs.read', 'fs.write'])).toThrow('start Node.js with --allow-child-process, or');
  const files = path.join(DATA, '*');
  expect(start('v20.19.0', ['child'])).toThrow(`with --allow-fs-read="${files}" --allow-fs-write="${files}", or`);
});

test('a temporary directory needs a grant for its parent', () => {
  expect(start('v20.19.0', ['fs.read', 'child'], true)).toThrow(`--allow-fs-write="${path.resolve('/srv/*')}"`);
});

test('on later versions, no grant helps', () => {
  expect(start('v24.16.0', ALL)).toThrow(/cannot give durability.*run "kvorum server" separately/);
});
