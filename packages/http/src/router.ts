/**
 * Finds the route of a request. Paths are never normalised: `.`, `..` and `//` are ordinary parts of a key.
 */
import FindMyWay from 'find-my-way';
import { badRequest, HttpError, notFound, quote } from './errors.ts';
import { percentDecode } from './percent-decode.ts';
import type { Route } from './route.ts';

export interface Match {
  readonly route: Route;
  readonly name: Uint8Array;
}

const METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'] as const;

export class Router {
  // The HTTP parser bounds the length of a path.
  readonly #router = FindMyWay({ maxParamLength: Infinity });

  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      const pattern = route.path.replace(/\{\w+\*\}$/, '*').replace(/\{\w+\}/, ':name');
      this.#router.on(route.method === 'GET' ? ['GET', 'HEAD'] : route.method, pattern, () => undefined, route);
    }
  }

  /** For OPTIONS, returns the methods of the path. Throws a 400, 404 or 405. */
  find(method: string, path: string): Match | { readonly allow: string } {
    if (path.includes('#')) throw badRequest('the path contains #; write it as %23');
    // The router decodes a path as UTF-8. Encoded once more, the parameter comes back as it was sent.
    const encoded = path.includes('%') ? path.replaceAll('%', '%25') : path;
    const found = this.#router.find(method as FindMyWay.HTTPMethod, encoded);
    if (found !== null) {
      return { route: found.store as Route, name: percentDecode(found.params['*'] ?? found.params['name'] ?? '') };
    }
    const allow = METHODS.filter((each) => this.#router.find(each, encoded) !== null).join(', ');
    if (allow === '') throw notFound(`there is nothing at ${quote(path)}; /v1/openapi.json lists the routes`);
    if (method === 'OPTIONS') return { allow };
    throw new HttpError(405, 'method-not-allowed', `${quote(path)} does not answer ${method}; use ${allow}`, { allow });
  }
}
