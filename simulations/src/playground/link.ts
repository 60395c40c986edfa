/**
 * A run as a URL fragment: `run=RELEASE~FORMAT~DATA~CHECKSUM`. It has at most 128 KiB. DATA is the JSON array
 * `[protocol, beside, nodes, partitions, seed, time, actions, connected, view]` in base64url, and CHECKSUM is its
 * MurmurHash3. The last two items are optional. `connected` lists the clients that open their sessions beforehand.
 * `view` is the chosen key, followed by the id of the inspected message or null for each of the two panes. A reader
 * ignores further items.
 *
 * Invariant: `readLink` returns a plan within all bounds of plan.ts, or throws a `BadLink` that quotes nothing of its
 * input but a release.
 */
import { encodeUtf8, murmur3, protocolNames } from '@kvorum/common';
import type { Action, SharedRun, TimedAction, View } from './plan.ts';
import {
  ACTIONS_MAX,
  DELAY_MS_MAX,
  END_MS,
  KEYS,
  LEVELS,
  NODES_MAX,
  NODES_MIN,
  PARTITIONS,
  SPARES,
  START_MS,
  VALUE_LENGTH_MAX,
} from './plan.ts';

export class BadLink extends Error {}

export const LINK_LENGTH_MAX = 128 * 1024;
const FORMAT = 1;
const FRAGMENT = /^run=(\d[\w.+-]{0,31})~(\d{1,3})~([\w-]+)~([\da-f]{8})[.,;:!?)\]>'"`]*$/;

type Check = (value: unknown) => boolean;
const between =
  (min: number, max: number): Check =>
  (value) =>
    Number.isInteger(value) && Number(value) >= min && Number(value) <= max;
const oneOf =
  (values: readonly unknown[]): Check =>
  (value) =>
    values.includes(value);
const isText: Check = (value) =>
  typeof value === 'string' && value.length <= VALUE_LENGTH_MAX && !/[\p{Cc}\p{Cs}]/u.test(value);

const FIELDS = {
  via: between(0, NODES_MAX + SPARES),
  key: oneOf(KEYS),
  level: oneOf(LEVELS),
  value: isText,
  expected: isText,
  node: between(1, NODES_MAX + SPARES),
  other: between(1, NODES_MAX + SPARES),
  ms: between(0, DELAY_MS_MAX),
};

const isClientList: Check = (value) =>
  Array.isArray(value) && value.every(between(0, NODES_MAX)) && new Set(value).size === value.length;

const isMessageId: Check = (value) => value === null || between(0, Number.MAX_SAFE_INTEGER)(value);

/** An action is stored as its time, its type, and these fields. */
const FIELDS_OF: Readonly<Record<Action['type'], readonly (keyof typeof FIELDS)[]>> = {
  put: ['via', 'key', 'value'],
  get: ['via', 'key', 'level'],
  cas: ['via', 'key', 'expected', 'value'],
  kill: ['node'],
  restart: ['node'],
  pause: ['node'],
  resume: ['node'],
  isolate: ['node'],
  replace: ['node'],
  cut: ['node', 'other'],
  'cut-one-way': ['node', 'other'],
  repair: ['node', 'other'],
  delay: ['node', 'other', 'ms'],
  heal: [],
  add: [],
};

/** Returns the fragment without its `#`. */
export function writeLink({ plan, beside, atMs, view }: SharedRun, release: string): string {
  const actions = plan.actions.map((action) => [
    action.atMs,
    action.type,
    ...FIELDS_OF[action.type].map((field) => (action as Record<string, unknown>)[field]),
  ]);
  const fields: unknown[] = [plan.protocol, beside ?? null, plan.nodes, plan.partitions, plan.seed, atMs, actions];
  if (plan.connected !== undefined || view !== undefined) fields.push(plan.connected ?? []);
  if (view !== undefined) fields.push([view.key, ...view.inspected]);
  const json = JSON.stringify(fields);
  const base64 = btoa(Array.from(encodeUtf8(json), (byte) => String.fromCharCode(byte)).join(''));
  const data = base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  return `run=${release}~${FORMAT}~${data}~${checksumOf(data)}`;
}

