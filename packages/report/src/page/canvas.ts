/**
 * Canvas and DOM basics that the pictures share.
 */
import type { TimeWindow } from './time-window.ts';

export const FONT = '12px system-ui, -apple-system, "Segoe UI", Roboto, "DejaVu Sans", sans-serif';

/** The width of the names to the left of each picture. */
export const GUTTER_PX = window.matchMedia('(max-width: 600px)').matches ? 100 : 112;

/** A pointer that moves less than this between press and release has clicked, not dragged. */
const CLICK_PX = 5;

export function element(id: string): HTMLElement {
  const found = document.getElementById(id);
  if (found === null) throw new Error(`the page has no #${id}`);
  return found;
}

/** Creates an element. The text is never parsed as markup. */
export function make(tag: string, className: string, text = ''): HTMLElement {
  const made = document.createElement(tag);
  made.className = className;
  made.textContent = text;
  return made;
}

export function numberAt(column: ArrayLike<number>, index: number): number {
  return column[index] ?? 0;
}

export function firstAtLeast(sorted: ArrayLike<number>, us: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (numberAt(sorted, middle) < us) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A canvas in CSS pixels, sharp on any screen. */
export class Surface {
  readonly canvas: HTMLCanvasElement;
  readonly context: CanvasRenderingContext2D;
  width = 0;
  height = 0;

  constructor(id: string) {
    const canvas = element(id);
    if (!(canvas instanceof HTMLCanvasElement)) throw new Error(`#${id} is no canvas`);
    const context = canvas.getContext('2d');
    if (context === null) throw new Error('this browser draws no canvas');
    this.canvas = canvas;
    this.context = context;
  }

  /** Clears the canvas, and resizes it to its parent's width and the given height. */
  clear(height: number): void {
    const ratio = window.devicePixelRatio;
    const width = this.canvas.parentElement?.clientWidth ?? 800;
    const [w, h] = [Math.round(width * ratio), Math.round(height * ratio)];
    if (this.canvas.width !== w || this.canvas.height !== h) {
      this.canvas.width = w;
      this.canvas.height = h;
      this.canvas.style.width = `${width}px`;
      this.canvas.style.height = `${height}px`;
    }
    this.width = width;
    this.height = height;
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
    this.context.clearRect(0, 0, width, height);
    this.context.font = FONT;
    this.context.textBaseline = 'middle';
    this.context.textAlign = 'left';
  }

  text(text: string, x: number, y: number, color: string, align: CanvasTextAlign = 'left'): void {
    this.context.fillStyle = color;
    this.context.textAlign = align;
    this.context.fillText(text, x, y);
  }

  /** Draws as much of the text as fits the width, or nothing if almost none fits. */
  fittedText(text: string, x: number, y: number, width: number, color: string): void {
    if (width < 16) return;
    let shown = text;
    if (this.context.measureText(shown).width > width) {
      const share = width / this.context.measureText(shown).width;
      shown = `${text.slice(0, Math.max(0, Math.floor(text.length * share) - 1))}…`;
    }
    if (shown.length > 2) this.text(shown, x, y, color);
  }
}

/** Converts between times and x coordinates. `left` is the width of the gutter with the names. */
export class TimeScale {
  readonly #time: TimeWindow;
  readonly left: number;
  right = 0;

  constructor(time: TimeWindow, left: number) {
    this.#time = time;
    this.left = left;
  }

  x(us: number): number {
    return this.left + ((us - this.#time.fromUs) / this.#time.widthUs) * (this.right - this.left);
  }

  us(x: number): number {
    return this.#time.fromUs + ((x - this.left) / (this.right - this.left)) * this.#time.widthUs;
  }
}

/** Seconds, with as many digits as a step of this many microseconds needs. */
export function secondsText(us: number, stepUs = 1): string {
  const digits = Math.min(6, Math.max(0, Math.ceil(6 - Math.log10(Math.max(stepUs, 1)) - 1e-9)));
  return `${(us / 1e6).toFixed(digits)} s`;
}

export function durationText(us: number): string {
  if (us < 1000) return `${Math.round(us)} µs`;
  if (us < 1e6) return `${(us / 1000).toFixed(us < 10_000 ? 2 : us < 100_000 ? 1 : 0)} ms`;
  return `${(us / 1e6).toFixed(2)} s`;
}

/** Chooses at most about `wanted` axis ticks, at round times. */
export function ticks(
  fromUs: number,
  toUs: number,
  wanted: number,
): { readonly stepUs: number; readonly at: number[] } {
  const rough = (toUs - fromUs) / Math.max(1, wanted);
  const power = 10 ** Math.floor(Math.log10(Math.max(rough, 1)));
  const stepUs = Math.max(1, ([1, 2, 5, 10].find((factor) => factor * power >= rough) ?? 10) * power);
  const at: number[] = [];
  for (let us = Math.ceil(fromUs / stepUs) * stepUs; us <= toUs; us += stepUs) at.push(us);
  return { stepUs, at };
}

/** Returns a function that schedules `run` for the next animation frame, at most once per frame. */
export function oncePerFrame(run: () => void): () => void {
  let waiting = false;
  return () => {
    if (waiting) return;
    waiting = true;
    requestAnimationFrame(() => {
      waiting = false;
      run();
    });
  };
}

/**
 * Adds the controls of every picture with a time scale. The wheel or a pinch zooms at the pointer; a horizontal wheel
 * or a drag pans. `onClick` is called for a click or a tap that has moved nothing.
 */
export function steer(
  canvas: HTMLCanvasElement,
  time: TimeWindow,
  scale: TimeScale,
  onClick: (event: MouseEvent) => void,
): void {
  /** The position of each pressed pointer. */
  const pressed = new Map<number, number>();
  let movedPx = 0;
  canvas.addEventListener(
    'wheel',
    (event) => {
      if (event.ctrlKey) return;
      event.preventDefault();
      if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
        time.pan(((event.deltaX || event.deltaY) / 1000) * time.widthUs);
      } else {
        time.zoom(scale.us(Math.max(event.offsetX, scale.left)), Math.exp(event.deltaY / 400));
      }
    },
    { passive: false },
  );
  canvas.addEventListener('pointerdown', (event) => {
    if (event.button !== 0) return;
    canvas.setPointerCapture(event.pointerId);
    canvas.classList.add('grabbing');
    if (pressed.size === 0) movedPx = 0;
    pressed.set(event.pointerId, event.offsetX);
  });
  canvas.addEventListener('pointermove', ({ pointerId, offsetX: x }) => {
    const before = pressed.get(pointerId);
    if (before === undefined) return;
    pressed.set(pointerId, x);
    movedPx += Math.abs(x - before);
    const [, other] = [...pressed].find(([id]) => id !== pointerId) ?? [];
    if (other === undefined) time.pan(scale.us(before) - scale.us(x));
    else
      time.zoom(
        scale.us(other),
        Math.max(CLICK_PX, Math.abs(before - other)) / Math.max(CLICK_PX, Math.abs(x - other)),
      );
  });
  canvas.addEventListener('click', (event) => {
    if (movedPx < CLICK_PX) onClick(event);
  });
  const release = ({ pointerId }: PointerEvent): void => {
    pressed.delete(pointerId);
    canvas.classList.remove('grabbing');
  };
  canvas.addEventListener('pointerup', release);
  canvas.addEventListener('pointercancel', release);
}
