/**
 * What a table holds in place of a value that is in a value file: the value's checksum (four bytes), then its length,
 * the number of the file and the offset (`uint` each). A value file has nothing but values, so each checksum is stored
 * apart from the bytes that it covers.
 */
import type { Writer } from '@kvorum/common';
import { Reader } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';

export class ValueReference {
  readonly checksum: number;
  readonly length: number;
  readonly file: number;
  readonly offset: number;

  constructor(checksum: number, length: number, file: number, offset: number) {
    this.checksum = checksum;
    this.length = length;
    this.file = file;
    this.offset = offset;
  }

  /** Undefined for a tombstone, and for a record that holds its value. */
  static of({ bytes, valueStart, isReference }: RecordSpan): ValueReference | undefined {
    if (isReference !== true) return undefined;
    const reader = new Reader(bytes, valueStart);
    return new ValueReference(reader.u32(), reader.uint(), reader.uint(), reader.uint());
  }

  get end(): number {
    return this.offset + this.length;
  }

  write(writer: Writer): void {
    writer.u32(this.checksum).uint(this.length).uint(this.file).uint(this.offset);
  }
}
