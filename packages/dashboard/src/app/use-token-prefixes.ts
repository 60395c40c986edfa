/** The prefixes of the viewer's token. State: the node's answer, which holds until the next sign-in. */
import { useEffect, useState } from 'preact/hooks';
import type { ViewerView } from '../view/keys-view.ts';
import { isRefusal } from './api-errors.ts';
import { getJson, storedToken } from './api.ts';
import type { Bytes } from './keys/bytes.ts';
import { fromBase64 } from './keys/bytes.ts';
import { delay, whileVisible } from './while-visible.ts';

const TIMEOUT_MS = 10_000;
const RETRY_PAUSE_MS = 1000;

/** Undefined until the node has answered. Empty if the viewer is not limited to prefixes. */
export function useTokenPrefixes(): readonly Bytes[] | undefined {
  const [prefixes, setPrefixes] = useState<readonly Bytes[] | undefined>(storedToken() === undefined ? [] : undefined);
  useEffect(() => {
    if (prefixes !== undefined) return undefined;
    return whileVisible(async (signal) => {
      while (!signal.aborted) {
        try {
          const { prefixesBase64 } = await getJson<ViewerView>('/ui/api/viewer', TIMEOUT_MS, signal);
          return setPrefixes(prefixesBase64.map(fromBase64));
        } catch (error) {
          if (isRefusal(error)) return setPrefixes([]);
          await delay(RETRY_PAUSE_MS);
        }
      }
    });
  }, [prefixes]);
  return prefixes;
}
