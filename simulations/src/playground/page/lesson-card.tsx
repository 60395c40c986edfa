/** The note of the lesson that belongs to the current time, with buttons to the other notes. */
import type { JSX } from 'preact';
import { lessons } from '../lessons.ts';
import { Button } from './fields.tsx';
import { followsLesson, movedTo, started } from './session.ts';
import type { SessionProps } from './setup.tsx';

export function LessonCard({ session, update }: SessionProps): JSX.Element {
  const { lesson, run } = session;
  if (lesson === undefined) {
    return (
      <div class="card lesson">
        <p>
          This is Kvorum's own code in its simulator. Send requests, click a node or a link to break it, and click a
          message to read it. The keys ← and → step through the run.
        </p>
        <Button onPress={() => update(() => started(lessons[0]))}>Start lesson 1</Button>
      </div>
    );
  }
  const { id, title, notes } = lesson;
  const isFollowed = followsLesson(session);
  const index = notes.findLastIndex(([atMs]) => atMs <= run.atMs);
  const [nextMs] = (isFollowed && notes[index + 1]) || [];
  const following = lessons[lessons.indexOf(lesson) + 1];
  const next =
    nextMs === undefined
      ? following && (() => update(() => started(following)))
      : () => update((now) => movedTo(now, nextMs));
  return (
    <section class="card lesson" aria-labelledby="lesson">
      <div>
        <h2 id="lesson">
          Lesson {id}: {title}{' '}
          {isFollowed && (
            <span class="muted">
              · {index + 1} of {notes.length}
            </span>
          )}
        </h2>
        <p aria-live="polite">
          {isFollowed ? notes[index]?.[1] : 'You have taken over, so the run no longer follows the lesson.'}
        </p>
      </div>
      <div class="row">
        <Button onPress={() => update(() => started(lesson))}>Restart lesson</Button>
        <Button onPress={next}>{nextMs === undefined ? 'Next lesson' : 'Skip ahead'}</Button>
      </div>
    </section>
  );
}
