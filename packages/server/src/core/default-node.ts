/**
 * The exported node. It supplies the default protocols, which keeps their implementations out of the imports of
 * node.ts.
 */
import type { NodeCoreOptions, NodeOptions, NodePorts } from './node/node-options.ts';
import { NodeCore } from './node/node.ts';
import { protocols } from './lab/protocols.ts';

export class Node extends NodeCore {
  constructor(ports: NodePorts, options: NodeOptions) {
    // Unlike a spread, this keeps the methods of an options object that is a class instance.
    const complete = Object.create(options, {
      protocols: { value: options.protocols ?? protocols },
    }) as NodeCoreOptions;
    super(ports, complete);
  }
}
