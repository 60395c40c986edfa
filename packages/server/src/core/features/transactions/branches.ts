/** Divides a transaction among the groups of its keys. Stateless. */
import type { GroupId, Layout, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import type { Owners, Steps } from '@kvorum/common/internal';

/** The checks and operations of one group, in their order. */
export interface Branch {
  readonly group: GroupId;
  readonly checks: TransactionCheck[];
  readonly operations: TransactionOperation[];
}

export interface Branches {
  /** The branches, home's first. */
  readonly branches: readonly [Branch, ...Branch[]];
  readonly owners: Owners;
}

export function divide(layout: Layout, home: GroupId, { checks, operations }: Steps): Branches {
  const branches: [Branch, ...Branch[]] = [{ group: home, checks: [], operations: [] }];
  const places = new Map([[home, 0]]);
  const ownerOf = (key: Uint8Array, add: (branch: Branch) => void): number => {
    const group = groupOfKey(layout, key);
    let owner = places.get(group);
    if (owner === undefined) {
      owner = branches.length;
      places.set(group, owner);
      branches.push({ group, checks: [], operations: [] });
    }
    add(branches[owner] as Branch);
    return owner;
  };
  const owners = {
    checks: checks.map((check) => ownerOf(check.key, (branch) => branch.checks.push(check))),
    operations: operations.map((operation) => ownerOf(operation.key, (branch) => branch.operations.push(operation))),
  };
  return { branches, owners };
}

export function keysOf({ checks, operations }: Branch): Uint8Array[] {
  return [...checks, ...operations].map(({ key }) => key);
}

/** The owners of the steps that are not home's, numbered as if home had no branch. */
export function withoutHome({ checks, operations }: Owners): Owners {
  const renumber = (owners: readonly number[]): number[] =>
    owners.filter((owner) => owner > 0).map((owner) => owner - 1);
  return { checks: renumber(checks), operations: renumber(operations) };
}

/** The owners if all branches but home's were one. */
export function homeOrOthers({ checks, operations }: Owners): Owners {
  return { checks: checks.map(Math.sign), operations: operations.map(Math.sign) };
}
