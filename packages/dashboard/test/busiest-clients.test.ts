import { expect, it } from 'vitest';
import { withoutDuplicates } from '../src/busiest-clients.ts';

it('hides relays and gateways, but not a client that only calls itself a gateway', () => {
  const rows = [
    { token: 'shop', protocol: 'http' },
    { token: 'mail', protocol: 'gateway' },
    { token: 'shop', protocol: 'gateway' },
    { token: 'mail', protocol: 'relay' },
  ];
  expect(withoutDuplicates(rows)).toEqual(rows.slice(0, 2));
});
