/**
 * Opens a client's sessions. It asks the group's leader, or the members in turn, and retries for as long as a command
 * waits for the session.
 */
import type { GroupRequest } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { GroupChannel } from '../state/group-channel.ts';
import type { Answer } from '../links/node-link.ts';
import type { ClientPorts } from './client-ports.ts';
import type { Routes } from './routes.ts';
import { resendDelayMs } from './client-ports.ts';
import { Stopwatch } from '../state/stopwatch.ts';

export class SessionOpener {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #onTrouble: (trouble: string) => void;

  constructor(ports: ClientPorts, routes: Routes, onTrouble: (trouble: string) => void) {
    this.#ports = ports;
    this.#routes = routes;
    this.#onTrouble = onTrouble;
  }

  open(channel: GroupChannel): void {
    if (channel.session.type !== 'none') return;
    channel.session = { type: 'opening' };
    this.#request(channel, 1);
  }

  #request(channel: GroupChannel, attempt: number): void {
    if (channel.waiting.size === 0) {
      channel.session = { type: 'none' };
      return;
    }
    const target = this.#routes.target(channel);
    const { clock } = this.#ports;
    // If the named leader is unreachable, the retry asks a member to forward the request.
    const again = (trouble: string, named = channel.leader): void => {
      this.#onTrouble(trouble);
      channel.rotation += 1;
      const pauseMs = named !== 0 && attempt <= 3 ? 0 : resendDelayMs(this.#ports, attempt);
      clock.setTimer(pauseMs, () => this.#request(channel, attempt + 1));
    };
    if (target instanceof KvorumError) {
      again(target.message);
      return;
    }
    const idle = new Stopwatch(clock);
    const startMs = clock.monotonicMs();
    let settled = false;
    const settle = (answer: Answer): void => {
      if (settled) return;
      settled = true;
      cancelTimer();
      const body = answer.type === 'reply' ? answer.body : undefined;
      if (body?.type === 'session') {
        channel.leader = body.served.node;
        channel.sessionOpened(body.session, idle);
        return;
      }
      if (body?.type === 'refused' && (body.code === 'forbidden' || body.code === 'unsupported-version'))
        return channel.sessionRefused(body);
      if (body?.type === 'refused' && body.code === 'not-leader') {
        this.#routes.followHint(channel, target.node, body.leader);
        again(body.message, body.leader);
        return;
      }
      if (answer.type === 'lost' && answer.sent) target.link.onWriteUnanswered({ startMs, isRetry: attempt > 1 });
      channel.lost(target.node, answer.type === 'lost' ? answer.successor : undefined);
      again(
        body?.type === 'refused'
          ? body.message
          : answer.type === 'lost'
            ? answer.reason
            : 'unexpected reply to a request to open a session',
      );
    };
    const { link } = target;
    const onTimeout = (): void => {
      const leftMs = link.advancedMs(pending) + link.patienceMs - clock.monotonicMs();
      if (leftMs > 0) {
        cancelTimer = clock.setTimer(Math.ceil(leftMs), onTimeout);
        return;
      }
      pending.cancel();
      settle({ type: 'lost', sent: true, reason: `${formatAddress(link.address)}: timed out` });
    };
    let cancelTimer = clock.setTimer(link.patienceMs, onTimeout);
    const request: GroupRequest = { type: 'open-session', group: channel.group };
    const pending = link.request({ type: 'group', forward: target.forward, request }, settle);
  }
}
