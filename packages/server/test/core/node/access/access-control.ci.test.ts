/** The life of tokens and of enforcement in whole nodes. */
import type { RequestBody } from '@kvorum/common';
import { InvalidSettings } from '@kvorum/common';
import { describe, expect, it, vi } from 'vitest';
import { at, MemoryCluster, NODE_CERTIFICATE } from '@kvorum/test-support/core/memory-cluster';
import {
  ANONYMOUS,
  Caller,
  create,
  enforce,
  execute,
  formSecured,
  get,
  hashOf,
  list,
  manage,
  OPEN,
  outcome,
  read,
  restart,
  revoke,
  securityOf,
  STALENESS_MS,
  status,
  toGroup,
  token,
  withTls,
} from '@kvorum/test-support/core/secured-cluster';
import { add, b, put } from '@kvorum/test-support/core/values';

const PORTS = [1, 2, 3];
const admin = token('admin');
const app = token('app');
const localRead = toGroup({
  type: 'local-read',
  group: 1,
  query: get('a'),
  floor: undefined,
  ageMsMax: undefined,
  after: undefined,
});

const metadataLeader = (cluster: MemoryCluster): number => cluster.server(1).node.group(0)?.leader ?? 0;

function names(cluster: MemoryCluster, port: number): string[] {
  const reply = cluster.ask(port, list);
  return reply?.type === 'access' ? reply.tokens.map(({ name }) => name) : [JSON.stringify(reply)];
}

/** A secured cluster in which every node knows the writer `app`. */
function withApp(): MemoryCluster {
  const cluster = formSecured();
  manage(cluster, 1, create('app', 'writer'));
  cluster.run(1000);
  return cluster;
}

describe('token management', () => {
  it('is safe to retry, and reveals no hash', () => {
    const cluster = formSecured();
    const request = create('app', 'reader', { prefixes: [b('app/')], expiresAtMs: 2 ** 42 });
    const reply = cluster.ask(2, request);
    const tokens = [{ name: 'admin' }, { name: 'app', role: 'reader', prefixes: [b('app/')], expiresAtMs: 2 ** 42 }];
    expect(reply).toMatchObject({ type: 'access', isEnforced: true, tokens });
    expect(JSON.stringify(reply)).not.toContain(hashOf('app'));
    expect(cluster.ask(3, request)).toEqual(reply);
    expect(cluster.ask(1, revoke('app'))).toEqual(cluster.ask(2, revoke('app')));
    expect(cluster.ask(3, request)).toMatchObject({ code: 'bad-request' });
  });

  it('loses none of many concurrent edits', () => {
    const cluster = formSecured();
    const created = Array.from({ length: 12 }, (_, place) => `t${place}`);
    const replies = created.map((name, place) => cluster.send(1 + (place % 3), create(name, 'reader')));
    expect(replies.map((reply) => reply()?.type)).toEqual(created.map(() => 'access'));
    expect(names(cluster, 1).toSorted()).toEqual(['admin', ...created].toSorted());
  });

  it('refuses invalid tokens', () => {
    const cluster = formSecured(1);
    const cases: [RequestBody, string][] = [
      [create('a b', 'reader'), 'a token name must have'],
      [create('a'.repeat(65), 'reader'), 'a token name must have'],
      [create('admin', 'reader', { hash: hashOf('other') }), 'exists already'],
      [create('a', 'reader', { hash: 'abc' }), 'SHA-256'],
      [create('a', 'reader', { hash: hashOf('admin') }), 'has been used before'],
      [create('a', 'admin', { prefixes: [b('a')] }), 'cannot restrict the role admin'],
      [create('a', 'reader', { prefixes: [b('')] }), 'a prefix is empty'],
      [create('a', 'reader', { prefixes: [new Uint8Array(10_000)] }), 'a prefix can have at most'],
      [create('a', 'reader', { expiresAtMs: 1 }), 'in the past'],
      [create('a', 'reader', { expiresAtMs: Number.MAX_SAFE_INTEGER }), 'a valid time'],
    ];
    for (const [request, text] of cases) {
      expect(cluster.ask(1, request)).toMatchObject({
        code: 'bad-request',
        message: expect.stringContaining(text) as string,
      });
    }
    expect(names(cluster, 1)).toEqual(['admin']);
  });

  it('fails without a quorum, while tokens are still checked', () => {
    const cluster = withApp();
    cluster.kill(2, 3);
    cluster.run(1000);
    expect(outcome(cluster, 1, admin, revoke('app'))).toBe('unavailable');
    expect([app, token('x')].map((each) => outcome(cluster, 1, each, status))).toEqual(['status', 'unauthenticated']);
  });

  it('refuses a revoked admin at a node that has not heard of the revocation', () => {
    const cluster = formSecured();
    manage(cluster, 1, revoke('admin'));
    expect(outcome(cluster, 2, admin, status)).toBe('status');
    expect(outcome(cluster, 2, admin, create('back', 'admin'))).toBe('unauthenticated');
  });

  it('adds nothing to the log while nothing changes', () => {
    const cluster = withApp();
    const { node } = cluster.server(1);
    const before = JSON.stringify(node.status()['groups']);
    cluster.run(2000);
    expect(JSON.stringify(node.status()['groups'])).toBe(before);
    expect(securityOf(cluster, 1).tokenTableAgeMs).toBeLessThan(600);
  });
});

