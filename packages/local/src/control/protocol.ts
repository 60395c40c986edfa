/**
 * The contract between the control panel and the control server.
 *
 *     GET  /control/state
 *     POST /control/nodes               adds a node
 *     POST /control/nodes/NAME/ACTION
 *     POST /control/load/start|stop
 *
 * Every request carries the token and no body. Every reply is a `ControlState`, or `{ error }`.
 */

/** The link carries the token as `#control=TOKEN`. Browsers do not send a fragment. */
export const TOKEN_PARAMETER = 'control';
export const TOKEN_HEADER = 'kvorum-control-token';

export const NODE_ACTIONS = ['kill', 'pause', 'resume', 'restart', 'join'] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

export interface ControlledNode {
  /** The name of its folder, by which routes address it. */
  readonly name: string;
  /** Its id in the cluster, which changes when a removed node joins again. Absent while it is no member. */
  readonly id?: number | undefined;
  readonly address: string;
  readonly state: 'running' | 'paused' | 'down' | 'restarting' | 'joining' | 'spare';
  /** The actions that this state allows. */
  readonly actions: readonly NodeAction[];
}

export interface LoadState {
  readonly running: boolean;
  /** Requests of the current or last run. */
  readonly succeeded: number;
  readonly failed: number;
}

export interface ControlState {
  readonly nodes: readonly ControlledNode[];
  readonly nodesMax: number;
  readonly load: LoadState;
}
