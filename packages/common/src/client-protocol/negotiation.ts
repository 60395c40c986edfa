/**
 * Wire version negotiation. The dialling side offers one WebSocket subprotocol per version it speaks, and the listening
 * side picks the highest one that both speak.
 */
import { CLIENT_PROTOCOL_VERSION } from './client-protocol.ts';

/** The versions of a wire protocol that a process speaks. @internal */
export class ProtocolRange {
  readonly kind: 'client' | 'peer';
  readonly min: number;
  readonly max: number;
  /** One WebSocket subprotocol per version, newest first. */
  readonly subprotocols: string[];

  constructor(kind: 'client' | 'peer', min: number, max: number) {
    this.kind = kind;
    this.min = min;
    this.max = max;
    this.subprotocols = Array.from({ length: max - min + 1 }, (_, age) => `kvorum.${kind}.${max - age}`);
  }

  /** The subprotocol of the highest common version, whatever the order of the offer. */
  choose(offered: readonly string[]): string | undefined {
    return this.subprotocols.find((name) => offered.includes(name));
  }

  /** The version that a subprotocol of this kind names, inside the range or not. */
  versionOf(subprotocol: string): number | undefined {
    const [, kind, version] = /^kvorum\.(\w+)\.(\d{1,9})$/.exec(subprotocol) ?? [];
    return kind === this.kind ? Number(version) : undefined;
  }

  toString(): string {
    return this.min === this.max ? String(this.max) : `${this.min} to ${this.max}`;
  }
}

/** The versions of the releases whose clients and servers this release works with. @internal */
export const clientProtocols = new ProtocolRange('client', 17, CLIENT_PROTOCOL_VERSION);
