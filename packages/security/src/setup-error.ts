/** An expected failure. Its message gives the cause and the remedy. */
export class SetupError extends Error {}
