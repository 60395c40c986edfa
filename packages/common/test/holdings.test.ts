import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Holdings } from '../src/structures/holdings.ts';

/** Claims units of a resource of size `limit` in turn, and returns what each holder has in the end. */
function contend(limit: number, claims: readonly string[], shares = new Holdings<number>()): Record<string, number> {
  const owners = new Map<number, string>();
  for (const [item, claim] of claims.entries()) {
    const holder = claim.split('/');
    if (shares.total === limit) {
      const [victim] = shares.yielding(holder);
      if (victim === undefined) continue;
      shares.delete(victim);
      owners.delete(victim);
    }
    shares.set(item, holder);
    owners.set(item, claim);
  }
  const held: Record<string, number> = {};
  for (const owner of owners.values()) held[owner] = (held[owner] ?? 0) + 1;
  return held;
}

const times = (count: number, ...claims: string[]): string[] => Array.from({ length: count }, () => claims).flat();

it('gives a lone holder everything, and a modest one all that it asks for', () => {
  expect(contend(10, times(20, 'a'))).toEqual({ a: 10 });
  expect(contend(10, [...times(20, 'a'), 'b', 'b', ...times(20, 'a')])).toEqual({ a: 8, b: 2 });
});

it('ends with equal shares for greedy holders, in any order of arrival', () => {
  const property = fc.property(fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 40 }), (earlier) => {
    expect(contend(12, [...earlier, ...times(12, 'a', 'b', 'c')])).toEqual({ a: 4, b: 4, c: 4 });
  });
  fc.assert(property);
});

it('divides a token’s share among its hosts, and gives it no more for having many', () => {
  expect(contend(12, times(20, 'a/1', 'a/2', 'a/3', 'b/1'))).toEqual({ 'a/1': 2, 'a/2': 2, 'a/3': 2, 'b/1': 6 });
});

it('admits a holder with an allowance even if the resource is full and all others hold one unit', () => {
  const shares = new Holdings<number>((key) => (key === 'admin' ? 2 : 0));
  const held = contend(4, ['a', 'b', 'c', 'd', 'e', ...times(4, 'admin'), 'a', 'b'], shares);
  expect(held).toEqual({ c: 1, d: 1, admin: 2 });
});

it("moves an item's weight to its new holder, and forgets a holder when its last item is deleted", () => {
  const shares = new Holdings<string>();
  shares.set('item', ['a', '1'], 5);
  shares.set('item', ['b', '1'], 7);
  expect([shares.total, shares.holdsMore(['b', '1'], ['a', '1'])]).toEqual([7, true]);
  shares.delete('item');
  shares.delete('item');
  expect([shares.total, shares.largest().size]).toEqual([0, 0]);
});
