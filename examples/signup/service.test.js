import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { after, test } from 'node:test';
import { open } from 'kvorum/local';
import { startService } from './dist/service.js';

// Without a directory, the data is temporary.
const db = await open();
after(() => db.close());

/** Each test has a namespace, and so its own users and its own queue. */
async function start(t, sendMail = async () => undefined) {
  const service = await startService({ db: db.namespace(`${t.name}/`), sendMail, port: 0 });
  t.after(() => service.close());

  async function call(path, options) {
    const response = await fetch(service.url + path, options);
    return { status: response.status, body: await response.json() };
  }
  const post = (body) => call('/users', { method: 'POST', body });
  return {
    close: service.close,
    post,
    signUp: (name, email) => post(JSON.stringify({ name, email })),
    find: (email) => call(`/users?${new URLSearchParams({ email })}`),
  };
}

test('one of several concurrent sign-ups gets an e-mail address', async (t) => {
  const { signUp, find } = await start(t);
  const replies = await Promise.all(['ada', 'Ada', 'ADA'].map((name) => signUp(name, `${name}@example.com`)));
  assert.deepEqual(replies.map(({ status }) => status).sort(), [201, 409, 409]);
  const winner = replies.find(({ status }) => status === 201);
  assert.equal((await find('ada@example.com')).body.id, winner.body.id);
  assert.equal((await find('ben@example.com')).status, 404);
});

test('invalid input is refused', async (t) => {
  const { post, signUp, find } = await start(t);
  assert.equal((await post('{')).status, 400);
  assert.equal((await post('null')).status, 400);
  assert.equal((await signUp('Ada', 'ada')).status, 400);
  assert.equal((await signUp(' ', 'ada@example.com')).status, 400);
  assert.equal((await signUp('A'.repeat(5000), 'ada@example.com')).status, 413);
  assert.equal((await find('ada')).status, 400);
  assert.equal((await find('ada@example.com')).status, 404);
});

test('the worker welcomes a new user, and a shutdown waits for it', async (t) => {
  const mailer = new EventEmitter();
  const service = await start(t, (user) => {
    mailer.emit('sending', user.email);
    return once(mailer, 'sent');
  });
  const sending = once(mailer, 'sending');
  await service.signUp('Ada', 'ada@example.com');
  assert.deepEqual(await sending, ['ada@example.com']);

  const closed = service.close();
  mailer.emit('sent');
  await closed;
  const restarted = await start(t);
  assert.equal((await restarted.find('ada@example.com')).body.isWelcomed, true);
});
