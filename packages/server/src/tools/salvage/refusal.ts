/** The salvage cannot go on, and has written nothing. The message has the cause and the remedy. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
}
