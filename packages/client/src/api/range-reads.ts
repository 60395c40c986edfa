/**
 * `scan`, `keys` and `count`: validates their options and reads pages from every group.
 */
import type { ScanDetail } from '@kvorum/common';
import { checkLevel, checkLimit, keyRange, scanRange } from './arguments.ts';
import type { ClientContext } from './context.ts';
import type { GetOptions, KeyResult, RangeOptions, ScanOptions, ScanResult } from './key-value.ts';
import { unexpected, withKeyText, withText } from './results.ts';
import type { AskForPage, Scanned } from './scan.ts';
import { countGroups, scanGroups } from './scan.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';

export async function* scanValues(
  context: ClientContext,
  options: ScanOptions,
): AsyncGenerator<ScanResult, void, undefined> {
  warnOfUnknownOptions.scan(options);
  for await (const { key, version, value, served } of scan(context, options, 'values')) {
    if (value === undefined) throw unexpected({ type: 'page without values' });
    yield withKeyText(withText({ key: new Uint8Array(key), value: new Uint8Array(value), version, served }));
  }
}

export async function* scanKeys(
  context: ClientContext,
  options: ScanOptions,
): AsyncGenerator<KeyResult, void, undefined> {
  warnOfUnknownOptions.keys(options);
  for await (const { key, version, served } of scan(context, options, 'keys'))
    yield withKeyText({ key: new Uint8Array(key), version, served });
}

export async function countKeys(context: ClientContext, options: RangeOptions): Promise<number> {
  warnOfUnknownOptions.count(options);
  const wanted = { range: keyRange(options), reverse: false, limit: Infinity };
  return countGroups(await context.dataGroups(options), pagesAt(context, options), wanted);
}

async function* scan(
  context: ClientContext,
  options: ScanOptions,
  detail: ScanDetail,
): AsyncGenerator<Scanned, void, undefined> {
  const wanted = { range: scanRange(options), reverse: options.reverse === true, limit: checkLimit(options.limit) };
  const ask = pagesAt(context, options);
  yield* scanGroups(await context.dataGroups(options), ask, wanted, detail);
}

function pagesAt(context: ClientContext, options: GetOptions): AskForPage {
  const freshness = checkLevel(options);
  return async (group, query) => {
    const { reply } = await context.submit(query, options, freshness, group);
    if (reply.type !== 'page') throw unexpected(reply);
    return { ...reply, served: context.servedBy(reply, group, options) };
  };
}
