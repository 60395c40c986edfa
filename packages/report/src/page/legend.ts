/**
 * What the kinds of messages mean.
 */
import { make } from './canvas.ts';
import type { PageData } from './page-data.ts';
import { kindStyles } from './palette.ts';

/** The kinds that occur in the group's messages, or in all messages if no group is given. */
export function usedKinds({ parts, kinds }: PageData, group?: number): string[] {
  const concerned = parts.filter(([, about]) => group === undefined || about === group);
  const used = new Set(concerned.map(([kind]) => kinds[kind]));
  return Object.keys(kindStyles).filter((kind) => used.has(kind));
}

export function legendRow(kind: string): HTMLElement {
  const row = make('div', 'kind');
  const { color, means } = kindStyles[kind] ?? { color: '#000', means: '' };
  const name = make('b', '', kind);
  const line = make('i', 'line');
  line.style.background = color;
  const words = make('span', '');
  words.append(name, means);
  row.append(line, words);
  return row;
}
