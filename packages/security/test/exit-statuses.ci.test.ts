/** Fails each file operation of every command, and compares the exit status with the files. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { systemError } from '@kvorum/test-support/system-error';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { main } from '../src/main.ts';

const INIT = 'init --hosts a,b';

afterEach(restore);

function restore(): void {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
}

async function run(line: string, parent: string, failingStep = Infinity) {
  let steps = 0;
  let output = '';
  for (const name of ['mkdirSync', 'writeFileSync', 'renameSync', 'fsyncSync'] as const) {
    const original = fs[name] as (...args: unknown[]) => undefined;
    vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
      steps += 1;
      if (steps === failingStep) throw systemError('ENOSPC', name);
      return name === 'fsyncSync' ? undefined : original(...args);
    });
  }
  for (const stream of [process.stdout, process.stderr]) {
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output += text.toString();
      return true;
    });
  }
  syncBuiltinESMExports();
  const status = await main([...line.split(' '), path.join(parent, 'certs')]);
  restore();
  return { status, output, hasFailed: steps >= failingStep };
}

function contentsOf(parent: string): Map<string, string> {
  const read = (file: string): string => (fs.statSync(file).isFile() ? fs.readFileSync(file, 'utf8') : '');
  const names = fs.readdirSync(parent, { recursive: true, encoding: 'utf8' }).sort();
  return new Map(names.map((name) => [name, read(path.join(parent, name))]));
}

const commands: [line: string, earlier: string[]][] = [
  ['rotate-ca', [INIT]],
  ['rotate-ca --finish', [INIT, 'rotate-ca', 'renew']],
  [INIT, []],
  ['issue --hosts c,d', [INIT]],
  ['renew', [INIT]],
  ['admin-token', []],
];

test.each(sampleOf(commands, 5))(
  'after a failure at any step, %s exits with 1 and no change, or with 4 and the steps to complete it',
  async (line, earlier) => {
    const template = temporaryDirectory();
    for (const each of earlier) await run(each, template);
    const before = contentsOf(template);
    const attempt = async (step: number) => {
      const parent = temporaryDirectory();
      fs.cpSync(template, parent, { recursive: true });
      const result = await run(line, parent, step);
      for (const [, from, to] of result.output.matchAll(/^ {2}rename (.*) to (.*)$/gm)) fs.renameSync(from!, to!);
      const changed = [...contentsOf(parent)].filter(([name, text]) => before.get(name) !== text);
      return { ...result, changed: changed.map(([name]) => name) };
    };
    const complete = await attempt(Infinity);
    expect(complete.status).toBe(0);
    for (let step = 1; ; step += 1) {
      const { status, changed, hasFailed } = await attempt(step);
      if (!hasFailed) break;
      expect([status, changed], `step ${step}`).toEqual(status === 1 ? [1, []] : [4, complete.changed]);
    }
  },
  60_000,
);
