/** A quota refuses the retry of a write whose first attempt is still in flight. */
import { LargeTransaction, Requests } from '@kvorum/client/core/internal';
import type { ExecuteRequest } from '@kvorum/common';
import { decodeCommands, NO_EXPIRY } from '@kvorum/common';
import { overLimit } from '@kvorum/common/internal';
import { countingRandom } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { refusalOf } from '../../../../src/core/messages/replies.ts';
import { Router } from '../../../../src/core/requests/router.ts';
import { errorOf, SnapshotRig } from '../snapshots/snapshot-rig.ts';

const putIn = (rig, group) => ({ type: 'put', key: rig.key(group), value: b('v'), expiry: NO_EXPIRY });

/** Holds back the first attempt of a write, and returns a function that delivers it. */
function refuseRetry(when: string, isWrite: (command) => boolean): () => void {
  const submit = Reflect.get(Router.prototype, 'submit');
  let deliver: ((done: () => void) => void) | undefined;
  const writes = ({ commands }: ExecuteRequest) => isWrite(decodeCommands(commands)[0].command);
  const spy = vi.spyOn(Router.prototype, 'submit').mockImplementation(function (request, forward, waiter) {
    const refuse = () => waiter.reply(refusalOf(overLimit('quota', 'a wording that no pattern knows')));
    if (request.type !== 'execute' || !writes(request)) submit.call(this, request, forward, waiter);
    else if (deliver === undefined) deliver = (reply) => submit.call(this, request, true, { reply });
    else if (when === 'before') deliver(refuse);
    else refuse();
  });
  onTestFinished(() => spy.mockRestore());
  return () => deliver(() => undefined);
}

it.each([
  ['before', [1], undefined, 'v -'],
  ['after', [1], 'too-large not-applied', '- -'],
  ['before', [1, 2], undefined, 'v v'],
  ['after', [1, 2], 'too-large not-applied', '- -'],
])('reports the true outcome if a write arrives %s its refused retry (groups %j)', (when, groups, outcome, values) => {
  const rig = new SnapshotRig();
  const deliver = refuseRetry(when, ({ operations }) => operations.length > 0);
  const puts = groups.map((group) => putIn(rig, group));
  const error = errorOf(rig.transact(...puts));
  deliver();
  rig.cluster.run(500);
  expect([error && `${error.code} ${error.outcome}`, rig.values(rig.open().wait())]).toEqual([outcome, values]);
});

it.each([
  ['before', 1, undefined, 'v -'],
  ['before', 2, undefined, '- v'],
  ['after', 2, 'too-large not-applied', '- -'],
])(
  'reports the true outcome if a large commit arrives %s its refused retry (group %i)',
  (when, group, outcome, values) => {
    const rig = new SnapshotRig();
    rig.submit({ type: 'get', key: rig.key(1) }).wait();
    const deliver = refuseRetry(when, ({ count }) => count > 0);
    const ports = { clock: rig.cluster.clock, random: countingRandom() };
    const transaction = new LargeTransaction(ports, rig.core, { requestMs: 5000 });
    transaction.add({ key: rig.key(group), operation: putIn(rig, group) });
    const error = errorOf(
      rig.start((leftMs, done) => new Requests(ports, rig.core).run(transaction.commit(), leftMs, done)),
    );
    deliver();
    rig.cluster.run(500);
    expect([error && `${error.code} ${error.outcome}`, rig.values(rig.open().wait())]).toEqual([outcome, values]);
  },
);
