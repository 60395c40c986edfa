/** The labels of the picture at every step of the lessons. page-tests.ts measures them in a browser. */
import { expect, it } from 'vitest';
import { lessons } from '../../src/playground/lessons.ts';
import { stageLayout } from '../../src/playground/page/stage-layout.ts';
import { plansOf } from '../../src/playground/plan.ts';
import { Timeline } from '../../src/playground/timeline.ts';

/** Whether the texts of two labels overlap. A text ends where its label's corners begin. */
const overlap = (a, b) =>
  Math.abs(a.at[0] - b.at[0]) < (a.width + b.width) / 2 - (a.height + b.height) / 4 &&
  Math.abs(a.at[1] - b.at[1]) < 0.4 * (a.height + b.height);

it.each(lessons)('lesson $id labels every message, and no label covers another', ({ run, notes }) => {
  for (const plan of plansOf(run)) {
    const timeline = new Timeline(plan);
    for (let { atMs } = run; atMs <= notes.at(-1)[0]; atMs += 7) {
      const { clients, links, messages } = stageLayout(timeline.frameAt(atMs, 'x'), [360, 260]);
      expect(
        messages.filter(({ message, label }) => !message.isBackground && !label),
        `${atMs} ms`,
      ).toEqual([]);
      const labels = [...clients, ...links, ...messages].flatMap(({ label }) => label ?? []);
      labels.push(...links.flatMap(({ suspicions }) => suspicions));
      expect(
        labels.filter((a) => labels.some((b) => a !== b && overlap(a, b))),
        `${atMs} ms`,
      ).toEqual([]);
    }
  }
});
