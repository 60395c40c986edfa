/** The parsed arguments of `export` and `import`. */

export const formats = ['jsonl', 'json', 'csv', 'tsv', 'etcd', 'consul'] as const;

export type Format = (typeof formats)[number];

/** What the user has said about the input. Everything else is detected. */
export interface InputOptions {
  readonly format?: Format | undefined;
  readonly keyColumn?: string | undefined;
  readonly valueColumn?: string | undefined;
  readonly noHeader?: boolean;
  /** Whether keys with a lease or a session are imported without it, instead of being left out. */
  readonly leasedAsPermanent?: boolean;
}

export interface ExportCommand {
  readonly prefix: Uint8Array | undefined;
  /** Whether to read one instant. By default the export does if the cluster's protocol has snapshots. */
  readonly snapshot: boolean | undefined;
}

export interface ImportCommand extends InputOptions {
  readonly file: string;
  readonly keyPrefix: Uint8Array;
  readonly overwrite: boolean;
  readonly dryRun: boolean;
  /** Whether a TTL counts from the import although its record has a deadline. */
  readonly restartTtls: boolean;
  readonly oneShard: boolean;
}
