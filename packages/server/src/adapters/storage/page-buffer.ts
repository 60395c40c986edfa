/**
 * Buffers that V8 maps from the system instead of taking them from the allocator, as it does with every resizable one.
 * Such a buffer starts at a page, and its memory can be returned to the system without a garbage collection. Stateless.
 */

/** The resizable `ArrayBuffer` of ES2024, which Node.js 20 has. */
export interface PageBuffer extends ArrayBuffer {
  /** Returns the pages beyond the new size to the system. */
  resize(bytes: number): void;
}

const ResizableBuffer = ArrayBuffer as new (bytes: number, options: { maxByteLength: number }) => ArrayBuffer;

export function pageBuffer(bytes: number): PageBuffer {
  return new ResizableBuffer(bytes, { maxByteLength: bytes }) as PageBuffer;
}
