/**
 * Places the labels of one picture.
 *
 * State: the shapes so far. Invariant: a placed label lies within the bounds, and covers no earlier shape.
 */
export type Point = readonly [x: number, y: number];

/** A box with round ends, centred on `at`. It is a circle if its sides are equal. */
export interface Shape {
  readonly at: Point;
  readonly width: number;
  readonly height: number;
}

export interface Label extends Shape {
  readonly text: string;
  /** The factor by which the text is enlarged. */
  readonly zoom: number;
}

type Bounds = Readonly<Record<'left' | 'top' | 'right' | 'bottom', number>>;

/** The least distance between two shapes. */
const CLEARANCE = 2;
const STEPS = Array.from({ length: 61 }, (_, index) => 4 * (index - 30));
/** The moves that a label may make, shortest first. */
const MOVES = STEPS.flatMap((x) => STEPS.map((y): Point => [x, y])).sort((a, b) => Math.hypot(...a) - Math.hypot(...b));

export function labelOf(text: string, at: Point, height: number, zoom = 1): Label {
  const width = Math.max(height, text.length * 8 + height / 2 + 2);
  return { text, at, zoom, width: zoom * width, height: zoom * height };
}

export class LabelSpace {
  readonly #bounds: Bounds;
  readonly #shapes: Shape[];

  constructor(bounds: Bounds, obstacles: readonly Shape[]) {
    this.#bounds = bounds;
    this.#shapes = [...obstacles];
  }

  /** Returns the label at the nearest free place, or undefined if none is near. */
  place(label: Label): Label | undefined {
    for (const [x, y] of MOVES) {
      const moved: Label = { ...label, at: [label.at[0] + x, label.at[1] + y] };
      if (!isWithin(moved, this.#bounds) || this.#shapes.some((shape) => areTooClose(shape, moved))) continue;
      this.#shapes.push(moved);
      return moved;
    }
    return undefined;
  }
}

function isWithin({ at: [x, y], width, height }: Shape, { left, top, right, bottom }: Bounds): boolean {
  return Math.min(x - left, right - x) >= width / 2 && Math.min(y - top, bottom - y) >= height / 2;
}

function areTooClose(a: Shape, b: Shape): boolean {
  const radii = (a.height + b.height) / 2;
  const across = Math.max(0, Math.abs(a.at[0] - b.at[0]) - (a.width + b.width) / 2 + radii);
  return across ** 2 + (a.at[1] - b.at[1]) ** 2 < (radii + CLEARANCE) ** 2;
}