describe('revocation and expiry', () => {
  it('close connections within 2 s on members, spares and removed nodes', () => {
    const cluster = withApp();
    for (const port of [4, 5]) cluster.startSpare(port);
    cluster.change(1, { type: 'add', addresses: [at(4)] });
    cluster.change(1, { type: 'drain', nodes: [3] });
    cluster.until(() => cluster.server(3).node.state === 'spare');
    const callers = [1, 2, 3, 4, 5].map((port) => new Caller(cluster, port, app));
    const bystander = new Caller(cluster, 5, admin);
    expect(callers.map((caller) => caller.outcome(status))).toEqual(callers.map(() => 'status'));
    manage(cluster, 1, revoke('app'));
    cluster.run(2000);
    for (const { connection } of callers) expect(connection.closedWith).toContain('revoked');
    expect(bystander.outcome(status)).toBe('status');
  });

  it('cause a warning only for a token that is in use shortly before it expires', () => {
    const cluster = formSecured(1);
    const expiresAtMs = cluster.clock.wallMs() + 8000;
    for (const name of ['app', 'unused']) manage(cluster, 1, create(name, 'reader', { expiresAtMs }));
    const warningsAfter = (ms: number) => (cluster.run(ms), cluster.server(1).node.report().warnings);
    expect(new Caller(cluster, 1, app).outcome(read)).toBe('value');
    expect(warningsAfter(3000)).toEqual([]);
    expect(warningsAfter(expiresAtMs - 500 - cluster.clock.wallMs())).toEqual([
      expect.stringMatching(/^a token that is in use expires soon/),
    ]);
    expect(warningsAfter(1000)).toEqual([]);
    expect(cluster.server(1).log.match(/token \w+ is in use/g)).toEqual(['token app is in use']);
  });

  it('close the connection of a token when it expires', () => {
    const cluster = formSecured(1);
    manage(cluster, 1, create('app', 'reader', { expiresAtMs: cluster.clock.wallMs() + 1000 }));
    const caller = new Caller(cluster, 1, app);
    expect(caller.outcome(read)).toBe('value');
    cluster.run(1500);
    expect(caller.connection.closedWith).toContain('token app has expired');
  });
});

describe('the initial admin token', () => {
  it('can monitor a node that is still forming', () => {
    const { node } = new MemoryCluster(withTls('secured')).start(1);
    const codes = [admin, app, ANONYMOUS].map((each) => node.authenticate(each, 'monitor')?.code);
    expect(codes).toEqual([undefined, 'unauthenticated', 'unauthenticated']);
  });

  it.each(['secured', 'transitional'] as const)('is requested in one log line if a %s cluster has no admin', (mode) => {
    const cluster = MemoryCluster.form(1, withTls(mode, { initialAdminHash: undefined }));
    cluster.run(2000);
    expect(cluster.server(1).log.match(/no admin token.*--admin-hash-file/g)).toHaveLength(1);
  });

  it('stays revoked after restarts, and a new hash replaces it', () => {
    const cluster = formSecured(1);
    manage(cluster, 1, revoke('admin'));
    restart(cluster, 1);
    expect(outcome(cluster, 1, admin, status)).toBe('unauthenticated');
    for (const secret of ['second', 'third'])
      restart(cluster, 1, withTls('secured', { initialAdminHash: hashOf(secret) }));
    expect(['second', 'third'].map((secret) => outcome(cluster, 1, token(secret), list))).toEqual([
      'unauthenticated',
      'access',
    ]);
  });

  it('gives no access to data on a replacement that has not read the table yet', () => {
    const cluster = formSecured();
    manage(cluster, 1, revoke('admin'));
    cluster.kill(3);
    cluster.erase(3);
    const { node } = cluster.start(3, { replaces: 3 });
    cluster.until(() => node.state === 'member');
    expect(securityOf(cluster, 3).tokenTableVersion).toBe(0);
    expect(outcome(cluster, 3, admin, read)).toBe('unauthenticated');
  });

  it('loses data access after the staleness limit on a founder that cannot read the token table', () => {
    const cluster = MemoryCluster.form(3, OPEN);
    cluster.kill(...PORTS);
    cluster.start(3, withTls('secured'));
    cluster.run(STALENESS_MS - 1000);
    expect(outcome(cluster, 3, admin, localRead)).toBe('value');
    cluster.run(2000);
    expect([localRead, status].map((body) => outcome(cluster, 3, admin, body))).toEqual(['unauthenticated', 'status']);
  });
});

