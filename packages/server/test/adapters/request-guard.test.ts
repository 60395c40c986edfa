import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { MetricsRegistry } from '@kvorum/common';
import { expect, it, vi } from 'vitest';
import { RequestGuard } from '../../src/adapters/http/request-guard.ts';
import type { NodeTls } from '../../src/adapters/tls/node-tls.ts';

it.each([
  ['unauthenticated', 401],
  ['forbidden', 403],
  ['unavailable', 503],
])("turns the node's refusal %s into status %i", (code, status) => {
  const guard = new RequestGuard({} as NodeTls, {
    logger: { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() },
    metrics: new MetricsRegistry(),
    node: () => ({ authenticate: () => ({ code, message: 'the reason' }) }),
  });
  expect(guard.admit(new IncomingMessage(new Socket()), 'http')).toEqual({ status, reason: 'the reason' });
});
