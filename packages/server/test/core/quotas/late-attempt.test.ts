/** A quota refuses the retry of a write whose first attempt is still in flight. */
import type { ExecuteRequest } from '@kvorum/common';
import { decodeCommands, NO_EXPIRY } from '@kvorum/common';
import { QUOTA_REFUSAL } from '@kvorum/common/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { refusal } from '../../../src/core/replies.ts';
import { Router } from '../../../src/core/requests/router.ts';
import { errorOf, SnapshotRig } from '../snapshots/snapshot-rig.ts';
import { b } from '../values.ts';

it.each([
  ['before', [1], undefined, 'v -'],
  ['after', [1], 'too-large not-applied', '- -'],
  ['before', [1, 2], undefined, 'v v'],
  ['after', [1, 2], 'too-large not-applied', '- -'],
])('reports the true outcome if that attempt arrives %s the refusal, in groups %j', (when, groups, outcome, values) => {
  const rig = new SnapshotRig();
  const submit = Reflect.get(Router.prototype, 'submit');
  let deliver: ((done: () => void) => void) | undefined;
  const writes = ({ commands }: ExecuteRequest) => decodeCommands(commands)[0].command.operations.length > 0;
  const spy = vi.spyOn(Router.prototype, 'submit').mockImplementation(function (request, forward, waiter) {
    const refuse = () => waiter.reply(refusal('too-large', QUOTA_REFUSAL));
    if (request.type !== 'execute' || !writes(request)) submit.call(this, request, forward, waiter);
    else if (deliver === undefined) deliver = (reply) => submit.call(this, request, true, { reply });
    else if (when === 'before') deliver(refuse);
    else refuse();
  });
  onTestFinished(() => spy.mockRestore());
  const puts = groups.map((group) => ({ type: 'put', key: rig.key(group), value: b('v'), expiry: NO_EXPIRY }));
  const error = errorOf(rig.transact(...puts));
  deliver(() => undefined);
  rig.cluster.run(500);
  expect([error && `${error.code} ${error.outcome}`, rig.values(rig.open().wait())]).toEqual([outcome, values]);
});
