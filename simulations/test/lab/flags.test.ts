/** The parsing of the lab's flags. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { LabFlags } from '../../src/lab/flags.ts';
import { labCommand, readLabFlags } from '../../src/lab/flags.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-lab-'));
const config = path.join(folder, 'cluster.toml');
const node = (id: number): string => `[nodes.${id}]\nsource = "127.0.0.1:${7000 + id}"\n`;
writeFileSync(config, `delay = "20ms"\nprotocol = "abd"\n${node(1)}delays = { 2 = "50ms" }\n${node(2)}`);
afterAll(() => rmSync(folder, { recursive: true }));

function read(...argv: string[]): LabFlags {
  const command = labCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  return readLabFlags(command, argv);
}

it('takes one delay for all, a matrix, or a cluster file', () => {
  expect(read('--delay', '0.1s').delay).toBe(100);
  expect(read('--delay', '0, 50ms; 80, 0')).toMatchObject({ delay: [[0, 50], [80, 0]], nodes: [2] }); // oxfmt-ignore
  const fromFile = read('--config', config);
  expect(fromFile).toMatchObject({ delay: [[0, 50], [20, 0]], nodes: [2], protocols: ['abd'] }); // oxfmt-ignore
  expect(read('--config', config, '--protocols', 'raft').protocols).toEqual(['raft']);
});

it('explains every protocol and fault in its help', () => {
  let help = '';
  labCommand()
    .configureOutput({ writeOut: (text) => (help += text) })
    .outputHelp();
  const { protocols, faults } = read();
  for (const name of [...protocols, ...faults]) expect(help).toMatch(new RegExp(`^  ${name}: \\S`, 'm'));
});

it.each([
  [['--delay', '0'], 'It takes one delay'],
  [['--delay', 'soon'], 'It takes one delay'],
  [['--delay', '0,1;2'], 'as many rows as nodes'],
  [['--delay', '1,1;2,0'], '0 from a node to itself'],
  [['--delay', '0,1;2,0', '--nodes', '3'], 'is for 2 nodes'],
  [['--delay', '1s'], 'add --faults none'],
  [['--delay', '0,1;2,0', '--faults', 'leader killed'], 'needs 3 nodes, but the delay matrix has 2'],
  [['--config', devNull, '--delay', '5'], 'leave out --delay'],
  [['--config', devNull], 'it names no node'],
  [['--side-by-side', path.join(folder, 'page.html')], 'shows two --protocols'],
])('refuses %j', (argv, message) => {
  expect(() => read(...argv)).toThrow(message);
});
