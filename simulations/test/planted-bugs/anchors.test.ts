/** An anchor names one position in the compiled code. Otherwise it fails, and says where its text is now. */
import { describe, expect, it } from 'vitest';

interface Edit {
  readonly at: string;
  readonly module?: string;
  readonly find: string;
}

interface Place {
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

  it('is refused if it is stale, with the current location of its text', () => {
    const gone = { at: 'Follower.suffixStart', find: 'if (index > LIMIT) return 0;' };
    expect(() => textAt(gone)).toThrow(
      'nothing is called Follower.suffixStart any more; it is in Follower.#suffixStart (consensus/paxos/follower): if',
    );
    expect(() => textAt({ ...gone, at: 'Leader.#suffixStart' })).toThrow(
      'Leader.#suffixStart does not have its text; it is in Follower.#suffixStart (consensus/paxos/follower): if',
    );
    expect(() => textAt({ at: 'Leader', find: 'no such text' })).toThrow(
      'Leader does not have its text; no other declaration has it: no such text',
    );
  });

  it('is refused if it is ambiguous', () => {
    expect(() => textAt({ at: 'Follower', find: 'return' })).toThrow('Follower has its text 3 times, not once: return');
    expect(() => textAt({ at: 'joinSegments', find: 'return' })).toThrow(
      'joinSegments is declared 2 times; say with `module` which one is meant: consensus/paxos/follower, consensus/paxos/leader',
    );
    expect(textAt({ at: 'joinSegments', module: 'paxos/leader', find: 'segments.flat()' })).toBe('segments.flat()');
    expect(() => textAt({ at: 'joinSegments', module: 'axos/leader', find: 'return' })).toThrow(
      'nothing is called joinSegments of axos/leader any more',
    );
  });
});
