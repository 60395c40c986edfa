/**
 * Small histories with one anomaly each. The models that forbid the anomaly must reject the history, and the weaker
 * ones must accept it.
 */
import { describe, expect, it } from 'vitest';
import type { TxnOperation } from '../../src/workbench/checkers/transaction-types.ts';
import { checkTransactions, consistencyModels } from '../../src/workbench/checkers/transactions.ts';
import type { Operation, Outcome } from '../../src/workbench/history.ts';

type Row = readonly [
  process: number,
  txn: readonly TxnOperation[],
  times?: readonly [invoked: number, ended: number],
  outcome?: Outcome,
];

/** All transactions are concurrent, unless a row gives its times. */
function history(rows: readonly Row[]): readonly Operation[] {
  return rows.map(([process, txn, [invokedMs, endedMs] = [0, 100], outcome = 'ok']) => {
    const common = { process, node: 'n0', f: 'txn', error: undefined, isFinal: false };
    return { ...common, value: txn, result: txn, outcome, invokedMs, endedMs };
  });
}

function refusedBy(write: 'append' | 'w', rows: readonly Row[]): readonly string[] {
  return consistencyModels.filter((model) => checkTransactions(history(rows), write, [model]).valid === false);
}

const all = consistencyModels;
const from = (model: string): readonly string[] => consistencyModels.slice(consistencyModels.indexOf(model));

describe('exactly the expected consistency models reject lists', () => {
  it.each<[string, readonly Row[], readonly string[]]>([
    [
      'in one order',
      [
        [0, [['append', 1, 1]], [0, 10]],
        [
          1,
          [
            ['append', 1, 2],
            ['r', 1, [1, 2]],
          ],
          [20, 30],
        ],
        [0, [['r', 1, [1, 2]]], [40, 50]],
      ],
      [],
    ],
    [
      'with an element twice',
      [
        [0, [['append', 1, 1]]],
        [1, [['r', 1, [1, 1]]]],
      ],
      all,
    ],
    [
      'with writes of two transactions in two orders (G0)',
      [
        [
          0,
          [
            ['append', 1, 1],
            ['append', 2, 1],
          ],
        ],
        [
          1,
          [
            ['append', 1, 2],
            ['append', 2, 2],
          ],
        ],
        [2, [['r', 1, [1, 2]]]],
        [3, [['r', 2, [2, 1]]]],
      ],
      all,
    ],
    [
      'with an element of a transaction that was refused (G1a)',
      [
        [0, [['append', 1, 1]], [0, 10], 'fail'],
        [1, [['r', 1, [1]]]],
      ],
      from('read-committed'),
    ],
    [
      'with an element that nobody appended',
      [
        [0, [['append', 1, 1]]],
        [1, [['r', 1, [9, 1]]]],
      ],
      all,
    ],
    [
      'with an element twice, which a longer read has once',
      [
        [0, [['append', 1, 1]]],
        [1, [['append', 1, 2]]],
        [2, [['r', 1, [1, 1]]]],
        [3, [['r', 1, [1, 2]]]],
      ],
      all,
    ],
    [
      'with what the transaction appended later',
      [
        [
          0,
          [
            ['r', 1, [1]],
            ['append', 1, 1],
          ],
        ],
      ],
      from('read-committed'),
    ],
    [
      'that lack an element which was acknowledged',
      [
        [0, [['append', 1, 1]], [0, 10]],
        [1, [['append', 1, 2]], [20, 30]],
        [0, [['r', 1, [2]]], [40, 50]],
      ],
      from('strong-session-serializable'),
    ],
    [
      'with half a transaction (G1b)',
      [
        [
          0,
          [
            ['append', 1, 1],
            ['append', 1, 2],
          ],
        ],
        [1, [['r', 1, [1]]]],
        [2, [['r', 1, [1, 2]]]],
      ],
      from('read-committed'),
    ],
    [
      'that two transactions read of each other (G1c)',
      [
        [
          0,
          [
            ['append', 1, 1],
            ['r', 2, [1]],
          ],
        ],
        [
          1,
          [
            ['append', 2, 1],
            ['r', 1, [1]],
          ],
        ],
      ],
      from('read-committed'),
    ],
    [
      'that lack what the transaction itself did',
      [
        [
          0,
          [
            ['append', 1, 1],
            ['r', 1, []],
          ],
        ],
        [1, [['r', 1, [1]]]],
      ],
      from('read-atomic').filter((model) => model !== 'repeatable-read'),
    ],
    [
      'with one key before and one after another transaction (G-single)',
      [
        [
          0,
          [
            ['append', 1, 1],
            ['append', 2, 1],
          ],
        ],
        [
          1,
          [
            ['r', 1, []],
            ['r', 2, [1]],
          ],
        ],
        [2, [['r', 1, [1]]]],
      ],
      from('repeatable-read'),
    ],
    [
      'that two transactions read and appended to (lost update)',
      [
        [0, [['append', 1, 1]]],
        [
          1,
          [
            ['r', 1, [1]],
            ['append', 1, 2],
          ],
        ],
        [
          2,
          [
            ['r', 1, [1]],
            ['append', 1, 3],
          ],
        ],
        [3, [['r', 1, [1, 2, 3]]]],
      ],
      ['cursor-stability', ...from('repeatable-read')],
    ],
    [
      'that two transactions read, and then wrote each what the other had read (write skew)',
      [
        [
          0,
          [
            ['r', 1, []],
            ['append', 2, 1],
          ],
        ],
        [
          1,
          [
            ['r', 2, []],
            ['append', 1, 1],
          ],
        ],
        [
          2,
          [
            ['r', 1, [1]],
            ['r', 2, [1]],
          ],
        ],
      ],
      ['repeatable-read', ...from('serializable')],
    ],
    [
      'that were read as they had been before, by the same client',
      [
        [0, [['append', 1, 1]], [0, 10]],
        [0, [['r', 1, []]], [20, 30]],
        [1, [['r', 1, [1]]], [0, 90]],
      ],
      from('strong-session-serializable'),
    ],
    [
      'that were read as they had been before, by another client',
      [
        [0, [['append', 1, 1]], [0, 10]],
        [1, [['r', 1, []]], [20, 30]],
        [2, [['r', 1, [1]]], [0, 90]],
      ],
      ['strict-serializable'],
    ],
  ])('%s', (_, rows, refused) => {
    expect(refusedBy('append', rows)).toEqual(refused);
  });
});

