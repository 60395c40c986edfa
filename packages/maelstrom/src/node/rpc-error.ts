/** The errors of the Maelstrom protocol. A definite error means that the request has had no effect, and never will. */
const codes = {
  timeout: 0,
  'node-not-found': 1,
  'not-supported': 10,
  'temporarily-unavailable': 11,
  'malformed-request': 12,
  crash: 13,
  abort: 14,
  'key-does-not-exist': 20,
  'key-already-exists': 21,
  'precondition-failed': 22,
  'txn-conflict': 30,
} as const;

export type RpcErrorName = keyof typeof codes;

const names = new Map<unknown, RpcErrorName>(Object.entries(codes).map(([name, code]) => [code, name as RpcErrorName]));

export class RpcError extends Error {
  override readonly name = 'RpcError';
  /** One of the protocol's codes, or a custom number. */
  readonly code: number;

  constructor(code: RpcErrorName | number, text: string) {
    super(text);
    this.code = typeof code === 'number' ? code : codes[code];
  }

  is(name: RpcErrorName): boolean {
    return this.code === codes[name];
  }

  get definite(): boolean {
    return isDefinite(this.code);
  }
}

/** Whether the error code is definite. An unknown code is not. */
export function isDefinite(code: unknown): boolean {
  const name = names.get(code);
  return name !== undefined && name !== 'timeout' && name !== 'crash';
}
