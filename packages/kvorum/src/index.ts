/**
 * The client library. Start with {@link connect}, which returns a {@link Client}. A {@link Bucket} holds typed values,
 * and a failed call rejects with a {@link KvorumError}.
 *
 * @module kvorum
 */
export * from '@kvorum/client';
