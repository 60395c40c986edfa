/** Replays the transcripts in this folder. script.ts has their commands. */
import { readFileSync } from 'node:fs';
import { replay, testTranscripts } from '@kvorum/test-support/core/transcripts';
import { describe, expect, it } from 'vitest';
import { script } from './script.ts';

const read = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8');

describe('protocol transcripts', () => {
  testTranscripts(new URL('.', import.meta.url), script);

  it('the page on Sequence Paxos quotes the leader change exactly', () => {
    const page = read('../../../../docs/internals/sequence-paxos.md');
    const excerpts = [...page.matchAll(/^```text\n(>[^`]*)```$/gm)].map(([, excerpt = '']) => excerpt);
    const withoutProse = replay(read('leader-change.txt'), script).replaceAll(/^(?:#.*)?\n/gm, '');
    expect(excerpts.join('')).toBe(withoutProse.slice(withoutProse.indexOf('> status')));
  });
});