describe('exactly the expected consistency models reject register values', () => {
  it.each<[string, readonly Row[], readonly string[]]>([
    [
      'in one order',
      [
        [0, [['w', 1, 1]], [0, 10]],
        [
          1,
          [
            ['r', 1, 1],
            ['w', 1, 2],
          ],
          [20, 30],
        ],
        [0, [['r', 1, 2]], [40, 50]],
      ],
      [],
    ],
    [
      'of a transaction that was refused (G1a)',
      [
        [0, [['w', 1, 1]], [0, 10], 'fail'],
        [1, [['r', 1, 1]]],
        [2, [['r', 1, null]]],
        [3, [['w', 1, 2]]],
      ],
      from('read-committed'),
    ],
    [
      'that their transaction wrote over (G1b)',
      [
        [
          0,
          [
            ['w', 1, 1],
            ['w', 1, 2],
          ],
        ],
        [1, [['r', 1, 1]]],
      ],
      from('read-committed'),
    ],
    [
      'that two transactions read of each other (G1c)',
      [
        [
          0,
          [
            ['w', 1, 1],
            ['r', 2, 1],
          ],
        ],
        [
          1,
          [
            ['w', 2, 1],
            ['r', 1, 1],
          ],
        ],
      ],
      from('read-committed'),
    ],
    [
      'that two transactions read and wrote over (lost update)',
      [
        [0, [['w', 1, 1]]],
        [
          1,
          [
            ['r', 1, 1],
            ['w', 1, 2],
          ],
        ],
        [
          2,
          [
            ['r', 1, 1],
            ['w', 1, 3],
          ],
        ],
      ],
      ['cursor-stability', ...from('repeatable-read')],
    ],
    [
      'that were there before',
      [
        [0, [['w', 1, 1]], [0, 10]],
        [1, [['r', 1, null]], [20, 30]],
      ],
      ['strict-serializable'],
    ],
  ])('%s', (_, rows, refused) => {
    expect(refusedBy('w', rows)).toEqual(refused);
  });
});

it('the verdict is unknown for a history without dependencies between transactions', () => {
  expect(checkTransactions(history([[0, [['r', 1, null]]]]), 'w', ['serializable']).valid).toBe('unknown');
});
