export { RedisGateway } from './gateway.ts';
export type { Peer } from './session/session-context.ts';
export type { RedisGatewayOptions } from './shared.ts';
