/**
 * Measures the effect of network noise on frames. Noise has several kinds of effect, such as loss and duplication. If
 * one kind was expected many times and never occurred, the noise counts as ineffective, even if the other kinds
 * occurred.
 */
import type { Network, NetworkFaults, NetworkFigures } from '../world/network.ts';
import { calmNetwork } from '../world/network.ts';
import { isClient } from '../world/process-name.ts';

/** An event with this expected count fails to occur in one run of 10^13. */
const DUE_MIN = 30;

/** Must be called before the noise begins. Returns a function that describes the noise's effect so far. */
export function measureNoise(network: Network, faults: NetworkFaults): () => string | undefined {
  const startedUs = network.schedule.nowUs;
  const before = { ...network.figures };
  let after: NetworkFigures = network.figures;
  let slowestUs = 0;
  const frames = { ofNodes: 0, ofClients: 0, requests: 0 };
  const stop = network.watch((from, to, _frame, sentUs, fate) => {
    if (network.faults !== faults) {
      after = { ...network.figures };
      stop();
      return;
    }
    if (sentUs < startedUs || fate === 'repeated') return;
    if (fate === 'delivered') slowestUs = Math.max(slowestUs, network.schedule.nowUs - sentUs);
    if (!isClient(from) && !isClient(to)) frames.ofNodes += 1;
    else if (fate === 'delivered') frames.ofClients += 1;
    if (isClient(from) && fate === 'delivered') frames.requests += 1;
  });
  return () => {
    const harms = [
      { text: 'lost', came: after.lost - before.lost, due: frames.ofNodes * faults.loss },
      { text: 'repeated', came: after.duplicated - before.duplicated, due: frames.ofNodes * faults.duplication },
      { text: 'followed by a reset', came: after.resets - before.resets, due: frames.ofClients * faults.clientReset },
      {
        text: 'a request and repeated',
        came: after.repeated - before.repeated,
        due: frames.requests * faults.clientDuplication,
      },
    ];
    if (harms.some(({ came, due }) => came === 0 && due >= DUE_MIN)) return undefined;
    const harm = harms.find(({ came }) => came > 0);
    if (harm !== undefined) return `a frame was ${harm.text}`;
    return slowestUs > calmNetwork.delayUs[1] ? `a frame took ${slowestUs / 1000} ms` : undefined;
  };
}
