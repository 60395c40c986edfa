/** The note of the lesson that belongs to the picture, with buttons to the other notes. */
import type { ComponentChildren, JSX } from 'preact';
import { lessons } from '../lessons.ts';
import { Button } from './fields.tsx';
import type { Session } from './session.ts';
import { followsLesson, movedTo, started } from './session.ts';
import type { SessionProps } from './setup.tsx';

interface Props extends SessionProps {
  /** The session that the picture shows. This lags behind `session` while the simulator computes. */
  readonly drawn: Session;
  /** Further buttons, which are shown only during a lesson. */
  readonly children: ComponentChildren;
}

export function LessonCard({ session, drawn, update, children }: Props): JSX.Element {
  const { lesson, run } = drawn;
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
  const isFollowed = followsLesson(drawn);
  const index = notes.findLastIndex(([atMs]) => atMs <= run.atMs);
  const hasNextNote = isFollowed && index + 1 < notes.length;
  const nextLesson = lessons[lessons.indexOf(lesson) + 1];
  const startNextLesson = nextLesson && (() => update(() => started(nextLesson)));
  // A press counts from the requested time, so a second press need not wait for the picture of the first.
  const nextNote = notes.find(([atMs]) => atMs > session.run.atMs);
  const skipAhead = session.lesson === lesson && nextNote && (() => update((now) => movedTo(now, nextNote[0])));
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
        <Button onPress={hasNextNote ? skipAhead : startNextLesson}>
          {hasNextNote ? 'Skip ahead' : 'Next lesson'}
        </Button>
        {children}
      </div>
    </section>
  );
}
