/** The types of the credentials for S3, and of their sources. */
import type { Agents } from './agents.ts';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

export interface CredentialSource {
  /** Names the credentials in messages, in the plural. */
  readonly name: string;
  /** Asks the source anew. The signal ends a wait for a proxy. The message of an error may hold a secret. */
  fetch(signal: AbortSignal): Promise<Credentials>;
}

export interface SourceOptions {
  readonly region: string;
  readonly timeoutMs: number;
  readonly allowsInstanceRole: boolean;
  readonly agents: Agents;
}

export interface FetchOptions extends SourceOptions {
  readonly signal: AbortSignal;
}
