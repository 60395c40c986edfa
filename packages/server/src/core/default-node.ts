/**
 * The exported node. It supplies the default protocols and their adapter, which keeps the lab out of the imports of
 * node.ts.
 */
import type { NodeCoreOptions, NodeOptions, NodePorts } from './node/node-options.ts';
import { NodeCore } from './node/node.ts';
import { adaptAll } from './lab/adapter.ts';
import { protocols } from './lab/protocols.ts';

export class Node extends NodeCore {
  constructor(ports: NodePorts, options: NodeOptions) {
    // Unlike a spread, this keeps the methods of an options object that is a class instance.
    const complete = Object.create(options, {
      protocols: { value: adaptAll(options.protocols ?? protocols) },
    }) as NodeCoreOptions;
    super(ports, complete);
  }
}
