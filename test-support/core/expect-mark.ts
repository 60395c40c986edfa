import { expect, onTestFinished } from 'vitest';
import { marked } from '../../packages/common/src/marks.ts';

/** Fails the running test unless the rest of it passes the coverage mark. */
export function expectMark(name: string): void {
  const before = marked(name);
  onTestFinished(() => expect(marked(name), `coverage mark ${name}`).toBeGreaterThan(before));
}