/**
 * Takes a URL or its fragment, also one that a mail program has wrapped or percent-encoded, or that ends in a
 * sentence's punctuation.
 */
export function readLink(text: string): SharedRun & { readonly release: string } {
  if (text.length > LINK_LENGTH_MAX)
    throw new BadLink(
      `The link has more than ${LINK_LENGTH_MAX} characters, which no run needs. Copy it again from the playground.`,
    );
  const fragment = text
    .slice(text.indexOf('#') + 1)
    .replaceAll(/\s|%0[AD]|%2[02]|%3E|%60/gi, '')
    .replaceAll(/%7E/gi, '~')
    .replace(/%3D/i, '=');
  const [, release = '', format, data = '', checksum] = FRAGMENT.exec(fragment) ?? [];
  if (checksum !== checksumOf(data)) throw damaged('it is incomplete or was changed');
  if (Number(format) !== FORMAT)
    throw new BadLink(`The link has a format of Kvorum ${release}. Open it with that release.`);
  const [protocol, beside, nodes, partitions, seed, atMs, actions, connected, view] = listOf(parse(data));
  const plan = {
    protocol: checked('protocol', protocol, oneOf(protocolNames)),
    nodes: checked('number of nodes', nodes, between(NODES_MIN, NODES_MAX)),
    partitions: checked('number of partitions', partitions, oneOf(PARTITIONS)),
    seed: checked('seed', seed, between(1, 2 ** 32 - 1)),
    actions: readActions(listOf(actions)),
    ...(connected !== undefined && { connected: checked('list of clients', connected, isClientList) }),
  };
  checked('second protocol', beside, oneOf([null, ...protocolNames]));
  return {
    plan,
    beside: beside ?? undefined,
    atMs: checked('time', atMs, between(0, END_MS)),
    view: view === undefined ? undefined : readView(listOf(view)),
    release,
  } as ReturnType<typeof readLink>;
}

/** The warning for a link from another release. Undefined if the releases match. */
export function releaseWarning(ofLink: string, own: string): string | undefined {
  return ofLink === own
    ? undefined
    : `The link is from Kvorum ${ofLink}, and this is ${own}. The same actions may give another run.`;
}

function readActions(stored: readonly unknown[]): TimedAction[] {
  if (stored.length > ACTIONS_MAX) throw damaged(`it has more than ${ACTIONS_MAX} actions`);
  let earliestMs = START_MS;
  return stored.map((item, index) => {
    const [atMs, type, ...values] = listOf(item);
    const name = `action ${index + 1}`;
    earliestMs = checked(name, atMs, between(earliestMs, END_MS)) as number;
    const fields = FIELDS_OF[checked(name, type, oneOf(Object.keys(FIELDS_OF))) as Action['type']];
    const entries = fields.map((field, at) => [field, checked(name, values[at], FIELDS[field])] as const);
    return { atMs, type, ...Object.fromEntries(entries) } as TimedAction;
  });
}

function readView([key, first, second]: readonly unknown[]): View {
  return {
    key: checked('key', key, FIELDS.key),
    inspected: [checked('inspected message', first, isMessageId), checked('inspected message', second, isMessageId)],
  } as View;
}

function parse(data: string): unknown {
  try {
    const bytes = Uint8Array.from(atob(data.replaceAll('-', '+').replaceAll('_', '/')), (each) => each.charCodeAt(0));
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    throw damaged('its data is not JSON');
  }
}

function listOf(value: unknown): readonly unknown[] {
  return checked('data', value, Array.isArray) as unknown[];
}

function checked(name: string, value: unknown, check: Check): unknown {
  if (!check(value)) throw damaged(`its ${name} is invalid`);
  return value;
}

function checksumOf(data: string): string {
  return (murmur3(encodeUtf8(data)) >>> 0).toString(16).padStart(8, '0');
}

function damaged(cause: string): BadLink {
  return new BadLink(`The link is damaged: ${cause}. Copy the whole link again from the playground.`);
}
