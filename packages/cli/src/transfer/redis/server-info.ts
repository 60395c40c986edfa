/** What a Redis server says about itself, and whether an import can trust its data. State: one reply to INFO. */
import { KvorumError } from '@kvorum/common';
import { unlessRefused } from '@kvorum/redis/internal';
import { escapeControls } from '../../text/terminal-text.ts';
import type { Connection } from './connection.ts';
import { SENTINEL_REMEDY } from './source-url.ts';

export const REPLICA_REMEDY = 'import its primary, or wait until INFO shows master_link_status:up';

export class ServerInfo {
  /** The reply to INFO; empty if the server refuses that. */
  readonly text: string;
  readonly #shown: string;
  /** The reply to HELLO, which needs no right, in place of a refused INFO. */
  readonly #hello: readonly unknown[];

  private constructor(shown: string, text: string, hello: readonly unknown[]) {
    this.#shown = shown;
    this.text = text;
    this.#hello = hello;
  }

  static async of(connection: Connection): Promise<ServerInfo> {
    const call = connection.in(0);
    const text = await call<string>('info').catch(unlessRefused);
    const hello = text ? [] : await call<unknown[]>('hello', 2).catch(unlessRefused);
    return new ServerInfo(connection.shown, text ?? '', hello ?? []);
  }

  /** Undefined if the server does not tell. */
  get isCluster(): boolean | undefined {
    if (this.text !== '') return this.#field('cluster_enabled') === '1';
    return this.#hello.length > 0 ? this.#hello.includes('cluster') : undefined;
  }

  get isReplica(): boolean {
    return this.#field('role') === 'slave' || this.#hello.includes('replica');
  }

  refuseSentinel(): void {
    if (this.#field('(?:redis|server)_mode') !== 'sentinel' && !this.#hello.includes('sentinel')) return;
    const scheme = /^\w+(?:ss|ys):/i.test(this.#shown) ? 'rediss' : 'redis';
    const primaries = Array.from(
      this.text.matchAll(/^master\d+:name=([^,]*),.*address=([^,]*)/gm),
      ([, name, address]) => `${scheme}://${address} (${name})`,
    );
    const remedy = primaries.length > 0 ? `import its primary instead: ${primaries.join(', ')}` : SENTINEL_REMEDY;
    this.#fail(`is a Redis Sentinel; ${remedy}`);
  }

  refuseLoading(): void {
    if (this.#field('loading') === '1') this.#fail('is still loading its data; try again when INFO shows loading:0');
  }

  /**
   * A replica with keys passes even without a link. It may hold the last copy of the data, or be a primary that was
   * frozen with REPLICAOF.
   */
  refuseUnsyncedReplica(hasKeys: boolean): void {
    if (hasKeys) return;
    if (this.#hello.includes('replica'))
      this.#fail('is an empty replica that may never have synced; import its primary, or allow INFO');
    if (this.#field('master_link_status') !== 'down') return;
    if (!this.#wasLinked) this.#fail(`is a replica that has never synced; ${REPLICA_REMEDY}`);
    if (this.#field('master_sync_in_progress') === '1')
      this.#fail(`is a replica that has not finished its sync; ${REPLICA_REMEDY}`);
  }

  /**
   * Whether the link was up since the server's start. If not, Redis reports -1, and old versions the time since 1970.
   */
  get #wasLinked(): boolean {
    const downSeconds = Number(this.#field('master_link_down_since_seconds'));
    return downSeconds >= 0 && downSeconds <= Number(this.#field('uptime_in_seconds') ?? Infinity);
  }

  #field(name: string): string | undefined {
    return new RegExp(`^${name}:(.*)`, 'm').exec(this.text)?.[1];
  }

  #fail(problem: string): never {
    throw new KvorumError('unavailable', `${this.#shown} ${escapeControls(problem)}`);
  }
}
