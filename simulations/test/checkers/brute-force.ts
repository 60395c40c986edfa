/**
 * Linearizability of one key, by its definition. It tries every order that respects real time, every choice of the
 * indeterminate writes that take effect, and every version that such a write can get. It is slow but obviously correct,
 * and shares only the types of a history with the real checker. Its one shortcut is to skip a pair of remaining calls
 * and key state that has already failed.
 */

import type { Call } from '../../src/checkers/index.ts';

interface KeyState {
  /** undefined: absent. */
  readonly value: string | undefined;
  /** The latest version given on this key, also when it is absent now. */
  readonly latest: number;
}

export function isLinearizable(calls: readonly Call[]): boolean {
  const relevant = calls.filter(({ kind, result }) => result !== 'failed' && !(kind === 'get' && result === 'unknown'));
  const reported = relevant.map(({ result }) => (typeof result === 'object' ? (result.version ?? 0) : 0));
  // One extra version per call suffices, because versions above all reported ones differ only in their order.
  const versionMax = Math.max(0, ...reported) + relevant.length;
  const failed = new Set<string>();

  function canFinish(remaining: readonly Call[], state: KeyState): boolean {
    if (remaining.every(({ result }) => result === 'unknown')) return true;
    const situation = JSON.stringify([remaining.map((call) => relevant.indexOf(call)), state.value, state.latest]);
    if (failed.has(situation)) return false;
    for (const call of remaining) {
      if (remaining.some((other) => returnedBefore(other, call))) continue;
      const rest = remaining.filter((other) => other !== call);
      if (statesAfter(call, state, versionMax).some((after) => canFinish(rest, after))) return true;
    }
    failed.add(situation);
    return false;
  }

  return canFinish(relevant, { value: undefined, latest: 0 });
}

export function returnedBefore(one: Call, other: Call): boolean {
  if (one.result === 'unknown') return false;
  if (one.returnedAt !== other.invokedAt || one.order === undefined || other.order === undefined) {
    return one.returnedAt < other.invokedAt;
  }
  return one.order[1] < other.order[0];
}

/** All states that the key can have after the call has taken effect with its recorded result. */
function statesAfter(call: Call, state: KeyState, versionMax: number): KeyState[] {
  const current = state.value === undefined ? undefined : state.latest;
  const sees = (seen: { value: string | undefined; version: number | undefined }) =>
    seen.value === state.value && seen.version === current ? [state] : [];
  const writes = (value: string | undefined, result: { version: number } | string): KeyState[] => {
    if (typeof result === 'object') return result.version > state.latest ? [{ value, latest: result.version }] : [];
    const versions = Array.from({ length: versionMax }, (_, index) => index + 1);
    return versions.filter((version) => version > state.latest).map((latest) => ({ value, latest }));
  };
  switch (call.kind) {
    case 'get':
      return typeof call.result === 'object' ? sees(call.result) : [];
    case 'put':
      return writes(call.value, call.result);
    case 'cas':
    case 'casVersion': {
      const matches = call.kind === 'cas' ? state.value === call.expected : (current ?? 0) === call.expectedVersion;
      if (typeof call.result === 'object' && !call.result.applied) return matches ? [] : sees(call.result);
      if (!matches) return call.result === 'unknown' ? [state] : [];
      return writes(call.next, call.result);
    }
    case 'delete': {
      const existed = state.value !== undefined;
      if (typeof call.result === 'string') return existed ? writes(undefined, call.result) : [state];
      if (call.result.existed !== existed) return [];
      if (existed) return writes(undefined, call.result);
      return call.result.version >= state.latest ? [{ value: undefined, latest: call.result.version }] : [];
    }
  }
}
