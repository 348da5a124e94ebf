import { isIP } from 'node:net';
import { networks } from './allowed_hosts.ts';

const contains = networks(['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '::/127', 'fe80::/10']);

/** Whether a host name or address is loopback or link-local, and so means something else on each machine. */
export const isMachineLocal = (host: string): boolean =>
  isIP(host) === 0 ? /(^|\.)localhost\.?$/i.test(host) : contains(host.replace(/%.*/, ''));
