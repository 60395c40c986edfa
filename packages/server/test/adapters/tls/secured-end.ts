/**
 * The network side of a node with certificates, in this process. It knows one token, and requires a credential once it
 * requires TLS.
 */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Address, Credential, NodeId } from '@kvorum/common';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ListLogger } from '@kvorum/testing';
import { afterAll, onTestFinished } from 'vitest';
import type { Authenticator } from '../../../src/adapters/http/request-guard.ts';
import { RequestGuard } from '../../../src/adapters/http/request-guard.ts';
import type { WebHandlers, WebServer } from '../../../src/adapters/http/web-server.ts';
import { listen } from '../../../src/adapters/http/web-server.ts';
import { CertificateStore } from '../../../src/adapters/tls/certificate-store.ts';
import type { CertificateFiles } from '../../../src/adapters/tls/load-certificates.ts';
import { NodeTls } from '../../../src/adapters/tls/node-tls.ts';
import { WsPeerTransport } from '../../../src/adapters/websocket/ws-peer-transport.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { fakeNode } from '../web-handlers.ts';

export const HOST = '127.0.0.1';
export const CLUSTER = '0123456789abcdef';
export const TOKEN = 'known-test-token';
export const TOKEN_HASH = createHash('sha256').update(TOKEN).digest('hex');

/** A CA for all tests of a file. */
export function sharedAuthority(): Promise<TestAuthority> {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-tls-'));
  afterAll(() => rmSync(directory, { recursive: true }));
  return TestAuthority.create(directory);
}

interface EndOptions {
  readonly isTransitional?: boolean;
  readonly handlers?: Partial<WebHandlers>;
  readonly node?: () => Authenticator | undefined;
}

export class End {
  readonly logger = new ListLogger();
  readonly metrics = new MetricsRegistry();
  /** Of the clients that were let in. Their messages are echoed. */
  readonly credentials: Credential[] = [];
  readonly frames: Uint8Array[] = [];
  readonly ended: NodeId[] = [];
  certificates: CertificateStore | undefined;
  tls: NodeTls | undefined;
  transport!: WsPeerTransport;
  web!: WebServer;

  /** Without files, the node is open. It stops with the test. */
  static async start(files: CertificateFiles | undefined, options: EndOptions = {}): Promise<End> {
    const end = new End();
    const { isTransitional = false, node = () => end } = options;
    end.certificates = files && (await CertificateStore.open(files, HOST, end));
    end.tls = end.certificates && new NodeTls(end.certificates, isTransitional);
    end.web = await listen(
      { host: HOST, port: 0 },
      {
        ...fakeNode(),
        guard: end.tls && new RequestGuard(end.tls, { logger: end.logger, metrics: end.metrics, node }),
        onClient: (socket, _stream, credential) => {
          end.credentials.push(credential);
          socket.on('message', (data) => socket.send(data));
        },
        checkPeer: (request) => end.transport.check(request),
        peerHeaders: () => end.transport.headers(),
        onPeer: (socket, request) => end.transport.accept(socket, request),
        ...options.handlers,
      },
    );
    end.transport = new WsPeerTransport(end.logger, end.address, end.metrics, defaultSettings, end.tls);
    onTestFinished(() => end.stop());
    return end;
  }

  get address(): Address {
    return this.web.address;
  }

  get log(): string {
    return this.logger.lines.join('\n');
  }

  authenticate(credential: Credential): ReturnType<Authenticator['authenticate']> {
    const isKnown = credential.type === 'token' ? credential.hash === TOKEN_HASH : credential.type === 'node';
    if (isKnown || (credential.type === 'anonymous' && this.tls?.allowsPlaintext === true)) return undefined;
    return { code: 'unauthenticated', message: 'a valid token is required' };
  }

  /** Becomes node `self`, and dials its one peer. */
  link(self: NodeId, peer: NodeId, address: Address): void {
    this.transport.setPeers(self, CLUSTER, [{ id: peer, address }], {
      onFrame: (_from, frame) => this.frames.push(frame),
      onLinked: () => undefined,
      onEnded: (id) => this.ended.push(id),
    });
  }

  stop(): void {
    this.transport.close();
    this.web.close();
  }
}
