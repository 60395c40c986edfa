/**
 * Authorizes each decoded client request and hands it to the component that serves it.
 *
 * State: the status report of the current turn. Invariants: no request is served or forwarded before it is authorized;
 * the report is built once per turn, however many requests ask for it, and again only if a scrub is added.
 */
import type { GroupReply, GroupRequest, PeerTransport, ReplyBody, RequestBody } from '@kvorum/common';
import type { NodeStatus } from '@kvorum/common/internal';
import { extended } from '@kvorum/common/internal';
import type { AccessControl } from './access/access-control.ts';
import { keepsPagesOwned, NO_OWNER } from '../state/attachments/owned-pages.ts';
import { checkingPageOwners } from './access/page-reads.ts';
import { hasOperation } from '../state/token-prefixes.ts';
import { seesQuota, withVisibleQuotas } from './access/visible-quotas.ts';
import type { JoinRequestHost } from './lifecycle/join-requests.ts';
import { answerJoinRequest } from './lifecycle/join-requests.ts';
import type { ClientDirectory } from './node-options.ts';
import type { Waiter } from '../replication/group-replica.ts';
import { refusal, refusalOf, wrongGroup } from '../messages/replies.ts';
import type { ClientLink, Responder } from '../requests/client-endpoint.ts';
import type { Scrub } from '../storage/scrub.ts';
import { namesAttachments } from '../state/attachments/page-rights.ts';
import type { HostedGroups } from './member/hosted-groups.ts';
import { finalize } from '../cluster/changes/finalize.ts';

export interface RequestHandlers extends JoinRequestHost {
  readonly access: AccessControl;
  readonly transport: PeerTransport;
  readonly clients: ClientDirectory | undefined;
  readonly scrub: Scrub | undefined;
  status(): NodeStatus;
}

/** What a node serves under a layout that needs the raise. Without a layout, clients wait as for a new cluster. */
const SERVED_BEFORE_RAISE: ReadonlySet<RequestBody['type']> = new Set(['status', 'check-in', 'clients']);

const NOT_A_MEMBER = refusal('unavailable', 'this node is not a member of a cluster yet');
/** Sent as `wrong-group`, which makes clients refresh their layout and retry. */
const REMOVED = 'this node has been removed from the cluster';
/**
 * The most client listings per principal and turn. Each visits every connection, so one frame of them could stall the
 * node.
 */
const CLIENT_LISTS_PER_TURN_MAX = 4;

export class RequestDispatcher {
  readonly #handlers: RequestHandlers;
  /** The report, and its JSON by principal. */
  #status: { readonly report: NodeStatus; readonly texts: Map<number, string> } | undefined;
  /** The number of client listings in this turn, by principal. */
  #clientLists: Map<number, number> | undefined;

  constructor(handlers: RequestHandlers) {
    this.#handlers = handlers;
  }

