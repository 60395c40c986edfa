export { RedisGateway } from './gateway.ts';
export type { DirectReads } from './execution/transaction/direct-reads.ts';
export type { Peer } from './session/session-context.ts';
export type { RedisGatewayOptions } from './shared.ts';