describe('a stale token table', () => {
  it('allows only monitoring and node certificates, until it is refreshed', () => {
    const cluster = withApp();
    const caller = new Caller(cluster, 3, app);
    cluster.isolate(3);
    cluster.run(STALENESS_MS - 1000);
    expect(caller.outcome(localRead)).toBe('value');
    cluster.run(1600);
    expect([localRead, status].map((body) => caller.outcome(body))).toEqual(['unauthenticated', 'status']);
    expect(outcome(cluster, 3, NODE_CERTIFICATE, localRead)).toBe('value');
    expect(cluster.server(3).log).toContain('the token table is stale');
    cluster.isolate(3, false);
    cluster.until(() => caller.outcome(localRead) === 'value');
  });

  it("answers an HTTP caller's unknown token with unavailable instead of unauthenticated", () => {
    const cluster = withApp();
    const codeOf = (action: 'http' | 'connect') => cluster.server(3).node.authenticate(token('new'), action)?.code;
    expect(codeOf('http')).toBe('unauthenticated');
    cluster.isolate(3);
    cluster.run(STALENESS_MS + 600);
    expect([codeOf('http'), codeOf('connect')]).toEqual(['unavailable', 'unauthenticated']);
  });

  it('ends a backup that is in progress', () => {
    const cluster = withApp();
    const writer = new Caller(cluster, 1, app);
    writer.ask(execute(writer.openSession(), [put('a', '1')]));
    const caller = new Caller(cluster, 3, app);
    expect(caller.send({ type: 'export', group: 1 }, 1)().type).toBe('page');
    cluster.isolate(3);
    cluster.run(STALENESS_MS + 600);
    expect(caller.connection.closedWith).toContain('stale');
  });

  it('counts the time that its node was stopped towards its age', () => {
    const cluster = withApp();
    cluster.run(STALENESS_MS);
    cluster.kill(1, 2);
    restart(cluster, 3);
    expect(outcome(cluster, 3, app, localRead)).toBe('value');
    cluster.kill(3);
    cluster.run(STALENESS_MS);
    cluster.start(3);
    expect([localRead, status].map((body) => outcome(cluster, 3, app, body))).toEqual(['unauthenticated', 'status']);
  });
});

describe('a session', () => {
  it('belongs to its principal, through forwarding and restarts', () => {
    const cluster = withApp();
    const session = new Caller(cluster, 2, app).openSession();
    const increment = execute(session, [add('n', 1n)]);
    const check = (): void => {
      for (const port of PORTS) {
        expect(new Caller(cluster, port, app).ask(increment)).toMatchObject({ results: [{ value: 1n }] });
        // The higher floor would discard the owner's reply.
        for (const body of [increment, execute(session, [add('n', 1n)], 5)]) {
          for (const other of [admin, NODE_CERTIFICATE]) {
            expect(new Caller(cluster, port, other).ask(body)).toMatchObject({
              results: [{ code: 'session-expired' }],
            });
          }
        }
      }
    };
    check();
    cluster.run(2000);
    cluster.kill(...PORTS);
    for (const port of PORTS) cluster.start(port);
    cluster.run(2000);
    check();
  });

  it('belongs to its principal under a register protocol', () => {
    const cluster = MemoryCluster.form(1, { ...withTls('secured'), protocol: 'paxos-register' });
    cluster.run(1000);
    const owner = new Caller(cluster, 1, admin);
    const increment = execute(owner.openSession(), [add('n', 1n)]);
    expect(owner.ask(increment)).toMatchObject({ results: [{ value: 1n }] });
    expect(new Caller(cluster, 1, NODE_CERTIFICATE).ask(increment)).toMatchObject({ code: 'session-expired' });
  });

  it('does not pass to a new token of the same name', () => {
    const cluster = withApp();
    const write = execute(new Caller(cluster, 1, app).openSession(), [put('a', '1')]);
    manage(cluster, 1, revoke('app'), create('app', 'writer', { hash: hashOf('other') }));
    expect(new Caller(cluster, 1, token('other')).ask(write)).toMatchObject({ results: [{ code: 'session-expired' }] });
  });
});

