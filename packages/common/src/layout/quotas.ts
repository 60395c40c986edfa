/** The encoding of quotas in the layout and in backups. Stateless. */
import type { Reader, Writer } from '../encoding/codec.ts';
import { anyBytes, readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import { QUOTAS_MAX } from '../settings/limits.ts';
import type { Quota } from './layout.ts';

/** @internal */
export function writeQuotas(writer: Writer, quotas: readonly Quota[]): void {
  writer.list(quotas, (w, { prefix, bytesMax, keysMax }) => {
    writeOptionalUint(w.text(prefix), bytesMax);
    writeOptionalUint(w, keysMax);
  });
}

/** @internal */
export function readQuotas(reader: Reader): Quota[] {
  return reader.list(QUOTAS_MAX, (r) => ({
    prefix: r.text(anyBytes),
    bytesMax: readOptionalUint(r),
    keysMax: readOptionalUint(r),
  }));
}
