/** STS, a container's credential endpoint and the instance metadata service, as one server on loopback. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';
import { temporaryDirectory } from '../temporary-directory.ts';
import type { MockS3 } from './mock-s3.ts';

export type Variables = Record<string, string>;

export const ROLE_ARN = 'arn:aws:iam::123456789012:role/backups';

export class MockCredentials {
  /** For each request, the name of its service or STS action, and the token that it presented. */
  readonly requests: { service: string; token: string | undefined }[] = [];
  /** A temporary HOME, and the addresses that replace all default ones. It has no credentials. */
  readonly env: Variables = { HOME: temporaryDirectory() };
  url = '';
  /** A truthy result means that the fault has dealt with the request. */
  fault: ((response: ServerResponse) => unknown) | undefined;
  #issued = 0;

  /** Starts a server for the running test. It issues the access keys SERVICE-1, SERVICE-2 and so on, for an hour. */
  static async start(s3: MockS3): Promise<MockCredentials> {
    const mock = new MockCredentials();
    const server = createServer((request, response) => {
      text(request).then(
        (body) => mock.#serve(request, new URLSearchParams(body), response),
        () => response.destroy(),
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    mock.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    Object.assign(mock.env, {
      AWS_ENDPOINT_URL: mock.url,
      AWS_ENDPOINT_URL_S3: s3.env.AWS_ENDPOINT_URL,
      AWS_EC2_METADATA_SERVICE_ENDPOINT: mock.url,
    });
    return mock;
  }

  /** Replaces this process's AWS_* variables for the running test, since the SDK reads some of them itself. */
  useInProcess(variables: Variables): Variables {
    const env = { ...this.env, ...variables };
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    return env;
  }

  /** Writes a file below HOME, and returns its path. */
  file(name: string, content: string): string {
    const path = join(this.env['HOME']!, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  }

  webIdentity(): Variables {
    return { AWS_WEB_IDENTITY_TOKEN_FILE: this.file('web-token', 'secret-web-token'), AWS_ROLE_ARN: ROLE_ARN };
  }

  container(): Variables {
    return {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${this.url}/container`,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: this.file('container-token', 'secret-container-token\n'),
    };
  }

  profile(...lines: string[]): Variables {
    this.file('.aws/config', ['[profile backups]', ...lines].join('\n'));
    return { AWS_PROFILE: 'backups' };
  }

  /** A profile that is signed in to SSO. The mock serves SSO only through `fault`. */
  sso(): Variables {
    const token = { accessToken: 'secret-sso-token', expiresAt: new Date(Date.now() + 3_600_000) };
    this.file(`.aws/sso/cache/${createHash('sha1').update(this.url).digest('hex')}.json`, JSON.stringify(token));
    const account = ['sso_account_id = 123456789012', 'sso_role_name = backups'];
    return this.profile(`sso_start_url = ${this.url}`, 'sso_region = eu-north-1', ...account);
  }

  #serve({ url = '', headers }: IncomingMessage, form: URLSearchParams, response: ServerResponse): unknown {
    const action = form.get('Action');
    const service = action ?? (url.startsWith('/latest/') ? 'metadata' : 'container');
    this.requests.push({ service, token: form.get('WebIdentityToken') ?? headers.authorization });
    if (this.fault?.(response)) return;
    if (service === 'metadata' && !url.endsWith('/the-role'))
      return response.end(url.endsWith('/token') ? 'the-session' : 'the-role');
    this.#issued += 1;
    const keys = {
      AccessKeyId: `${service}-${this.#issued}`,
      SecretAccessKey: 'secret-key',
      Expiration: new Date(Date.now() + 3_600_000).toISOString(),
    };
    if (action === null) return response.end(JSON.stringify({ ...keys, Token: 'secret-session' }));
    const fields = Object.entries({ ...keys, SessionToken: 'secret-session' }).map(
      ([name, value]) => `<${name}>${value}</${name}>`,
    );
    return response.end(
      `<${action}Response><${action}Result><Credentials>${fields.join('')}</Credentials></${action}Result></${action}Response>`,
    );
  }
}
