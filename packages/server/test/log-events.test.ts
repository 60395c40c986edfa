/** The reference lists the events that the server logs. It cannot check the names that the server composes. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const read = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8');

it('documents every log event', () => {
  const files = readdirSync(new URL('../src', import.meta.url), { recursive: true }).filter((file) =>
    file.endsWith('.ts'),
  );
  const events = files.flatMap((file) => read(`../src/${file}`).match(/(?<=event: ')[a-z-]+\.[a-z-]+/g) ?? []);
  const reference = read('../../../docs/reference/log-events.md');
  expect(events).toContain('peer.back');
  expect(events.filter((event) => !reference.includes(`| \`${event}\``))).toEqual([]);
});
