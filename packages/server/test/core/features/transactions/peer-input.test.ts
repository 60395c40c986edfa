/** What a peer can send must neither poison a log nor exceed what peers accept. */
import type { Command } from '@kvorum/common';
import { DecodeError, defaultSettings } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { execute, GROUP, names, putAll, Rig, step, ttl } from '@kvorum/test-support/core/rig';
import { b, layoutOf, put } from '@kvorum/test-support/core/values';
import { encodeBatch } from '../../../../src/core/index.ts';
import { protocols } from '../../../../src/core/lab/protocols.ts';
import { areStorable, checkEntry } from '../../../../src/core/replication/inputs/peer-input.ts';
import { nodeRequest } from '../../../../src/core/messages/sole-command.ts';
import type { RouterHost } from '../../../../src/core/requests/router-host.ts';
import { RequestValidator } from '../../../../src/core/requests/validation.ts';
import { isRepeat } from '../../../../src/core/state/growing-commands.ts';
import { commit, decide, distributed, forget, gist, intentOf, prepare, resolve } from './commands.ts';

const entryOf = (command: Command) => encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [execute([command])] });
const intent = { group: 2, revision: 1 };

function forward(command: Command, group = 1): string {
  const layout = layoutOf(3);
  const host = { layout: () => layout, protocols, settings: defaultSettings, clock: new ManualClock() };
  const refused = new RequestValidator(host as unknown as RouterHost).checkForwarded(nodeRequest(group, command));
  return refused?.type === 'refused' ? refused.code : 'accepted';
}

it.each([prepare([step.put('k', 'v')]), commit(1), resolve(intent), forget(intent)])(
  'a peer may forward $type to a data group',
  (command) => {
    expect([forward(command), forward(command, 0)]).toEqual(['accepted', 'bad-request']);
  },
);

it.each([
  prepare([step.put('', 'v')]),
  prepare([step.put('k', 'v', ttl(2 ** 53 - 1))]),
  prepare([], [], { home: 4 }),
  { ...commit(1), key: b('k') },
  decide([], []),
  distributed([step.get('k')]),
  put('k', 'v'),
])('a peer may not forward this $type without a session: %#', (command) => {
  expect(forward(command)).toBe('bad-request');
});

it.each([prepare([], [], { home: 0 }), decide([], [{ group: 0, revision: 1 }])])(
  'a follower rejects a $type that would send commands to the metadata group',
  (command) => {
    expect(() => checkEntry(1, entryOf(command))).toThrow(DecodeError);
  },
);

it('an identical prepare in the log does not make a prepare count as a retry', () => {
  const request = nodeRequest(1, prepare([step.put('k', 'v')]));
  const payload = encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [request] });
  expect(isRepeat(request, new Rig().state, [{ kind: 'command', payload }])).toBe(false);
});

it('the largest intent fits into a snapshot', { tags: 'release' }, () => {
  const rig = new Rig();
  const keys = names(1000, 'k'.repeat(1018));
  rig.run(putAll(keys, ttl(100)));
  const revision = intentOf(rig.run(prepare(keys.map((key) => step.put(key, 'v'.repeat(90))))));
  rig.tick(100);
  rig.tick(0);
  const records = rig.flush().storage.dump(GROUP);
  expect(Math.max(...records.map(({ value }) => value?.length ?? 0))).toBeGreaterThan(3_000_000);
  expect(areStorable(records, (record) => rig.state.checkSnapshotRecord(record))).toBe(true);
  expect([gist(rig.reopen().run(commit(revision))), rig.get(keys[0] ?? '')?.length]).toEqual(['settled', 90]);
});
