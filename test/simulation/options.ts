/** What a seed decides about a run: all of it is drawn here, and printed when the run fails. */
import { type Random, seededRandom } from '../../src/lib/base/index.ts';

/** What can break. Each run has some of them: faults that are rare together hide others. */
export const faultKinds = [
  'crash',
  'crashLeader',
  'crashAll',
  'split',
  'oneWayPartition',
  'bridge',
  'isolateLeader',
  'slowNetwork',
  'slowDisk',
  'pause',
  'pauseLeader',
  'wipe',
  'transfer',
  'resign',
  'loneEntries',
] as const;
export type FaultKind = (typeof faultKinds)[number];

export interface SimulationOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Nodes that bootstrap the Raft group; more than half of all, as required. */
  readonly expect: number;
  readonly shards: number;
  /** Length of the phase with faults, virtual milliseconds. */
  readonly safetyMs: number;
  /** Within this much of virtual time a healed cluster must converge. */
  readonly livenessMs: number;
  readonly faults: readonly FaultKind[];
  /** Mean time between two faults of the schedule. */
  readonly faultEveryMs: number;
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  readonly lossProbability: number;
  readonly duplicateProbability: number;
  /** A message that is late arrives after up to this much more. */
  readonly lateProbability: number;
  readonly lateMs: number;
  readonly persistMaxMs: number;
  /** How many nodes are seeds for all. */
  readonly seeds: number;
  readonly startSpreadMs: number;
  /** How often a node dies just after it wrote a term or vote: the moment that a forgotten promise shows. */
  readonly crashAfterVoteProbability: number;
  /** How often a leader dies before the others have its first entry: so logs come to end in many terms. */
  readonly crashAfterElectionProbability: number;
  readonly partitionAtBootstrap: boolean;
  /** A node that lost its disk has a new id, as long as the operator did not fix the old one. */
  readonly wipedKeepsId: boolean;
  readonly proposeEveryMs: number;
  /** Few make logs catch up in many steps, each of which can go wrong. */
  readonly entriesPerMessageMax: number;
  /** Applied entries that a log keeps before it is compacted. */
  readonly logEntriesMax: number;
  /** A node that is down for longer is replaced, as a voter and as a replica. */
  readonly replaceAfterMs: number;
  /** Clocks of nodes differ by up to this much, by another amount after each start. */
  readonly clockSkewMs: number;
  /** Clocks run fast or slow by up to this part. */
  readonly clockDrift: number;
  /** Replicas of each shard. */
  readonly copies: number;
}

/** Draws a run's options. `safetyMs` can be given, to look longer. */
export function drawOptions(seed: number, safetyMs?: number): SimulationOptions {
  const random: Random = seededRandom(seed ^ 0x5eed);
  const between = (low: number, high: number): number => low + random.below(high - low + 1);
  const chance = (probability: number): boolean => random.next() < probability;
  const rarely = (probability: number, value: () => number): number => (chance(probability) ? value() : 0);
  // Small clusters show most, and are cheap.
  const shortLog = chance(0.5);
  const nodes = chance(0.1) ? 2 : chance(0.75) ? between(3, 5) : between(6, 15);
  return {
    seed,
    nodes,
    expect: between(Math.floor(nodes / 2) + 1, nodes),
    shards: between(4, 24),
    safetyMs: safetyMs ?? between(20, 60) * 1_000,
    livenessMs: 90_000,
    faults: faultKinds.filter(() => chance(0.6)),
    faultEveryMs: between(1, 8) * 1_000,
    delayMinMs: between(0, 5),
    delayMaxMs: between(6, 100),
    lossProbability: rarely(0.5, () => random.next() * 0.2),
    duplicateProbability: rarely(0.5, () => random.next() * 0.2),
    lateProbability: rarely(0.5, () => random.next() * 0.1),
    lateMs: between(500, 5_000),
    persistMaxMs: between(0, 200),
    seeds: between(1, nodes),
    startSpreadMs: rarely(0.5, () => between(0, 10_000)),
    crashAfterVoteProbability: rarely(0.5, () => random.next() * 0.5),
    crashAfterElectionProbability: rarely(0.5, () => random.next() * 0.8),
    partitionAtBootstrap: chance(0.3),
    wipedKeepsId: chance(0.5),
    // With few writes, a node that was cut off for a while can still be elected.
    proposeEveryMs: chance(0.3) ? 20_000 : between(20, 400),
    entriesPerMessageMax: shortLog ? between(1, 4) : 512,
    logEntriesMax: shortLog ? between(10, 100) : 4_096,
    replaceAfterMs: between(2, 30) * 1_000,
    clockSkewMs: rarely(0.5, () => between(0, 60_000)),
    clockDrift: rarely(0.5, () => random.next() * 0.05),
    copies: between(1, 3),
  };
}

/** Nothing breaks by itself, and a seed decides little. */
export function calmOptions(nodes: number): SimulationOptions {
  return {
    seed: 1,
    nodes,
    expect: 3,
    shards: 12,
    safetyMs: 0,
    livenessMs: 0,
    faults: [],
    faultEveryMs: Infinity,
    delayMinMs: 1,
    delayMaxMs: 5,
    lossProbability: 0,
    duplicateProbability: 0,
    lateProbability: 0,
    lateMs: 0,
    persistMaxMs: 5,
    seeds: 1,
    startSpreadMs: 0,
    crashAfterVoteProbability: 0,
    crashAfterElectionProbability: 0,
    partitionAtBootstrap: false,
    wipedKeepsId: false,
    proposeEveryMs: Infinity,
    entriesPerMessageMax: 512,
    logEntriesMax: 4_096,
    replaceAfterMs: 300_000,
    clockSkewMs: 0,
    clockDrift: 0,
    copies: 1,
  };
}
