/**
 * The route table of `/v1`.
 */
import type { Route } from '../route.ts';
import { keyRoutes } from './keys.ts';

export const apiRoutes: readonly Route[] = [...keyRoutes];
