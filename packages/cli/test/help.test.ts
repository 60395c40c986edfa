import { expect, test } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { sections, topics, usageOf } from '../src/arguments/command-spec.ts';
import { commandTable } from '../src/command-table.ts';
import { complete } from '../src/repl/completion.ts';
import { helpText } from '../src/arguments/help.ts';

const session = useCluster();
const run = (line: string, dashboard = 'http://db1:45678/ui/') => session.run(line, { dashboard });

/** The typed command and the next prompt take a line each. */
function expectOneScreen(lines: readonly string[]): void {
  expect(lines.length).toBeLessThanOrEqual(24 - 2);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
}

test('the overview lists every command under its topic, on one screen', async () => {
  const { out } = await run('help');
  expectOneScreen(out.trimEnd().split('\n'));
  const blocks = out.split(/\n(?=\S)/);
  for (const spec of commandTable) {
    const topic = topics.find((name) => sections[name] === spec.section);
    expect(blocks.find((block) => block.startsWith(`${topic} `))).toContain(` ${usageOf(spec)}`);
  }
});

test.each(topics)('"help %s" describes the commands of the topic', async (topic) => {
  const { status, out } = await run(`help ${topic}`);
  expect(status).toBe(0);
  for (const spec of commandTable.filter(({ section }) => section === sections[topic]))
    expect(out.replaceAll(/\s+/g, ' ')).toContain(`${usageOf(spec)} ${spec.summary}`);
  expectOneScreen(helpText(commandTable, { about: undefined, topic }, (_style, text) => text));
});

test.each([...topics, ...commandTable.map(({ name }) => name)])('"help %s" fits 80 columns', async (word) => {
  const { out } = await run(`help ${word}`);
  expect(out.split('\n').filter((line) => line.length > 80)).toEqual([]);
  for (const line of commandTable.find(({ name }) => name === word)?.details ?? [])
    expect(out.replaceAll(/\s+/g, ' ')).toContain(line.replaceAll(/\s+/g, ' '));
});

test.each(commandTable)(
  '"help $name" has each shell command in quotes, or whole on a line of its own',
  async (spec) => {
    const { out } = await run(`help ${spec.name}`);
    for (const example of spec.details.filter((line) => /(?<!")kvorum client /.test(line))) {
      expect(example).toMatch(/^ {2}\S/);
      expect(out.split('\n')).toContain(example);
    }
  },
);

test('--help explains the command alone, also with --json', async () => {
  expect(await run('get --help --json')).toEqual(await run('help get'));
});

test('topics are completed and suggested', async () => {
  expect(complete('help clu', { client: session.cluster().client, keysSeen: [] })[0]).toEqual(['cluster ']);
  expect((await run('help clustre')).err).toContain('did you mean "cluster"?');
});

test('"dashboard" prints the link', async () => {
  const { out } = await run('dashboard; dashboard --json', 'http://a:1/ui/#control=1');
  expect(out).toBe('http://a:1/ui/#control=1\n{"command":"dashboard","link":"http://a:1/ui/#control=1"}\n');
});
