/**
 * The part of the Standard Schema specification (https://standardschema.dev, version 1) that buckets use. Zod, Valibot,
 * ArkType and other libraries implement it.
 */

/** A validator that accepts an `Input` and returns an `Output`. */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The property that the Standard Schema specification defines. Libraries such as Zod and Valibot provide it. */
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    /** Checks a value, and returns either the schema's output or the issues found. */
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The validated value, or the reasons why it is invalid. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One reason why a value is invalid. */
export interface SchemaIssue {
  readonly message: string;
  /** The path to the invalid part of the value. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}
