/**
 * Shapes of JSON. Each one validates a value and describes itself as JSON Schema. Stateless.
 */
import { badRequest, quote } from './errors.ts';

/** @internal */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** @internal */
export interface Schema<Value> {
  readonly json: JsonSchema;
  /** Throws a 400 that names `where`, such as `body.checks[0]`. */
  parse(value: unknown, where: string): Value;
}

type Fields = Readonly<Record<string, Schema<unknown>>>;
type Parsed<Of extends Fields> = { readonly [Name in keyof Of]: ReturnType<Of[Name]['parse']> };

const LONE_SURROGATE = /\p{Surrogate}/u;

function scalar<Value>(json: JsonSchema, expected: string, fits: (value: unknown) => boolean): Schema<Value> {
  return {
    json,
    parse(value, where) {
      if (fits(value)) return value as Value;
      throw badRequest(`${where} must be ${expected}`);
    },
  };
}

export const boolean = scalar<boolean>({ type: 'boolean' }, 'true or false', (value) => typeof value === 'boolean');

export const string = scalar<string>(
  { type: 'string' },
  'a string of valid Unicode',
  (value) => typeof value === 'string' && !LONE_SURROGATE.test(value),
);

export const base64: Schema<Uint8Array> = {
  json: { type: 'string', format: 'byte' },
  parse(value, where) {
    const bytes = typeof value === 'string' ? Buffer.from(value, 'base64') : undefined;
    // Buffer.from skips whatever is not base64.
    if (bytes !== undefined && bytes.toString('base64') === value) return bytes;
    throw badRequest(`${where} must be a string in standard base64, with padding`);
  },
};

/** Also accepts a string of digits, for languages whose numbers lose precision beyond 2^53. */
export const int64: Schema<bigint> = {
  json: { type: 'integer', format: 'int64' },
  parse(value, where) {
    const isInteger = typeof value === 'string' ? /^-?\d{1,19}$/.test(value) : Number.isSafeInteger(value);
    const parsed = isInteger ? BigInt(value as string | number) : undefined;
    if (parsed !== undefined && BigInt.asIntN(64, parsed) === parsed) return parsed;
    throw badRequest(`${where} must be a 64-bit integer`);
  },
};

export function integer(minimum = 0, maximum = Number.MAX_SAFE_INTEGER): Schema<number> {
  return scalar(
    { type: 'integer', format: maximum < 2 ** 31 ? 'int32' : 'int64', minimum, maximum },
    `an integer from ${minimum} to ${maximum}`,
    (value) => typeof value === 'number' && Number.isInteger(value) && value >= minimum && value <= maximum,
  );
}

export function oneOf<const Value extends string>(values: readonly Value[]): Schema<Value> {
  return scalar({ type: 'string', enum: values }, `one of ${values.join(', ')}`, (value) =>
    values.includes(value as Value),
  );
}

export function array<Item>(item: Schema<Item>, maxItems?: number): Schema<Item[]> {
  return {
    json: { type: 'array', items: item.json, ...(maxItems !== undefined && { maxItems }) },
    parse(value, where) {
      if (!Array.isArray(value)) throw badRequest(`${where} must be an array`);
      if (value.length > (maxItems ?? Infinity)) throw badRequest(`${where} can have at most ${maxItems} items`);
      return value.map((each, place) => item.parse(each, `${where}[${place}]`));
    },
  };
}

/** Any other field is refused. */
export function object<Required extends Fields, Optional extends Fields = Record<never, never>>(
  required: Required,
  optional?: Optional,
): Schema<Parsed<Required> & Partial<Parsed<Optional>>> {
  const fields = new Map(Object.entries<Schema<unknown>>({ ...required, ...optional }));
  const properties = Object.fromEntries([...fields].map(([name, { json }]) => [name, json]));
  return {
    json: { type: 'object', properties, required: Object.keys(required), additionalProperties: false },
    parse(value, where) {
      if (typeof value !== 'object' || value === null || Array.isArray(value))
        throw badRequest(`${where} must be an object`);
      const parsed: Record<string, unknown> = {};
      for (const [name, given] of Object.entries(value)) {
        const field = fields.get(name);
        if (field === undefined)
          throw badRequest(`${where} has the unknown field ${quote(name)}; use ${[...fields.keys()].join(', ')}`);
        parsed[name] = field.parse(given, `${where}.${name}`);
      }
      const missing = Object.keys(required).find((name) => !(name in parsed));
      if (missing !== undefined) throw badRequest(`${where} needs the field ${missing}`);
      return parsed as Parsed<Required> & Partial<Parsed<Optional>>;
    },
  };
}

export function described<Value>(schema: Schema<Value>, description: string): Schema<Value> {
  return { ...schema, json: { ...schema.json, description } };
}