  dispatch(body: RequestBody, responder: Responder, link: ClientLink): void {
    const { local, access, transport, control } = this.#handlers;
    const refused = this.#authorize(body, link);
    if (refused !== undefined) return responder.reply(refused);
    const { groups, awaitedRaise } = local;
    if (awaitedRaise !== undefined && !SERVED_BEFORE_RAISE.has(body.type))
      return responder.reply(refusal('unavailable', awaitedRaise));
    switch (body.type) {
      case 'layout':
        responder.reply({
          type: 'layout',
          layout: local.knownLayout && withVisibleQuotas(this.#prefixesOf(link), local.knownLayout),
        });
        return;
      case 'status':
        responder.reply({ type: 'status', json: this.#statusFor(link) });
        return;
      case 'scrub':
        responder.reply(this.#startScrub(link));
        return;
      case 'clients':
        responder.reply(this.#serveClients(body, link));
        return;
      case 'group':
        if (groups === undefined) responder.reply(NOT_A_MEMBER);
        else if (!groups.isNamed) responder.reply(wrongGroup(groups.layout, REMOVED));
        else
          this.#submit(groups, body.request, body.forward, this.#waiterOf(groups, body.request, responder, link), link);
        return;
      case 'export':
      case 'snapshot':
        if (groups === undefined) responder.reply(NOT_A_MEMBER);
        else if (!groups.isNamed) responder.reply(wrongGroup(groups.layout, REMOVED));
        else if (body.type === 'snapshot')
          groups.components.features.snapshots.open(responder, link, body, this.#prefixesOf(link).length > 0);
        else groups.exports.start({ group: body.group, splits: body.splits ?? 0 }, responder, link.usage);
        return;
      case 'watch':
        if (groups === undefined) responder.reply(NOT_A_MEMBER);
        else groups.watches.start(body, responder, link);
        return;
      case 'finalize':
        responder.reply(groups === undefined ? NOT_A_MEMBER : finalize(groups, transport));
        return;
      case 'change':
        control.onChangeRequest(body.change, body.dryRun, (answer) => responder.reply(answer));
        return;
      case 'access':
        access.onAccessRequest(link, body.request, (answer) => responder.reply(answer));
        return;
      case 'check-in':
        answerJoinRequest(this.#handlers, body, (answer) => responder.reply(answer));
        return;
      case 'credit':
      case 'cancel':
        // The client endpoint handles these itself.
        return;
    }
  }

  endTurn(): void {
    this.#status = undefined;
    this.#clientLists = undefined;
  }

  #prefixesOf({ credential }: ClientLink): readonly Uint8Array[] {
    return this.#handlers.access.tokenOf(credential)?.prefixes ?? [];
  }

  #statusFor(link: ClientLink): string {
    this.#status ??= { report: this.#takeStatus(), texts: new Map<number, string>() };
    const { report, texts } = this.#status;
    const json = texts.get(link.principal) ?? JSON.stringify(withVisibleQuotas(this.#prefixesOf(link), report));
    texts.set(link.principal, json);
    return json;
  }

  /** Tools such as `cluster can-stop` poll the status until the followers have applied what was decided. */
  #takeStatus(): NodeStatus {
    for (const replica of this.#handlers.local.groups?.replicas.values() ?? []) replica.core.applyNow();
    return this.#handlers.status();
  }

  #submit(groups: HostedGroups, request: GroupRequest, forward: boolean, waiter: Waiter, link: ClientLink): void {
    if (request.type !== 'read' || request.snapshot === undefined)
      return groups.router.submit(this.#withSender(request, link), forward, waiter);
    const invalid = groups.router.check(request);
    if (invalid === undefined) groups.components.features.snapshots.read(request, waiter, link);
    else waiter.reply(invalid);
  }

  /** Keeps the quotas and the attachments that the sender may not see out of the reply. */
  #waiterOf(groups: HostedGroups, request: GroupRequest, waiter: Waiter, link: ClientLink): Waiter {
    if (!('query' in request) || link.credential.type !== 'token') return waiter;
    const prefixes = this.#prefixesOf(link);
    if (prefixes.length === 0) return waiter;
    if (request.query.type !== 'quota-use')
      return checkingPageOwners(prefixes, groups, request, waiter, (read, next) =>
        this.#submit(groups, read, true, next, link),
      );
    const reply = (answer: GroupReply): void =>
      waiter.reply(
        answer.type === 'quota-use'
          ? { ...answer, uses: answer.uses.filter(({ prefix }) => seesQuota(prefixes, prefix)) }
          : answer,
      );
    return waiter.budget === undefined ? { reply } : { reply, budget: waiter.budget };
  }

  /** Returns the reply to a request that its sender may not make. */
  #authorize(body: RequestBody, link: ClientLink): ReplyBody | undefined {
    const { access, local } = this.#handlers;
    if (access.isOpen && link.credential.type === 'anonymous' && body.type !== 'access') return undefined;
    const prefixes = access.tokenOf(link.credential)?.prefixes;
    if (body.type !== 'group' || prefixes === undefined || prefixes.length === 0) return access.authorize(link, body);
    const { request } = body;
    if ('query' in request && request.query.type === 'usage' && !hasOperation(prefixes, request.query)) {
      const served = { node: local.identity.node, ballot: 0, revision: 0 };
      const keyless = { ...body, request: { type: 'revision', group: request.group, atLeast: 0 } } as const;
      return access.authorize(link, keyless) ?? { type: 'usage', rows: [], next: undefined, allowed: prefixes, served };
    }
    const refused = access.authorize(link, body);
    if (refused !== undefined || request.type !== 'execute') return refused;
    return keepsPagesOwned(prefixes, request.commands) ? undefined : refusalOf(NO_OWNER);
  }

  #startScrub(link: ClientLink): ReplyBody {
    const { scrub } = this.#handlers;
    if (scrub === undefined) return refusal('unsupported', 'this node has no files to scrub');
    scrub.request();
    // The reply must show the requested pass.
    const { passes, pendingPasses } = scrub.status;
    const reported = this.#status?.report.scrub;
    if (reported?.passes !== passes || reported.pendingPasses !== pendingPasses) this.#status = undefined;
    return { type: 'status', json: this.#statusFor(link) };
  }

  #serveClients({ filter, disconnect }: Extract<RequestBody, { type: 'clients' }>, link: ClientLink): ReplyBody {
    const { clients } = this.#handlers;
    if (clients === undefined) return refusal('unsupported', 'this node keeps no list of its clients');
    const lists = (this.#clientLists ??= new Map<number, number>()).get(link.principal) ?? 0;
    if (lists >= CLIENT_LISTS_PER_TURN_MAX) return refusal('busy', 'too many lists of clients were requested at once');
    this.#clientLists.set(link.principal, lists + 1);
    return { type: 'clients', json: JSON.stringify(clients.serve(link.credential, filter, disconnect)) };
  }

  /**
   * Binds a request that uses a session to its sender. The log also holds the prefixes of a token whose commands name
   * attachments.
   */
  #withSender(request: GroupRequest, { principal, credential }: ClientLink): GroupRequest {
    if (principal === 0 || (request.type !== 'execute' && request.type !== 'open-session')) return request;
    const token = this.#handlers.access.tokenOf(credential);
    if (request.type !== 'execute' || token === undefined) return extended(request, { principal });
    const { name: author, prefixes } = token;
    const needsPrefixes = prefixes.length > 0 && namesAttachments(request.commands);
    return extended(request, needsPrefixes ? { principal, author, prefixes } : { principal, author });
  }
}
