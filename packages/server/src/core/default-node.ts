/**
 * The exported node. It supplies the default protocols, which keeps their implementations out of the imports of node.ts.
 */
import type { NodeOptions, NodePorts } from './node-options.ts';
import { NodeCore } from './node.ts';
import { protocols } from './lab/protocols.ts';

export class Node extends NodeCore {
  constructor(ports: NodePorts, options: NodeOptions) {
    super(ports, { ...options, protocols: options.protocols ?? protocols });
  }
}
