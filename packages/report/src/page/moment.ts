/** The page's current view as a URL fragment, so that a link opens the same window of time. */
export interface Moment {
  readonly fromUs: number;
  readonly toUs: number;
  /** The group to show. -1 means all groups. */
  readonly group: number;
}

/** The view's URL fragment, including the `#`. */
export function fragmentOf({ fromUs, toUs, group }: Moment): string {
  const seconds = (us: number): string => (us / 1e6).toFixed(6);
  return `#from=${seconds(fromUs)}&to=${seconds(toUs)}${group < 0 ? '' : `&group=${group}`}`;
}

/** Parses a URL fragment. Returns undefined if it does not describe a view. */
export function momentOf(fragment: string): Moment | undefined {
  const [, from, to, group = -1] = /^#from=([\d.]+)&to=([\d.]+)(?:&group=(\d+))?$/.exec(fragment) ?? [];
  const [fromUs, toUs] = [Number(from) * 1e6, Number(to) * 1e6];
  return fromUs < toUs ? { fromUs, toUs, group: Number(group) } : undefined;
}
