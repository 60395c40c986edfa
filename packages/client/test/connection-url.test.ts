import { inspect } from 'node:util';
import { KvorumError } from '@kvorum/common';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { formatConnectionUrl, isConnectionUrl, parseConnectionUrl } from '../src/calls/options/connection-url.ts';
import { hideTokens } from '../src/calls/options/secret.ts';
import { resolveTarget } from '../src/calls/options/target.ts';

const TOKEN = `kvorum_${'S3cr3t-'.repeat(6)}x`;
const SEEDED = { seed: 7, numRuns: runsOf(500) };

it('reads every part of a URL', () => {
  expect(parseConnectionUrl(`KVORUMS://${TOKEN}@db1,10.0.0.2:7, [::1],[::2]:8/shop?ca=a%26b.crt&timeout=2s`)).toEqual({
    isTls: true,
    token: TOKEN,
    addresses: [
      { host: 'db1', port: 45678 },
      { host: '10.0.0.2', port: 7 },
      { host: '::1', port: 45678 },
      { host: '::2', port: 8 },
    ],
    namespace: 'shop/',
    caFile: 'a&b.crt',
    timeoutMs: 2000,
  });
});

it.each([
  ['', undefined],
  ['/', undefined],
  ['/?timeout=5', undefined],
  ['/shop', 'shop/'],
  ['/shop/', 'shop/'],
  ['/shop:', 'shop:'],
  ['/shop/v2', 'shop/v2/'],
  ['//shop', '/shop/'],
  ['/caf%C3%A9', 'café/'],
  ['/%7Bshop%7D', '{shop}'],
  ['/a%2Cb%20c', 'a,b c/'],
  ['/@scope/app', '@scope/app/'],
])('reads the path "%s" as the namespace %s', (path, namespace) => {
  expect(parseConnectionUrl(`kvorum://db${path}`).namespace).toBe(namespace);
});

it.each(['URL\n', 'URL\r\n', '\uFEFF URL ', '"URL"', "'URL'\n"])('unwraps %j', (wrapping) => {
  const text = wrapping.replace('URL', 'kvorum://db/shop');
  expect(resolveTarget(undefined, { KVORUM_URL: text }).url).toEqual(parseConnectionUrl('kvorum://db/shop'));
});

it.each([
  ['kvorum:/db', 'is malformed; write kvorum://HOST'],
  ['"kvorum://db', 'is malformed'],
  ['kvorums:TOKEN@db', 'is malformed'],
  ['kvorum://', 'names no host'],
  ['kvorums://TOKEN@/shop', 'names no host'],
  ['kvorum://TOKEN@db', 'kvorum:// means plaintext; write kvorums://'],
  ['kvorum://db?ca=ca.crt', 'kvorum:// means plaintext; write kvorums://'],
  ['kvorums://@db', 'has an empty token'],
  ['kvorums://shop:TOKEN@db', 'has a user name or a password'],
  ['kvorums://${TOKEN}@db', 'has no valid token'],
  ['kvorums://TOKEN\n@db', 'contains a line break'],
  ['kvorums://TOKEN', 'has a token in the place of a host'],
  ['kvorums://db/TOKEN', 'has a token in its namespace'],
  ['kvorums://S3cr3t/S3cr3t@db', 'has "@" after a slash'],
  ['kvorums://db?token=TOKEN', 'has an unknown parameter'],
  ['kvorums://TOKEN@db,', 'invalid host at position 2'],
  ['kvorums://TOKEN@db:0', 'invalid host at position 1'],
  ['kvorums://TOKEN@db:65536', 'invalid host at position 1'],
  ['kvorums://TOKEN@::1', '[IPV6]:PORT'],
  ['kvorum://45679', 'invalid host'],
  ['kvorum://db1,kvorum://db2', 'invalid host at position 2'],
  ['kvorum://db1/shop,kvorum://db2/shop', 'list all hosts before the namespace'],
  ['kvorum://db/shop&timeout=2s', 'begin the parameters with "?"'],
  ['kvorum://db/shop ?timeout=2s', 'in its namespace'],
  ['kvorum://db/shop;', 'in its namespace'],
  ['kvorum://db/shop"', 'in its namespace'],
  ['kvorum://db/${STAGE}', 'in its namespace'],
  ['kvorums://TOKEN@db/100%', 'not percent-encoded UTF-8'],
  ['kvorums://TOKEN@db/shop # production', 'contains "#"'],
  [`kvorum://db/${'n'.repeat(1023)}`, 'has a namespace of more than 1023 bytes'],
  ['kvorums://TOKEN@db?ca=', 'has an empty parameter ca'],
  ['kvorums://TOKEN@db?ca=a&ca=b', 'has the parameter ca twice'],
  ['kvorums://TOKEN@db?timeout=0', 'has an invalid timeout'],
  ['db1,kvorums://TOKEN@db2', 'cannot be combined with other servers'],
  ['kvorom://S3cr3t@db:7', '"kvorom://...@db:7" is not an address'],
  ['TOKEN', 'is not an address'],
  ['45679', 'is not an address'],
  ['wss://db', 'is not an address'],
])('refuses %j', (text, problem) => {
  const error = errorOf(text.replace('TOKEN', TOKEN));
  expect(error).toMatchObject({ code: 'bad-request', message: expect.stringContaining(problem) });
  expect(inspect(error)).not.toContain('S3cr3t');
});

