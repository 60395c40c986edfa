/** Navigation through the run: buttons, keys, playback, and the link to the current view. */
import { element } from './canvas.ts';
import type { Moment } from './moment.ts';
import { fragmentOf, momentOf } from './moment.ts';
import { Playback } from './playback.ts';
import type { TimeWindow } from './time-window.ts';

export interface Surroundings {
  /** The initial view, unless the URL names another. */
  readonly opening: Moment;
  readonly show: (moment: Moment) => void;
  /** Called when the playback position has moved. */
  readonly onMove: () => void;
  /** Key bindings in addition to the common ones. */
  readonly keys: Readonly<Record<string, () => void>>;
}

export class Navigation {
  readonly playback: Playback;
  readonly #time: TimeWindow;

  constructor(time: TimeWindow, { opening, show, onMove, keys }: Surroundings) {
    this.#time = time;
    this.playback = new Playback(time, onMove);
    this.#listenToButtons(opening);
    this.#listenToKeys(keys);
    window.addEventListener('hashchange', () => show(momentOf(location.hash) ?? opening));
    show(momentOf(location.hash) ?? opening);
  }

  /** Points the link at the current view. */
  link(group: number): void {
    const { fromUs, toUs } = this.#time;
    element('moment').setAttribute('href', fragmentOf({ fromUs, toUs, group }));
  }

  get #middleUs(): number {
    return (this.#time.fromUs + this.#time.toUs) / 2;
  }

  #listenToButtons(opening: Moment): void {
    const time = this.#time;
    const actions: Readonly<Record<string, () => void>> = {
      'zoom-in': () => time.zoom(this.#middleUs, 0.5),
      'zoom-out': () => time.zoom(this.#middleUs, 2),
      earlier: () => time.pan(-time.widthUs / 3),
      later: () => time.pan(time.widthUs / 3),
      whole: () => time.show(0, time.endUs),
      home: () => time.show(opening.fromUs, opening.toUs),
    };
    for (const [id, action] of Object.entries(actions)) element(id).addEventListener('click', action);
  }

  #listenToKeys(more: Surroundings['keys']): void {
    const time = this.#time;
    const actions: Readonly<Record<string, () => void>> = {
      ArrowLeft: () => time.pan(-time.widthUs / 5),
      ArrowRight: () => time.pan(time.widthUs / 5),
      '+': () => time.zoom(this.#middleUs, 0.6),
      '=': () => time.zoom(this.#middleUs, 0.6),
      '-': () => time.zoom(this.#middleUs, 1 / 0.6),
      Home: () => time.show(0, time.widthUs),
      End: () => time.show(time.endUs - time.widthUs, time.endUs),
      '0': () => time.show(0, time.endUs),
      ' ': () => this.playback.toggle(),
      ...more,
    };
    let clicked: EventTarget | null = null;
    document.addEventListener('pointerdown', ({ target }) => {
      clicked = target;
    });
    document.addEventListener('keydown', (event) => {
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      // A list or button that was focused with the keyboard keeps these keys for itself. One that was clicked does not.
      const hasOwnUse = event.target instanceof HTMLSelectElement || (event.key === ' ' && isControl(event.target));
      if (hasOwnUse && event.target !== clicked) return;
      const action = actions[event.key];
      if (action === undefined) return;
      event.preventDefault();
      // Some browsers activate the focused button despite `preventDefault`.
      if (event.target instanceof HTMLElement && isControl(event.target)) event.target.blur();
      action();
    });
  }
}

function isControl(target: EventTarget | null): boolean {
  return target instanceof HTMLElement && ['BUTTON', 'INPUT', 'SUMMARY'].includes(target.tagName);
}
