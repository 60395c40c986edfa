export type { Body, Message } from './node/message.ts';
export { fieldOf, integerOf, listOf, objectOf, textOf } from './node/message.ts';
export type { Handler, NodePorts } from './node/maelstrom-node.ts';
export { MaelstromNode } from './node/maelstrom-node.ts';
export type { RpcErrorName } from './node/rpc-error.ts';
export { isDefinite, RpcError } from './node/rpc-error.ts';
export { runOnStdio } from './node/stdio.ts';

// ---- building blocks that several programs share ----

export { DeltaMap } from './node/delta-map.ts';
export { HopTime } from './node/hop-time.ts';
export { Links } from './node/links.ts';
export type { Item, Lengths } from './node/origin-logs.ts';
export { OriginLogs } from './node/origin-logs.ts';
