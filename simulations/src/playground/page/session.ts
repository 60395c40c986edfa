/** What the reader is looking at, and how each control changes that. Stateless. */
import type { Lesson } from '../lessons.ts';
import { FREE_PLAY, lessons } from '../lessons.ts';
import { BadLink, readLink, releaseWarning, writeLink } from '../link.ts';
import type { Action, Key, Plan, SharedRun, View } from '../plan.ts';
import { ACTIONS_MAX, DEFAULT_VIEW, END_MS, START_MS } from '../plan.ts';

/** Defined by scripts/bundle/playground.js. */
declare const RELEASE: string;

export interface Session {
  readonly run: SharedRun;
  readonly isPlaying: boolean;
  /** The lesson stays set when the reader takes over, so that they can restart it. */
  readonly lesson: Lesson | undefined;
  readonly notice: string | undefined;
}

/** The latest time of an action, which leaves it a second to end. */
const LAST_ACTION_MS = END_MS - 1000;

export function started(lesson: Lesson | undefined): Session {
  const isPlaying = lesson === undefined && !matchMedia('(prefers-reduced-motion: reduce)').matches;
  return { run: lesson?.run ?? FREE_PLAY, isPlaying, lesson, notice: undefined };
}

/** A bad link leaves the run as it is. */
export function opened(session: Session, link: string): Session {
  try {
    const { release, ...run } = readLink(link);
    const lesson = lessons.find((each) => isSameRun(each.run, run));
    return { run, isPlaying: false, lesson, notice: releaseWarning(release, RELEASE) };
  } catch (error) {
    if (!(error instanceof BadLink)) throw error;
    return { ...session, isPlaying: false, notice: error.message };
  }
}

export function fragmentOf(run: SharedRun): string {
  return `#${writeLink({ ...run, atMs: Math.floor(run.atMs) }, RELEASE)}`;
}

/** Whether the lesson's notes describe the run. */
export function followsLesson({ lesson, run }: Session): boolean {
  return lesson !== undefined && isSameRun(lesson.run, run);
}

export function movedTo(session: Session, atMs: number): Session {
  const run = { ...session.run, atMs: Math.max(0, Math.min(atMs, END_MS)) };
  return { ...session, isPlaying: false, notice: undefined, run };
}

/** The run stops at the end of its lesson, once. */
export function playedTo(session: Session, atMs: number): Session {
  if (!session.isPlaying) return session;
  const lessonEndMs = (followsLesson(session) && session.lesson?.notes.at(-1)?.[0]) || END_MS;
  const endMs = session.run.atMs < lessonEndMs ? lessonEndMs : END_MS;
  return { ...movedTo(session, Math.min(atMs, endMs)), isPlaying: session.isPlaying && atMs < endMs };
}

/** An action replaces those that lie in the future. */
export function acted(session: Session, action: Action): Session {
  const { plan } = session.run;
  const atMs = Math.max(START_MS, Math.floor(session.run.atMs));
  const actions = [...plan.actions.filter((each) => each.atMs <= atMs), { atMs, ...action }];
  if (actions.length > ACTIONS_MAX || atMs > LAST_ACTION_MS)
    return {
      ...session,
      isPlaying: false,
      notice: `A run ends after ${END_MS / 1000} s or ${ACTIONS_MAX} actions. Go back in time, or start over.`,
    };
  return { ...session, notice: undefined, run: { ...session.run, plan: { ...plan, actions }, atMs } };
}

/** The actions stay, so that the reader sees what they do to another cluster. */
export function configured(session: Session, changes: Partial<Plan>, beside: SharedRun['beside']): Session {
  return { ...session, notice: undefined, run: { ...session.run, plan: { ...session.run.plan, ...changes }, beside } };
}

export function viewOf({ run }: Session): View {
  return run.view ?? DEFAULT_VIEW;
}

export function withKey(session: Session, key: Key): Session {
  return withView(session, { ...viewOf(session), key });
}

/** The run pauses, so that the message stays in flight. */
export function withInspected(session: Session, pane: number, id: number | null): Session {
  const { key, inspected } = viewOf(session);
  const [first, second] = inspected;
  return { ...withView(session, { key, inspected: pane === 0 ? [id, second] : [first, id] }), isPlaying: false };
}

function withView(session: Session, view: View): Session {
  return { ...session, run: { ...session.run, view } };
}

function isSameRun(a: SharedRun, b: SharedRun): boolean {
  const withoutTimeAndView = ({ plan, beside }: SharedRun): string => fragmentOf({ plan, beside, atMs: 0 });
  return withoutTimeAndView(a) === withoutTimeAndView(b);
}
