/** Decides with which user and password an import logs in. Stateless. */
import { unlessRefused } from '@kvorum/redis/internal';
import type { Connection, Login } from './connection.ts';
import type { RedisUrl } from './parse-url.ts';

export const PASSWORD_VARIABLE = 'REDISCLI_AUTH';

/**
 * A lone word before the "@" is the user if the server accepts that, and otherwise the password. Redis records the user
 * of a failed login in its ACL LOG, so a word that works as the password is sent as a user only if it may be one.
 */
export async function chooseLogin(url: RedisUrl, connect: () => Promise<Connection>): Promise<Login> {
  const asUser = { user: url.user, password: url.password || (process.env[PASSWORD_VARIABLE] ?? '') };
  if (!url.isLoneWord) return asUser;
  const asPassword = { user: url.options.get('username') ?? '', password: url.user };
  // A proxy may close the connection after a failed login.
  const probe = await connect();
  const accepts = (login: Login) =>
    probe.logIn(login).then(
      () => true,
      () => false,
    );
  try {
    if (!(await accepts(asPassword))) return asUser;
    return (await mayBeUser(probe, asUser)) && (await accepts(asUser)) ? asUser : asPassword;
  } finally {
    probe.close();
  }
}

async function mayBeUser(probe: Connection, { user, password }: Login): Promise<boolean> {
  const call = probe.in(0);
  const canRead = (await call('scan', 0, 'count', 1).catch(unlessRefused)) !== undefined;
  const users = await call<string[]>('acl', 'users').catch(() => undefined);
  return users?.includes(Buffer.from(user).toString('latin1')) ?? (password !== '' || !canRead);
}
