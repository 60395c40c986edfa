/** An anchor names one position in the compiled code. Otherwise it fails, and says where its text is now. */
import { describe, expect, it } from 'vitest';
import { renamed } from './text-matches.js';

interface Edit {
  readonly at: string;
  readonly module?: string;
  readonly find: string;
}

interface Place {
  readonly at: string;
  readonly renames: ReadonlyMap<string, string>;
  readonly url: string;
  readonly start: number;
  readonly end: number;
}

interface Anchors {
  readonly declarationsOf: (file: string, text: string) => readonly { readonly name: string }[];
  readonly locate: (edit: Edit, declarations: readonly unknown[]) => Place;
}

const { declarationsOf, locate } = (await import(new URL('anchors.js', import.meta.url).href)) as Anchors;

const follower = `
export const LIMIT = 3;
class Follower {
    #log = [];
    constructor(log) {
        this.#log = log;
    }
    get length() {
        return this.#log.length;
    }
    #suffixStart(index) {
        if (index > LIMIT)
            return 0;
        return index;
    }
}
function joinSegments(first, second) {
    return [...first, ...second];
}
`;
const leader = `
class Leader {
    #suffixStart(index) {
        return index;
    }
}
function joinSegments(segments) {
    return segments.flat();
}
`;
const declarations = [
  ...declarationsOf('packages/consensus/dist/paxos/follower.js', follower),
  ...declarationsOf('packages/consensus/dist/paxos/leader.js', leader),
];

describe("a mutant's anchor", () => {
  const textAt = (edit: Edit): string => {
    const { url, start, end } = locate(edit, declarations);
    return (url.endsWith('follower.js') ? follower : leader).slice(start, end);
  };

  it('names a method, field, class, function or constant', () => {
    expect(declarations.map(({ name }) => name)).toEqual([
      'LIMIT',
      'Follower',
      'Follower.#log',
      'Follower.constructor',
      'Follower.length',
      'Follower.#suffixStart',
      'joinSegments',
      'Leader',
      'Leader.#suffixStart',
      'joinSegments',
    ]);
    expect(textAt({ at: 'LIMIT', find: '3' })).toBe('3');
    expect(textAt({ at: 'Follower.#log', find: '[]' })).toBe('[]');
    expect(textAt({ at: 'Follower.constructor', find: 'this.#log = log;' })).toBe('this.#log = log;');
    expect(locate({ at: 'Follower', find: '#log = [];' }, declarations).url).toMatch(/paxos\/follower\.js$/);
  });

  it('matches regardless of line breaks', () => {
    const lines = 'if (index > LIMIT)\n            return 0;';
    expect(textAt({ at: 'Follower.#suffixStart', find: 'if (index > LIMIT) return 0;' })).toBe(lines);
  });

  it.each([
    ['method', { at: 'Follower.#firstIndex', find: 'return index;' }, 'Follower.#suffixStart'],
    ['class', { at: 'Replica.suffixStart', find: 'index > LIMIT' }, 'Follower.#suffixStart'],
    ['class and method', { at: 'Replica.#firstIndex', find: 'index > LIMIT' }, 'Follower.#suffixStart'],
    ['file', { at: 'joinSegments', module: 'paxos/segments', find: 'segments.flat()' }, 'joinSegments'],
  ])('follows a renamed %s', (_what, edit, at) => {
    expect(locate(edit, declarations).at).toBe(at);
    expect(textAt(edit)).toBe(edit.find);
  });

  it('follows a name in its text that the module no longer has, and renames it in the replacement', () => {
    const edit = { at: 'Follower.length', find: 'this.#entries.length' };
    expect(textAt(edit)).toBe('this.#log.length');
    const { renames } = locate(edit, declarations);
    expect(renamed("this.#entries.indexOf('#entries')", renames)).toBe("this.#log.indexOf('#entries')");
  });

  it('is refused if its declaration has other code, with the current location of its text', () => {
    expect(() => textAt({ at: 'Leader.#suffixStart', find: 'if (index > LIMIT) return 0;' })).toThrow(
      'Leader.#suffixStart does not have its text; it is in Follower.#suffixStart (consensus/paxos/follower): if',
    );
    expect(() => textAt({ at: 'Leader', find: 'no such text' })).toThrow(
      'Leader does not have its text; no other declaration has it: no such text',
    );
    // The module still has the name `first`, and neither name of the second text.
    for (const find of ['first > LIMIT', 'count > MAX'])
      expect(() => textAt({ at: 'Follower.#suffixStart', find })).toThrow('does not have its text');
  });

  it('is refused if it is ambiguous', () => {
    expect(() => textAt({ at: 'Follower', find: 'return' })).toThrow('the text of Follower occurs 3 times');
    expect(() => textAt({ at: 'Replica.#firstIndex', find: 'return index;' })).toThrow('occurs 2 times');
    expect(() => textAt({ at: 'joinSegments', find: 'return' })).toThrow(
      'occurs 2 times, in joinSegments (consensus/paxos/follower), joinSegments (consensus/paxos/leader): return',
    );
    expect(locate({ at: 'joinSegments', module: 'paxos/leader', find: 'return' }, declarations).url).toMatch(/leader/);
    expect(() => textAt({ at: 'joinSegments', module: 'axos/leader', find: 'return' })).toThrow('occurs 2 times');
  });
});