describe('an open node', () => {
  it('has no tokens and stores nothing for them', () => {
    const cluster = MemoryCluster.form(1, OPEN);
    cluster.run(1000);
    expect(cluster.ask(1, list)).toMatchObject({
      code: 'unsupported',
      message: expect.stringContaining('--security-dir') as string,
    });
    expect(cluster.server(1).nodeRecords.read('access')).toBeUndefined();
    expect(securityOf(cluster, 1)).toEqual({ mode: 'open', enforced: false, tokenTableVersion: 0 });
  });

  it('replicates tokens and session owners, and stops once the cluster enforces security', () => {
    const cluster = formSecured(3, 'transitional');
    const onRejected = vi.fn();
    restart(cluster, 3, { ...OPEN, onRejected });
    cluster.kill(2);
    cluster.run(1500);
    manage(cluster, 1, create('app', 'writer'));
    const owner = new Caller(cluster, 1, app);
    const write = execute(owner.openSession(), [put('a', '1')]);
    expect(owner.ask(write)).toMatchObject({ results: [{ type: 'written' }] });
    expect(new Caller(cluster, 3, ANONYMOUS).ask(write)).toMatchObject({ results: [{ code: 'session-expired' }] });

    cluster.start(2);
    // As if the node had been rolled back just after the check of the links.
    cluster.server(3).hasTls = true;
    cluster.run(1500);
    manage(cluster, 1, enforce);
    cluster.until(() => onRejected.mock.calls.length > 0);
    expect(onRejected.mock.calls).toEqual([[expect.stringContaining('--security-dir')]]);
    expect(cluster.server(3).node.state).toBe('stopping');
    cluster.kill(3);
    expect(() => cluster.start(3, OPEN)).toThrow(InvalidSettings);
  });
});

describe('enforcement', () => {
  it('secures an open cluster by rolling restarts, permanently', () => {
    const cluster = MemoryCluster.form(3, OPEN);
    const onEnforced = vi.fn();
    const transitional = withTls('transitional', { onEnforced });
    for (const port of [1, 2]) restart(cluster, port, transitional);
    cluster.until(() => outcome(cluster, 1, admin, list) === 'access');
    expect(cluster.ask(1, enforce)).toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('no TLS link to n3') as string,
    });
    restart(cluster, 3, transitional);
    const anonymous = new Caller(cluster, 2, ANONYMOUS, { isEncrypted: false });
    expect(anonymous.outcome(read)).toBe('value');
    expect(securityOf(cluster, 2)).toMatchObject({ mode: 'transitional', enforced: false });

    manage(cluster, 1, enforce);
    cluster.run(1500);
    expect(onEnforced).toHaveBeenCalledTimes(3);
    expect(anonymous.connection.closedWith).toContain('needs a token');
    for (const port of PORTS) expect(securityOf(cluster, port)).toMatchObject({ mode: 'secured', enforced: true });
    cluster.kill(...PORTS);
    expect(() => cluster.start(2, OPEN)).toThrow(/enforces security.*--security-dir/);
    const { node, log } = cluster.start(2, transitional);
    expect(node.authenticate(ANONYMOUS, 'connect')?.code).toBe('unauthenticated');
    expect(log).toContain('--security-transition is ignored');
  });

  it('keeps a node that first started secured from restarting open, even before a cluster forms', () => {
    const cluster = new MemoryCluster(withTls('secured'));
    cluster.start(2);
    cluster.kill(2);
    expect(() => cluster.start(2, OPEN)).toThrow(InvalidSettings);
    const remedy = /first started secured.*no cluster yet.*empty --data-dir/;
    expect(() => cluster.start(2, OPEN)).toThrow(remedy);
    expect(cluster.start(2, withTls('transitional')).log).toMatch(remedy);
  });

  it('is not caused by a secured node that joins, nor by restarting as secured', () => {
    const cluster = formSecured(1, 'transitional');
    cluster.startSpare(2, withTls('secured'));
    cluster.change(1, { type: 'add', addresses: [at(2)] });
    restart(cluster, 1, withTls('secured'));
    expect(cluster.ask(2, list)).toMatchObject({ isEnforced: false });
    expect(securityOf(cluster, 1)).toMatchObject({ mode: 'secured', enforced: false });
  });
});

