/**
 * Hands each decoded client request to the part that serves it.
 *
 * State: the status report of the current turn. Invariant: the report is built at most once per turn, however many requests ask for it.
 */
import type { PeerTransport, RequestBody } from '@kvorum/common';
import type { Admission } from '../membership/admission.ts';
import type { LocalNode } from '../membership/local-node.ts';
import { refusal } from '../replies.ts';
import { finalize } from '../versions/finalize.ts';
import type { Responder } from './gateway.ts';

export interface RequestHandlers {
  readonly local: LocalNode;
  readonly transport: PeerTransport;
  readonly admission: Admission;
  status(): Record<string, unknown>;
}

const NOT_A_MEMBER = refusal('unavailable', 'this node is not a member of a cluster yet');

export class RequestDispatcher {
  readonly #handlers: RequestHandlers;
  #statusJson: string | undefined;

  constructor(handlers: RequestHandlers) {
    this.#handlers = handlers;
  }

  dispatch(body: RequestBody, responder: Responder): void {
    const { local, transport, admission } = this.#handlers;
    const { groups } = local;
    switch (body.type) {
      case 'layout':
        responder.reply({ type: 'layout', layout: local.knownLayout });
        return;
      case 'status':
        this.#statusJson ??= JSON.stringify(this.#handlers.status());
        responder.reply({ type: 'status', json: this.#statusJson });
        return;
      case 'group':
        if (groups === undefined) responder.reply(NOT_A_MEMBER);
        else groups.router.submit(body.request, body.forward, responder);
        return;
      case 'export':
        if (groups === undefined) responder.reply(NOT_A_MEMBER);
        else groups.exports.start(body.group, responder);
        return;
      case 'finalize':
        responder.reply(groups === undefined ? NOT_A_MEMBER : finalize(groups, transport));
        return;
      case 'change':
        responder.reply(refusal('unsupported', 'this node cannot change the cluster'));
        return;
      case 'check-in':
        admission.onJoinRequest(body, (answer) => responder.reply(answer));
        return;
      case 'credit':
      case 'cancel':
        // The gateway handles these itself.
        return;
    }
  }

  endTurn(): void {
    this.#statusJson = undefined;
  }
}
