/** What the client reports when a proxy, and not a server, answers its handshake. */
import { expect, it } from 'vitest';
import { explainStatus } from '../src/adapters/dial-trouble.ts';

const page = (title: string): string => `<html>\r\n<head><title>${title}</title></head>\r\n<body></body></html>`;

it.each<[number, string, RegExp]>([
  [502, page('502 Bad Gateway'), /^a proxy answered with HTTP status 502 \(Bad Gateway\); check that it can reach/],
  [502, 'Bad Gateway', /^a proxy answered with HTTP status 502;/],
  [503, '<html><body><h1>503 Service Unavailable</h1>', /^a proxy answered with HTTP status 503 \(Service/],
  [504, '', /^a proxy answered with HTTP status 504;/],
  [429, '{"message":"slow down"}', /^a proxy or web server answered with HTTP status 429;/],
])('status %i with %j is reported as a transient proxy error', (status, body, reason) => {
  expect(explainStatus(status, body)).toEqual({ reason: expect.stringMatching(reason) as string, refused: false });
});

it.each<[number, string, RegExp]>([
  [400, 'the request reached this server without its WebSocket upgrade; …', /^a proxy dropped the WebSocket upgrade/],
  [400, page('400 The plain HTTP request was sent to HTTPS port'), /sent to HTTPS port.*whether it needs TLS/],
  [413, page('413 Request Entity Too Large'), /^a proxy or web server .*413 \(Request Entity Too Large\)/],
  [426, '', /^a proxy or web server .*forwards WebSockets/],
  [200, page('Sign in'), /^a proxy or web server .*200 \(Sign in\)/],
])('status %i with %j is a refusal, and blames neither the version nor the token', (status, body, reason) => {
  expect(explainStatus(status, body)).toEqual({ reason: expect.stringMatching(reason) as string, refused: true });
});

it("a proxy's denial points to the proxy's rules", () => {
  expect(explainStatus(403, page('403 Forbidden')).reason).toMatch(/^a proxy .*check its access rules/);
});
