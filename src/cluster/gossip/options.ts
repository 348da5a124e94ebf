/** Times and bounds of membership. All times in milliseconds; the defaults suit a LAN and loopback. */
import { assert } from '../../lib/base/index.ts';

export interface GossipOptions {
  /** One member is probed per interval (SWIM's protocol period); longer while this node is slow itself. */
  readonly probeIntervalMs: number;
  /** After this a direct probe is helped by relays. */
  readonly probeTimeoutMs: number;
  /** Relays per failed probe (SWIM's k). */
  readonly relays: number;
  /** Top of the score by which a node that is slow itself stretches both times (Lifeguard's S); 0: never. */
  readonly slownessMax: number;
  /** A confirmed suspicion lasts suspicionFactor × max(1, log10(members)) × probeIntervalMs (Lifeguard's alpha). */
  readonly suspicionFactor: number;
  /** One that nobody confirmed lasts this many times longer (Lifeguard's beta). */
  readonly suspicionMaxFactor: number;
  /**
   * A member whose address refuses connections for this long is dead. At least the time for which a node serves queries
   * by an unconfirmed shard table, because a firewall that rejects packets looks the same as a crash.
   */
  readonly refusedMs: number;
  /** So is a member that has closed its connection and then responds to nobody for this long. */
  readonly disconnectedMs: number;
  /** A fresh update is handed on at this interval, to `fanout` members. */
  readonly gossipIntervalMs: number;
  readonly fanout: number;
  /** An update is sent retransmitFactor × ceil(log10(members + 1)) times by each node (SWIM's lambda). */
  readonly retransmitFactor: number;
  /** What is known is compared with one random member per interval. */
  readonly compareIntervalMs: number;
  /** Whether there are names to look up for more members. */
  readonly hasSeeds: boolean;
  /** Seeds and dead members are tried again at this interval; backing off up to it while alone. */
  readonly reconnectIntervalMs: number;
  readonly joinRetryMinMs: number;
  /** Dead and left members are dropped after this. */
  readonly reapAfterMs: number;
}

export const defaultGossipOptions: GossipOptions = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  relays: 3,
  slownessMax: 8,
  suspicionFactor: 3,
  suspicionMaxFactor: 6,
  refusedMs: 1_000,
  disconnectedMs: 2_000,
  gossipIntervalMs: 200,
  fanout: 3,
  retransmitFactor: 4,
  compareIntervalMs: 15_000,
  hasSeeds: true,
  reconnectIntervalMs: 5_000,
  joinRetryMinMs: 250,
  reapAfterMs: 24 * 3_600_000,
};

export const membersMax = 2_000;
/** On every packet. */
export const updatesPerPacketMax = 16;
/** On the answer to a digest, if no single bucket has more. */
export const updatesPerStateMax = 128;
/** More than any node sends at once, buckets of an uneven hash included. */
export const updatesReceivedMax = 512;
export const digestBuckets = 64;
export const relayedProbesMax = 1_000;
export const seedAddressesMax = 256;
/** Independent suspicions that bring the time to confirm one down to its minimum (Lifeguard's K). */
export const confirmationsMax = 2;

export function assertGossipOptions(options: GossipOptions): void {
  assert(options.probeTimeoutMs < options.probeIntervalMs, 'relays need time before the probe interval ends');
  assert(
    options.joinRetryMinMs <= options.reconnectIntervalMs,
    'join retries back off up to the reconnect interval',
  );
}
