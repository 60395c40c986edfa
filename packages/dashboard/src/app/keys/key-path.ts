/**
 * A key as the end of a path. Stateless. Invariant: a path that a browser or a proxy would turn into another key's is
 * refused.
 */
import { ApiError, ProxyError } from '../api-errors.ts';
import { request } from '../api.ts';
import type { Bytes } from './bytes.ts';
import { percentEncode } from './bytes.ts';

const CHECK_TIMEOUT_MS = 10_000;

export async function keyPath(key: Bytes): Promise<string> {
  const name = percentEncode(key);
  // Browsers resolve these path segments even if they are percent-encoded.
  if (name === '.' || name === '..')
    throw new ApiError(400, `a browser cannot address the key "${name}"; use the command line`);
  const segments = name.split('%2f');
  // A final slash survives normalisation.
  if (segments.at(-1) === '') segments.pop();
  for (const segment of ['', '.', '..'])
    if (segments.includes(segment) && (await isRemoved(segment === '..' ? '.' : segment)))
      throw new ApiError(400, "a proxy would rewrite this key's path to that of another key; open the node directly");
  return name;
}

/** Whether a proxy removes `segment` from paths. The probe names an existing route only if it does. */
async function isRemoved(segment: string): Promise<boolean> {
  try {
    await request(`/v1/${segment}%2fopenapi.json`, { method: 'HEAD', signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) });
    return true;
  } catch (error) {
    // Without a body, the node's error looks like a proxy's.
    if (error instanceof ProxyError && error.status === 404) return false;
    throw error;
  }
}
