/** The client library, so that one installed package provides both the program and `connect`. */
export * from '@kvorum/client';
