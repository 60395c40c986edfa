/**
 * Encrypts and decrypts streams in the age format. The library age-encryption handles the keys and the header. The
 * payload's chunks go through the ChaCha20-Poly1305 of Node.js, which is over ten times as fast as the library's.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import type { Stanza } from 'age-encryption';
import { KvorumError } from '@kvorum/common';
import { ByteReader } from '../byte-reader.ts';
import { areWellFormed } from './stanzas.ts';

const SIGNATURE = 'age-encryption.org/';
const HEADER_BYTES_MAX = 1024 * 1024;
const HEADER_END = /\n--- \S+\n/;
const CIPHER = 'chacha20-poly1305';
const KEY_BYTES = 32;
const SALT_BYTES = 16;
const CHUNK_BYTES = 64 * 1024;
const TAG_BYTES = 16;

type Chunks = AsyncGenerator<Uint8Array, void, undefined>;

/** Without recipients, the stream passes unchanged. */
export async function* encrypted(chunks: AsyncIterable<Uint8Array>, recipients: readonly string[]): Chunks {
  if (recipients.length === 0) {
    yield* chunks;
    return;
  }
  const { start, key } = await createHeader(recipients);
  const reader = new ByteReader(chunks);
  const plain = Buffer.alloc(CHUNK_BYTES);
  try {
    for (let index = 0, isLast = false; !isLast; index += 1) {
      const chunk = await reader.fill(plain);
      isLast = await reader.isAtEnd();
      if (index === 0) yield start;
      const cipher = createCipheriv(CIPHER, key, nonceOf(index, isLast), { authTagLength: TAG_BYTES });
      yield Buffer.concat([cipher.update(chunk), cipher.final(), cipher.getAuthTag()]);
    }
  } finally {
    await reader.close();
  }
}

/**
 * Without `identities`, a stream that is not encrypted passes unchanged. Of an encrypted one, only authenticated bytes
 * are yielded.
 */
export async function* decrypted(chunks: AsyncIterable<Uint8Array>, identities: readonly string[]): Chunks {
  const reader = new ByteReader(chunks);
  try {
    if (!(await isEncrypted(reader))) {
      if (identities.length > 0) throw notEncrypted();
      return yield* reader.rest();
    }
    const key = await openHeader(reader, identities);
    const sealed = Buffer.alloc(CHUNK_BYTES + TAG_BYTES);
    for (let index = 0, isLast = false; !isLast; index += 1) {
      const chunk = await reader.fill(sealed);
      isLast = await reader.isAtEnd();
      // Only the first chunk may be empty.
      if (index > 0 && chunk.length === TAG_BYTES) throw damaged();
      yield openChunk(chunk, key, nonceOf(index, isLast));
    }
  } finally {
    await reader.close();
  }
}

/** Waits for no more input than it takes to tell. */
async function isEncrypted(reader: ByteReader): Promise<boolean> {
  for (let length = 1; length <= SIGNATURE.length; length += 1)
    if ((await reader.peek(length)).toString('latin1') !== SIGNATURE.slice(0, length)) return false;
  return true;
}

/** Returns the bytes before the first chunk, and the payload's key. */
async function createHeader(recipients: readonly string[]): Promise<{ start: Uint8Array; key: Uint8Array }> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  let fileKey: Uint8Array | undefined;
  // This recipient only learns the file key, and adds nothing to the header.
  encrypter.addRecipient({
    wrapFileKey(key) {
      fileKey = key.slice();
      return [];
    },
  });
  // An empty file consists of the header, the salt, and one tag, which is discarded.
  const start = (await encrypter.encrypt('')).slice(0, -TAG_BYTES);
  if (fileKey === undefined) throw new Error('age-encryption has not wrapped a file key');
  return { start, key: payloadKey(fileKey, start.subarray(-SALT_BYTES)) };
}

/** Takes the bytes before the first chunk, and returns the payload's key. */
async function openHeader(reader: ByteReader, identities: readonly string[]): Promise<Uint8Array> {
  if (identities.length === 0)
    throw new KvorumError(
      'bad-request',
      'the backup is encrypted; name the file of its secret key with --identity FILE',
    );
  const end = HEADER_END.exec((await reader.peek(HEADER_BYTES_MAX)).toString('latin1'));
  if (end === null) throw damaged();
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  // The library tries the identities in order. So the first sees every header, and the last is reached if no key fits.
  decrypter.addIdentity({
    unwrapFileKey(stanzas: Stanza[]) {
      if (!areWellFormed(stanzas, identities)) throw damaged();
      return null;
    },
  });
  for (const identity of identities) decrypter.addIdentity(identity);
  decrypter.addIdentity({
    unwrapFileKey() {
      throw new KvorumError('bad-request', 'no key of --identity opens the backup; it was encrypted for another key');
    },
  });
  const header = await reader.take(end.index + end[0].length);
  const fileKey = await decrypter.decryptHeader(header).catch((error: unknown) => {
    throw error instanceof KvorumError ? error : damaged();
  });
  return payloadKey(fileKey, await reader.take(SALT_BYTES));
}

function openChunk(chunk: Buffer, key: Uint8Array, nonce: Buffer): Buffer {
  const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES });
  try {
    decipher.setAuthTag(chunk.subarray(-TAG_BYTES));
    const plain = decipher.update(chunk.subarray(0, -TAG_BYTES));
    decipher.final();
    return plain;
  } catch {
    throw damaged();
  }
}

function payloadKey(fileKey: Uint8Array, salt: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', fileKey, salt, 'payload', KEY_BYTES));
}

/** A big-endian counter of 11 bytes, and a byte that marks the last chunk. */
function nonceOf(index: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(index, 5, 6);
  nonce[11] = Number(isLast);
  return nonce;
}

function notEncrypted(): KvorumError {
  return new KvorumError(
    'bad-request',
    'the backup is not encrypted, although --identity expects that; omit --identity to read it, and encrypt backups with "backup --recipient"',
  );
}

function damaged(): KvorumError {
  return new KvorumError(
    'bad-request',
    'invalid or corrupt backup: the encrypted file is truncated or damaged; use another backup',
  );
}
