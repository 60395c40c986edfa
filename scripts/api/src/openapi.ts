/**
 * Lists what programs can rely on in the OpenAPI document of `/v1`: operations, parameters, statuses, headers and JSON
 * fields. References and alternatives are flattened, so spelling a schema differently is no removal.
 */
interface Reference {
  readonly $ref?: string;
}

interface Schema extends Reference {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

/** A request body or a response. */
interface Message extends Reference {
  readonly headers?: object;
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly (Reference & { readonly in: string; readonly name: string })[];
  readonly requestBody?: Message;
  readonly responses: Readonly<Record<string, Message>>;
}

export interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

export function* listOperations(document: OpenApiDocument): Iterable<string> {
  function resolve<T extends Reference>(node: T): T {
    if (node.$ref === undefined) return node;
    const steps = node.$ref.split('/').slice(1);
    return resolve(steps.reduce<unknown>((parent, step) => (parent as Record<string, unknown>)[step], document) as T);
  }

  function* fields(parent: string, schema: Schema): Iterable<string> {
    const { properties = {}, items, oneOf = [], anyOf = [], allOf = [] } = resolve(schema);
    for (const part of [...oneOf, ...anyOf, ...allOf]) yield* fields(parent, part);
    if (items !== undefined) yield* fields(`${parent}[]`, items);
    for (const [name, field] of Object.entries(properties)) {
      yield `${parent}.${name}`;
      yield* fields(`${parent}.${name}`, field);
    }
  }

  function* describe(name: string, message: Message): Iterable<string> {
    const { headers = {}, content = {} } = resolve(message);
    yield name;
    for (const header of Object.keys(headers)) yield `${name} header ${header}`;
    for (const { schema = {} } of Object.values(content)) yield* fields(`${name} `, schema);
  }

  for (const [path, operations] of Object.entries(document.paths)) {
    for (const [method, { operationId, parameters = [], requestBody, responses }] of Object.entries(operations)) {
      const name = `http ${method.toUpperCase()} ${path}`;
      yield `${name} id ${operationId}`;
      for (const parameter of parameters.map(resolve)) yield `${name} ${parameter.in} ${parameter.name}`;
      if (requestBody !== undefined) yield* describe(`${name} body`, requestBody);
      for (const [status, response] of Object.entries(responses)) {
        // Errors have one shape, so their fields are listed per status and not per operation.
        const isError = /^[45]/.test(status);
        if (isError) yield `${name} ${status}`;
        yield* describe(isError ? `http error ${status}` : `${name} ${status}`, response);
      }
    }
  }
}
