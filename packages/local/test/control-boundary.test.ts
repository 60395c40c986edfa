import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { TOKEN_HEADER } from '../src/control/protocol.ts';

const CONTROL_CODE = new RegExp(`${TOKEN_HEADER}|/control/|@kvorum/local|['"]SIG(STOP|CONT|KILL)`);

function filesWithControlCode(name: string): string[] {
  const source = fileURLToPath(new URL(`../../${name}/src`, import.meta.url));
  return readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file))
    .filter((file) => CONTROL_CODE.test(readFileSync(path.join(source, file), 'utf8')));
}

test('only the local package contains control code', () => {
  expect(filesWithControlCode('local')).not.toEqual([]);
  expect(['server', 'dashboard', 'http'].flatMap(filesWithControlCode)).toEqual([]);
});
