/** The types of the credentials for S3, and of their sources. */

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

export interface CredentialSource {
  /** Names the credentials in messages, in the plural. */
  readonly name: string;
  /** Asks the source anew. The message of its error may hold a secret. */
  fetch(): Promise<Credentials>;
}

export interface SourceOptions {
  readonly region: string;
  readonly timeoutMs: number;
  readonly allowsInstanceRole: boolean;
}
