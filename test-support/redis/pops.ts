/**
 * Pushes and blocking pops on one list, checked as a queue: no element is invented, repeated, lost or overtaken, and a
 * pop times out only if the list can have been empty.
 */
import type { Answer, Send } from './caller.ts';

/** The largest push moves the list into pages, and the pops move it back. */
const PUSH_SIZES = [1, 1, 1, 1, 4];
const ELEMENT_BYTES = 600;
const TIMEOUT_S = 0.1;

type Span = Pick<Answer, 'invokedAt' | 'returnedAt'>;

export class Pops {
  readonly #list: string;
  readonly #target: string;
  readonly #pushes = new Map<number, Answer>();
  readonly #calls: { readonly isMove: boolean; readonly answer: Answer }[] = [];
  #pushCalls = 0;
  #elements = 0;

  /** `target` gets the moved elements. */
  constructor(list: string, target: string) {
    this.#list = list;
    this.#target = target;
  }

  async push(send: Send): Promise<Answer> {
    const length = PUSH_SIZES[this.#pushCalls++ % PUSH_SIZES.length] as number;
    const elements = Array.from({ length }, () => ++this.#elements);
    const [answer] = await send(['RPUSH', this.#list, ...elements.map((each) => `${each}`.padEnd(ELEMENT_BYTES))]);
    for (const element of elements) this.#pushes.set(element, answer);
    return answer;
  }

  async pop(send: Send): Promise<Answer> {
    const [answer] = await send(['BLPOP', this.#list, TIMEOUT_S]);
    this.#calls.push({ isMove: false, answer });
    return answer;
  }

  async move(send: Send): Promise<Answer> {
    const [answer] = await send(['BLMOVE', this.#list, this.#target, 'LEFT', 'RIGHT', TIMEOUT_S]);
    this.#calls.push({ isMove: true, answer });
    return answer;
  }

  async readBack(send: Send): Promise<Answer> {
    const ranges = [this.#list, this.#target].map((key) => ['LRANGE', key, 0, -1]);
    return (await send(['MULTI'], ['LLEN', this.#list], ...ranges, ['EXEC'])).at(-1) as Answer;
  }

  /** `final` is the answer of `readBack` after everything else. */
  complaints(final: Answer): string[] {
    const [length, ...stored] = final.values.map(Number);
    const [left, inTarget] = [stored.slice(0, length), stored.slice(length)];
    const [popped, moved] = [this.#taken(false), this.#taken(true)];
    const found = [...popped.map(([element]) => element), ...stored];
    const lost = [...this.#pushes].filter(([each, { outcome }]) => outcome === 'committed' && !found.includes(each));
    const unknown = this.#calls.filter(({ answer }) => answer.outcome === 'unknown');
    const unknownPops = unknown.filter(({ isMove }) => !isMove).length;
    const unknownSpan = { invokedAt: Math.min(...unknown.map(({ answer }) => answer.invokedAt)), returnedAt: Infinity };
    const removals = new Map<number, Span>([...popped, ...moved, ...left.map((each) => [each, final] as const)]);
    return [
      ...[found, moved.map(([element]) => element)].flatMap((all) =>
        all.filter((each, at) => all.indexOf(each) < at).map((each) => `${each} is repeated`),
      ),
      ...found
        .filter((each) => (this.#pushes.get(each)?.outcome ?? 'not-applied') === 'not-applied')
        .map((each) => `nobody pushed ${each}`),
      ...moved.filter(([each]) => !inTarget.includes(each)).map(([each]) => `${each} is not in the target`),
      ...(lost.length > unknownPops ? [`lost, with ${unknownPops} unknown pops: ${lost.map(([each]) => each)}`] : []),
      ...this.#orderComplaints((element) => removals.get(element) ?? unknownSpan),
    ];
  }

  #taken(byMove: boolean): [number, Answer][] {
    return this.#calls
      .filter(({ isMove, answer }) => isMove === byMove && answer.outcome === 'committed')
      .map(({ answer }) => [Number(answer.values.at(-1)), answer]);
  }

  #orderComplaints(removalOf: (element: number) => Span): string[] {
    const timeouts = this.#calls.map(({ answer }) => answer).filter(({ reply }) => reply === '*-1\r\n');
    const complaints: string[] = [];
    for (const [element, push] of this.#pushes) {
      if (push.outcome !== 'committed') continue;
      const stayedUntil = removalOf(element).invokedAt;
      for (const [other, otherPush] of this.#pushes) {
        const isBehind = otherPush === push ? other > element : otherPush.invokedAt > push.returnedAt;
        if (isBehind && removalOf(other).returnedAt < stayedUntil) complaints.push(`${other} overtook ${element}`);
      }
      if (timeouts.some(({ invokedAt, returnedAt }) => invokedAt > push.returnedAt && returnedAt < stayedUntil))
        complaints.push(`a pop timed out while ${element} was in the list`);
    }
    return complaints;
  }
}
