/**
 * The controls of time, and the arrow keys. State: the slider's range, and the presses of Back and Step that wait for
 * their frames.
 */
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { Frame } from '../frame.ts';
import { END_MS } from '../plan.ts';
import { Button, Choice, seconds } from './fields.tsx';
import type { Session } from './session.ts';

interface Props {
  readonly session: Session;
  /** Empty while the frames of the current time are missing. */
  readonly frames: readonly Frame[];
  readonly speed: number;
  readonly onSpeed: (speed: number) => void;
  readonly onMove: (atMs: number) => void;
  readonly onPlaying: (isPlaying: boolean) => void;
}

type Press = 'back' | 'step';

const SPEEDS = [1 / 200, 1 / 100, 1 / 50, 1 / 20, 1 / 5, 1];
/** The size of a step when no next event is known. */
const STEP_MS = 1000;
/** The slider grows by this much, and shrinks only with a new plan, so that it does not change under the pointer. */
const SLIDER_MS = 5000;
/** Limits the queued presses, so that stepping stops soon after a held key is released. */
const WAITING_MAX = 8;
const ARROWS: Readonly<Record<string, Press>> = { ArrowLeft: 'back', ArrowRight: 'step' };

export function Transport({
  session: { run, isPlaying },
  frames,
  speed,
  onSpeed,
  onMove,
  onPlaying,
}: Props): JSX.Element {
  const { atMs } = run;
  const previousMs = Math.max(0, ...frames.flatMap((frame) => frame.previousMs ?? []));
  const nextMs = Math.min(atMs + STEP_MS, ...frames.flatMap((frame) => frame.nextMs ?? []));
  const electionMs = Math.min(...frames.flatMap((frame) => frame.electionMs ?? []));
  const slider = useMemo(() => ({ lastMs: (run.plan.actions.at(-1)?.atMs ?? 0) + STEP_MS }), [run.plan]);
  slider.lastMs = Math.max(slider.lastMs, atMs);
  const [waiting, setWaiting] = useState<readonly Press[]>([]);
  const queue = (press: Press) => () => setWaiting((now) => [...now, press].slice(0, WAITING_MAX));
  useLayoutEffect(() => {
    if (frames.length === 0 || waiting.length === 0) return;
    onMove(waiting[0] === 'back' ? previousMs : nextMs);
    setWaiting((now) => now.slice(1));
  }, [frames, waiting]);
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const press = ARROWS[event.key];
      const isTyping = event.target instanceof HTMLInputElement && event.target.type === 'text';
      if (press === undefined || isTyping || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
      // A focused menu or slider would change its value too.
      event.preventDefault();
      queue(press)();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  return (
    <section class="row transport" aria-label="Time">
      <Button onPress={atMs > 0 && queue('back')} title="To the previous event (←)">
        Back
      </Button>
      <Button class="primary play" onPress={atMs < END_MS && (() => onPlaying(!isPlaying))}>
        {isPlaying ? 'Pause' : 'Play'}
      </Button>
      <Button onPress={atMs < END_MS && queue('step')} title="To the next event (→)">
        Step
      </Button>
      <Button class="election" onPress={electionMs < Infinity && (() => onMove(electionMs))}>
        Next election
      </Button>
      <Choice
        label="Speed"
        value={speed}
        options={SPEEDS}
        textOf={(each) => (each === 1 ? 'real time' : `1/${Math.round(1 / each)}`)}
        onChoose={onSpeed}
      />
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={seconds(atMs)}
        max={Math.min(END_MS, Math.ceil(slider.lastMs / SLIDER_MS) * SLIDER_MS)}
        value={Math.floor(atMs)}
        onInput={({ currentTarget }) => onMove(currentTarget.valueAsNumber)}
      />
      <span class="clock mono">{seconds(atMs)}</span>
    </section>
  );
}
