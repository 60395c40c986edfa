/**
 * Warns an operator whose cluster runs a lab protocol that is not linearizable.
 */
import type { Logger } from '@kvorum/common';
import type { ProtocolTable, ReplicationProtocol } from '../replication/replication-protocol.ts';

/**
 * Returns the table to inject into a node. The warning is logged once: at once if the `requested` protocol is not
 * linearizable, or else when the first replica of such a protocol opens, because a node that joins or restarts takes
 * its protocol from the layout.
 */
export function warnUnlessLinearizable(
  table: ProtocolTable,
  requested: string | undefined,
  logger: Pick<Logger, 'warn'>,
): ProtocolTable {
  let hasWarned = false;
  const check = ({ name, traits }: ReplicationProtocol): void => {
    if (hasWarned || traits.levels.includes('linearizable')) return;
    hasWarned = true;
    logger.warn(
      `protocol ${name} is not linearizable: reads may return stale values; use it for experiments only, or form a new cluster without --protocol`,
      { event: 'protocol.not-linearizable', protocol: name },
    );
  };
  const checked = new Map<string, ReplicationProtocol>();
  for (const [name, protocol] of table) {
    if (name === requested) check(protocol);
    checked.set(name, {
      ...protocol,
      open: (seat) => {
        check(protocol);
        return protocol.open(seat);
      },
    });
  }
  return checked;
}