it('hides a token of any form in a URL, but not the placeholder of a remedy', () => {
  expect(hideTokens('not kvorums://a/b@db; write kvorums://TOKEN@HOST')).toBe(
    'not kvorums://[hidden]@db; write kvorums://TOKEN@HOST',
  );
});

it('tells a URL from a host named kvorum, and from a directory', () => {
  expect(['kvorum:45678', 'kvorum', './kvorum://', 'ws://db:7', undefined].filter(isConnectionUrl)).toEqual([]);
  expect(isConnectionUrl(new URL('kvorums://db'))).toBe(true);
});

describe('any URL', () => {
  const text = fc.string({ unit: 'binary', minLength: 1 });
  const optional = <Value>(value: fc.Arbitrary<Value>) => fc.option(value, { nil: undefined });
  const address = fc.record({
    host: fc.oneof(fc.domain(), fc.ipV4(), fc.ipV6()),
    port: fc.integer({ min: 1, max: 65535 }),
  });
  const common = {
    addresses: fc.array(address, { minLength: 1, maxLength: 3 }),
    namespace: optional(fc.tuple(text, fc.constantFrom('/', ':', '.', ' ', '"')).map((parts) => parts.join(''))),
    timeoutMs: optional(fc.integer({ min: 1 })),
  };
  const token = fc.constantFrom(TOKEN, 'S3cr3t', 'S3cr3t/S3cr3t+=');
  const secured = fc.record({ ...common, isTls: fc.constant(true), token, caFile: optional(text) });

  it('survives a round trip', () => {
    const url = fc.oneof(secured, fc.record({ ...common, isTls: fc.constant(false) }));
    fc.assert(
      fc.property(url, (each) => {
        expect(parseConnectionUrl(formatConnectionUrl(each))).toEqual(each);
        expect(hideTokens(formatConnectionUrl(each))).not.toContain('S3cr3t');
      }),
      SEEDED,
    );
  });

  it('is read after any typing error, or is refused with a code and without its token', () => {
    const edit = fc.tuple(fc.nat(90), fc.nat(2), fc.constantFrom('', ...'@:/?#,%&=[]" \n\\é'));
    fc.assert(
      fc.property(secured, fc.array(edit, { minLength: 1, maxLength: 3 }), (url, edits) => {
        const [scheme, rest = ''] = formatConnectionUrl(url).split(/(?<=^kvorums:\/)/);
        const edited = edits.reduce((each, [at, cut, put]) => each.slice(0, at) + put + each.slice(at + cut), rest);
        const error = errorOf(`${scheme}${edited}`);
        if (error === undefined) return;
        expect(error).toBeInstanceOf(KvorumError);
        expect(inspect(error, { showHidden: true })).not.toMatch(/S3c|r3t/);
      }),
      SEEDED,
    );
  });
});

function errorOf(servers: string): unknown {
  try {
    resolveTarget(servers, {});
    return undefined;
  } catch (error) {
    return error;
  }
}