describe('plaintext in the transition', () => {
  it('lets no peer manage tokens by forwarding', () => {
    const cluster = formSecured(3, 'transitional');
    const peer = metadataLeader(cluster) === 2 ? 3 : 2;
    const caller = new Caller(cluster, peer, admin);
    expect(caller.outcome(list)).toBe('access');
    cluster.server(peer).hasTls = false;
    expect(caller.outcome(list)).toBe('unavailable');
  });

  it('keeps a spare from fetching the token table until the member has TLS', () => {
    const cluster = formSecured(1, 'transitional');
    cluster.server(1).hasTls = false;
    const sent = vi.spyOn(cluster.server(1).node, 'onClientFrame');
    cluster.startSpare(2);
    sent.mockClear();
    cluster.run(1500);
    expect(sent).not.toHaveBeenCalled();
    cluster.server(1).hasTls = true;
    cluster.until(() => securityOf(cluster, 2).tokenTableVersion > 0);
  });
});

describe('changes of a secured cluster', () => {
  it('include self-healing with a spare', () => {
    const cluster = MemoryCluster.form(3, { security: withTls('secured').security });
    cluster.startSpare(4);
    cluster.kill(3);
    cluster.until(() => cluster.ids.includes(4) && !cluster.ids.includes(3));
    expect(outcome(cluster, 4, admin, list)).toBe('access');
  });

  /** The metadata group is restarted from node 3, which missed the revocation of `app` that node 2 has seen. */
  function recovered(): MemoryCluster {
    const cluster = withApp();
    cluster.startSpare(4);
    cluster.change(1, { type: 'add', addresses: [at(4)] });
    const members = cluster.layout.groups[0]?.members ?? [];
    expect(members.toSorted()).toEqual([1, 3, 4]);
    cluster.kill(3);
    cluster.run(1500);
    manage(cluster, 1, revoke('app'), create('late', 'reader'));
    cluster.run(1000);
    cluster.kill(1, 2, 4);
    cluster.start(3);
    cluster.run(1500);
    const groups = cluster.layout.groups.map(({ id }) => ({ group: id, members: [3] }));
    cluster.request(3, { type: 'recover', epoch: cluster.layout.epoch, lost: [1, 4], revision: 10, groups });
    cluster.run(1500);
    expect(names(cluster, 3)).toEqual(['admin', 'app']);
    return cluster;
  }

  it('restore the newest surviving table after a recovery', () => {
    const cluster = recovered();
    cluster.start(2);
    cluster.run(4000);
    expect(names(cluster, 3)).toEqual(['admin', 'late']);
  });

  it('keep an edit made after a recovery', () => {
    const cluster = recovered();
    manage(cluster, 3, revoke('admin'));
    cluster.start(2);
    cluster.run(4000);
    expect(outcome(cluster, 2, admin, status)).toBe('unauthenticated');
  });
});

describe('the audit log', () => {
  it('names a revoked token that is still in use, and its address', () => {
    const cluster = formSecured(1);
    manage(cluster, 1, create('app', 'reader'), revoke('app'), create('other', 'reader'));
    cluster.server(1).node.authenticate(app, 'connect', '10.0.0.7');
    expect(cluster.server(1).log).toContain('denied connect to revoked token app at 10.0.0.7');
  });

  it('names the host of a node certificate', () => {
    const cluster = formSecured(1);
    new Caller(cluster, 1, { type: 'node', host: 'db-1', mayClaim: () => true }).ask(revoke('admin'));
    expect(cluster.server(1).log).toContain('node certificate of db-1 requests: token revoke admin');
  });

  it('records principals and actions without secrets, and rate-limits denials but not actions', () => {
    const cluster = withApp();
    const server = cluster.server(2);
    const caller = new Caller(cluster, 2, app);
    for (let count = 0; count < 50; count += 1) caller.ask(revoke('admin'));
    server.node.authenticate(token('x'), 'monitor');
    manage(cluster, 2, revoke('app'), revoke('kvorum_pasted'));
    cluster.run(10_500);
    expect(server.logger.lines.filter((line) => line.startsWith('warn denied token revoke admin'))).toHaveLength(10);
    expect(server.logger.fields).toContainEqual({
      audit: 'denial',
      principal: 'token app',
      remote: 'a test',
      code: 'forbidden',
    });
    expect(server.log).toContain('token admin requests: token revoke app');
    expect(server.log).toContain('41 more denials');
    expect(server.log).not.toMatch(/[0-9a-f]{64}|kvorum_/);
    const denied = ['forbidden', 'unauthenticated'].map((reason) =>
      server.metrics.value('access_denied_total', { reason }),
    );
    expect([...denied, server.metrics.value('admin_actions_total')]).toEqual([50, 1, 2]);
  });
});
