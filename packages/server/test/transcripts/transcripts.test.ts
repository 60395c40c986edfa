/** Replays the transcripts in this folder. script.ts has their commands. */
import { testTranscripts } from '@kvorum/test-support/core/transcripts';
import { afterEach, describe, vi } from 'vitest';
import { script } from './script.ts';

afterEach(() => void vi.restoreAllMocks());

describe('transcripts of transactions', () => testTranscripts(new URL('.', import.meta.url), script));
