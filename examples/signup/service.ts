/** Signs users up over HTTP, and welcomes each of them in a background job. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { Queue, Worker } from 'bullmq';
import type { Namespace } from 'kvorum';
import { KvorumError, UniqueViolationError } from 'kvorum';
import { redisOptions } from 'kvorum/local';
import { z } from 'zod';

const BODY_BYTES_MAX = 4096;
const JOB_OPTIONS = { attempts: 5, backoff: 10_000, removeOnComplete: true, removeOnFail: 1000 };

const Email = z.string().trim().toLowerCase().max(254).email();
const Signup = z.object({ name: z.string().trim().min(1).max(100), email: Email });
const User = Signup.extend({ isWelcomed: z.boolean() });

export type User = z.infer<typeof User>;

type Reply = [status: number, body: object];

interface Options {
  readonly db: Namespace;
  readonly sendMail: (user: User) => unknown;
  readonly port: number;
}

export async function startService({ db, sendMail, port }: Options) {
  const app = db.namespace('signup/');
  const users = app.bucket('users', { schema: User, indexes: { email: { unique: true, key: (user) => user.email } } });

  // The Redis port knows no namespaces, so BullMQ gets the prefix itself.
  const prefix = `${app.prefix}bull`;
  const bullOptions = { prefix, connection: await redisOptions(app, { prefix }) };
  const queue = new Queue('{mail}', { ...bullOptions, defaultJobOptions: JOB_OPTIONS }).on('error', console.error);
  // This call ends the start if the token does not cover the prefix.
  await queue.count();
  const worker = new Worker<{ id: string }>('{mail}', (job) => welcome(job.data.id), bullOptions);
  worker.on('error', console.error).on('failed', (_job, error) => console.error(error));

  async function welcome(id: string): Promise<void> {
    const user = (await users.get(id))?.value;
    if (user === undefined || user.isWelcomed) return;
    await sendMail(user);
    await users.update(id, (current) => current && { ...current, isWelcomed: true });
  }

  async function signUp(request: IncomingMessage): Promise<Reply> {
    const bytes = Number(request.headers['content-length'] ?? Infinity);
    if (bytes > BODY_BYTES_MAX) return [413, { error: `send a Content-Length of at most ${BODY_BYTES_MAX}` }];
    const user = { ...Signup.parse(await json(request)), isWelcomed: false };
    const id = randomUUID();
    await users.create(id, user);
    await queue.add('welcome', { id });
    return [201, { id, ...user }];
  }

  async function findUser(email: string | null): Promise<Reply> {
    const found = await users.index('email').get(Email.parse(email));
    return found === undefined ? [404, { error: 'no such user' }] : [200, { id: found.key, ...found.value }];
  }

  async function route(request: IncomingMessage): Promise<Reply> {
    const [path, query] = (request.url ?? '').split('?');
    if (path === '/users' && request.method === 'POST') return signUp(request);
    if (path === '/users' && request.method === 'GET') return findUser(new URLSearchParams(query).get('email'));
    return [404, { error: 'no such route' }];
  }

  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [status, body] = await route(request).catch(replyToError);
    // An idle connection would delay the shutdown.
    if (!server.listening) response.setHeader('connection', 'close');
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  }

  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(port, '127.0.0.1'), 'listening');

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    /** Finishes the requests and the job that are in progress. */
    async close() {
      await once(server.close(), 'close');
      await worker.close();
      await queue.close();
    },
  };
}

function replyToError(error: unknown): Reply {
  if (error instanceof SyntaxError) return [400, { error: 'the body is not JSON' }];
  if (error instanceof z.ZodError) return [400, { error: 'invalid input', issues: error.issues }];
  if (error instanceof UniqueViolationError) return [409, { error: 'this e-mail address is taken' }];
  console.error(error);
  return error instanceof KvorumError && error.retryable
    ? [503, { error: 'try again' }]
    : [500, { error: 'internal error' }];
}
