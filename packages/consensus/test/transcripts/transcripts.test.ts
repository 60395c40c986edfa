/**
 * Replays the transcripts in this folder, and compares their output with the recorded one. After a change of the
 * protocol, regenerate them with `npx vitest run transcripts --update`, and review the diff. script.ts runs them.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { FAILURE, replay } from './script.ts';

const read = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8');
const transcripts = readdirSync(new URL('.', import.meta.url)).filter((file) => file.endsWith('.txt'));

describe('protocol transcripts', () => {
  it.each(transcripts)('%s is what Sequence Paxos does', async (file) => {
    const replayed = replay(read(file));
    await expect(replayed).toMatchFileSnapshot(file);
    // An update must not turn a failure into the expected output.
    expect(replayed.split('\n').filter((line) => line.startsWith(FAILURE))).toEqual([]);
  });

  it('the page on Sequence Paxos quotes the leader change exactly', () => {
    const page = read('../../../../docs/internals/sequence-paxos.md');
    const excerpts = [...page.matchAll(/^```text\n(>[^`]*)```$/gm)].map(([, excerpt = '']) => excerpt);
    const withoutProse = replay(read('leader-change.txt')).replaceAll(/^(?:#.*)?\n/gm, '');
    expect(excerpts.join('')).toBe(withoutProse.slice(withoutProse.indexOf('> status')));
  });
});
