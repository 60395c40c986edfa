/** Lone GET, SET and INCR commands, as a history for the linearizability checker. */
import type { Call } from '@kvorum/linearizability';
import { checkHistory, UNTOLD, vacuityComplaints } from '@kvorum/linearizability';
import type { Answer, Send } from './caller.ts';

const written = { version: UNTOLD };

export class Registers {
  readonly #calls: Call[] = [];
  readonly #unknownIncrements: { readonly key: string; readonly answer: Answer }[] = [];
  #writes = 0;

  async get(send: Send, key: string): Promise<Answer> {
    const [answer] = await send(['GET', key]);
    const [value] = answer.values;
    const result = resultOf(answer, { value, version: value === undefined ? undefined : UNTOLD });
    this.#calls.push({ ...fieldsOf(key, answer), kind: 'get', result });
    return answer;
  }

  async set(send: Send, key: string): Promise<Answer> {
    const value = `v${++this.#writes}`;
    const [answer] = await send(['SET', key, value]);
    this.#calls.push({ ...fieldsOf(key, answer), kind: 'put', value, result: resultOf(answer, written) });
    return answer;
  }

  /** Nothing else may write the key. */
  async increment(send: Send, key: string): Promise<Answer> {
    const [answer] = await send(['INCR', key]);
    if (answer.outcome === 'committed') this.#calls.push(incrementTo(Number(answer.values[0]), key, answer));
    if (answer.outcome === 'unknown') this.#unknownIncrements.push({ key, answer });
    return answer;
  }

  complaints(): string[] {
    const { verdict, findings, figures } = checkHistory([...this.#calls, ...this.#guessedIncrements()]);
    return [
      ...(verdict === 'linearizable' ? [] : [verdict, ...findings.map(({ explanation }) => `${explanation}`)]),
      ...vacuityComplaints(figures, { okMin: 100, okRateMin: 0.5, overlappingMin: 10 }),
    ];
  }

  /**
   * The sums that nobody was told go to the unknown increments, earliest first. If that does not explain them, nothing
   * does.
   */
  #guessedIncrements(): Call[] {
    const taken = new Set(this.#calls.flatMap((call) => (call.kind === 'cas' ? [`${call.key}=${call.next}`] : [])));
    return this.#unknownIncrements
      .toSorted((a, b) => a.answer.invokedAt - b.answer.invokedAt)
      .map(({ key, answer }) => {
        let sum = 1;
        while (taken.has(`${key}=${sum}`)) sum += 1;
        taken.add(`${key}=${sum}`);
        return incrementTo(sum, key, answer);
      });
  }
}

function incrementTo(sum: number, key: string, answer: Answer): Call {
  const result = resultOf(answer, { applied: true, ...written } as const);
  return {
    ...fieldsOf(key, answer),
    kind: 'cas',
    expected: sum === 1 ? undefined : `${sum - 1}`,
    next: `${sum}`,
    result,
  };
}

/** Each call is a client of its own, since one with an unknown outcome never returns. */
function fieldsOf(key: string, { invokedAt, returnedAt }: Answer) {
  return { client: invokedAt, key, invokedAt, returnedAt };
}

function resultOf<Result>({ outcome }: Answer, result: Result): Result | 'failed' | 'unknown' {
  return outcome === 'committed' ? result : outcome === 'unknown' ? 'unknown' : 'failed';
}
