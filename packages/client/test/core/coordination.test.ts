/** How the core carries group-addressed commands and transactions. */
import type { Command, CommandResult, Dialer, ExecuteRequest, KvorumError, ReplyBody } from '@kvorum/common';
import { decodeRequests, encodeReplies, encodeUtf8, NO_KEY } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { OperationResult } from '../../src/core/index.ts';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import { layout } from './model-cluster.ts';

const served = { node: 1, ballot: 1, revision: 9 };

/**
 * Submits the commands before the layout is known. The servers answer each with `result`, after `unknowns` uncertain
 * refusals.
 */
function run(commands: readonly [Command, number?][], result: CommandResult, unknowns = 0) {
  const clock = new ManualClock();
  const requests: ExecuteRequest[] = [];
  const execute = (request: ExecuteRequest): ReplyBody =>
    requests.push(request) <= unknowns
      ? { type: 'refused', code: 'outcome-unknown', message: '', leader: 0, epoch: 0 }
      : { type: 'results', results: new Array<CommandResult>(request.commands.length).fill(result), served };
  const dialer: Dialer = {
    dial(_, handlers) {
      clock.setTimer(1, () => handlers.onOpen());
      const send = (frame: Uint8Array): void => {
        const replies = decodeRequests(frame.slice()).map(({ id, body }): { id: number; body: ReplyBody } => {
          if (body.type !== 'group') return { id, body: { type: 'layout', layout } };
          return {
            id,
            body: body.request.type === 'execute' ? execute(body.request) : { type: 'session', session: 1, served },
          };
        });
        clock.setTimer(1, () => handlers.onFrame(encodeReplies(replies)));
      };
      return { remote: 'node', send, backlogBytes: () => 0, close: () => undefined };
    },
  };
  const ports = { clock, random: { nextUint32: () => 0 }, dialer, timings: defaultClientTimings };
  const core = new ClientCore(ports, [{ host: 'a', port: 1 }]);
  const outcomes: (OperationResult | KvorumError)[] = [];
  for (const [index, [command, group]] of commands.entries())
    core.submit(
      command,
      5000,
      (outcome) => (outcomes[index] = outcome),
      undefined,
      group ? { group, splits: 0 } : undefined,
    );
  clock.advance(1000);
  return { core, requests, outcomes };
}

const revoke = (lease: number): Command => ({ type: 'lease-revoke', key: NO_KEY, lease });
const revoked = { type: 'revoked', existed: true, parts: [] } as const;

it('batches commands by the group that they name, and records its revision', () => {
  const { core, requests } = run(
    Array.from({ length: 100 }, (_, index) => [revoke(1024 + index), 1 + (index % 2)]),
    revoked,
  );
  expect(requests.map(({ group, commands }) => `${group}: ${commands.length}`).sort()).toEqual(['1: 50', '2: 50']);
  expect(core.seen?.revisions.get(2)).toBe(served.revision);
});

it('fails an invalid command alone, and does not send it', () => {
  const { requests, outcomes } = run(
    [
      [revoke(NaN), 1],
      [revoke(1024), 1],
      [revoke(1024), 7],
    ],
    revoked,
  );
  expect(outcomes).toMatchObject([{ code: 'bad-request' }, { result: revoked }, { code: 'bad-request' }]);
  expect(requests.map(({ commands }) => commands.length)).toEqual([1]);
});

it('reports a failed lock check as not applied, even after an attempt with an unknown outcome', () => {
  const key = encodeUtf8('k');
  const atomic: Command = { type: 'atomic', key, checks: [{ type: 'lock', key, token: 1 }], operations: [] };
  const { requests, outcomes } = run([[atomic]], { type: 'failed', code: 'lock-lost' }, 1);
  expect(requests).toHaveLength(2);
  expect(outcomes).toMatchObject([{ code: 'lock-lost', outcome: 'not-applied' }]);
});
