/**
 * One history of a virtual cluster, all of it drawn from a seed: senders, scrapes and queries go on while nodes are hurt, round after
 * round. It is checked that
 * - an answer without a warning has every sample that was acknowledged before, unchanged and once, raw or counted where it lies;
 * - after each round every node gives such an answer, and every replica has these samples itself;
 * - soon after the last round replicas are equal, also in what was never acknowledged;
 * - every scrape that a surviving node completed is stored;
 * - targets have one scraper while nodes reach each other, keep their offsets, get no stale markers, and miss little.
 */

import { placementShard } from '../../../src/cluster/index.ts';
import { errorText, seededRandom, shuffle } from '../../../src/lib/base/index.ts';
import { pick } from '../../../src/lib/base/testing/pick.ts';
import { longestGap } from '../../replication/target_watch.ts';
import { type ClusterShape, VirtualCluster } from './cluster.ts';
import { diskFaults } from './disk_faults.ts';
import { clockFaults, hurt, type Injury, losses, moves, passingInjuries } from './injuries.ts';
import { Ledger, labelsOf, type Write } from './ledger.ts';
import type { VirtualNode } from './node.ts';
import { type ServedScrape, scrapeIntervalMs } from './targets.ts';

export interface HistoryOptions extends ClusterShape {
  /** The injuries of a round come to different nodes within seconds; the next round begins when the cluster is whole again. */
  readonly rounds: readonly (readonly Injury[])[];
}

export interface HistoryResult {
  /** The first promise that was broken. */
  readonly violation: string | undefined;
  readonly trace: readonly string[];
  readonly acknowledged: number;
  readonly completeAnswers: number;
}

const hourMs = 3_600_000;
/** Each series has old samples that are soon flushed to blocks: this many, an hour apart. */
const pastSamples = 5;
/**
 * One shard's samples are old and far apart, so that it flushes new blocks every few seconds, also during a
 * partition.
 */
const lapseFromMs = 80 * 24 * hourMs;
const lapseStepMs = hourMs / 3;
const allSamples = 'ledger[90d]';
const pauseMsMax = 1_500;
const agreeMs = 10_000;

export function drawHistory(seed: number, rounds = 1): HistoryOptions {
  const random = seededRandom(~seed);
  const nodes = pick(random, [2, 2, 3, 3, 3, 4, 5]);
  const round = (): Injury[] => {
    if (nodes > 2 && random.below(12) === 0) return ['oversleep'];
    if (random.below(10) === 0) return [pick(random, clockFaults)];
    const first = pick(random, [...passingInjuries, ...moves, ...losses]);
    if (losses.some((loss) => loss === first) || random.below(2) === 0) return [first];
    // Shards stay fully replicated while they move, unless one of two nodes is drained.
    const hasReplicas = first === 'join' || (first === 'drain' && nodes > 2);
    return [first, hasReplicas && random.below(3) === 0 ? 'cutPower' : pick(random, passingInjuries)];
  };
  return {
    ...{ seed, nodes, shards: 8, targets: 3 },
    hasWitness: nodes === 2 && random.below(2) === 0,
    copies: Math.min(nodes, pick(random, [2, 2, 2, 3])),
    workers: pick(random, [1, 1, 1, 2]),
    rounds: Array.from({ length: rounds }, round).flatMap((injuries) =>
      random.below(5) === 0 ? [injuries, [pick(random, diskFaults)]] : [injuries],
    ),
  };
}

export function runHistory(options: HistoryOptions): Promise<HistoryResult> {
  const cluster = new VirtualCluster(options);
  return cluster.world.runUntil(new History(cluster).run(options.rounds));
}

class History {
  readonly #cluster: VirtualCluster;
  readonly #ledger = new Ledger();
  /**
   * Writes acknowledged without a quorum while other nodes may have had one. Those cannot know of them until the
   * partition heals.
   */
  readonly #apart: Write[] = [];
  #isOver = false;
  #acknowledged = 0;
  #completeAnswers = 0;

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
  }

  async run(rounds: HistoryOptions['rounds']): Promise<HistoryResult> {
    const cluster = this.#cluster;
    try {
      await cluster.start();
      await this.#startLoad();
      for (const injuries of rounds) await this.#round(injuries);
      this.#isOver = true;
      await cluster.converged(agreeMs);
    } catch (error) {
      if (cluster.faults.length === 0) cluster.fault(errorText(error));
    }
    for (const node of cluster.nodes) node.kill();
    const { faults, trace } = cluster;
    return {
      violation: faults[0],
      trace,
      acknowledged: this.#acknowledged,
      completeAnswers: this.#completeAnswers,
    };
  }

  #shardOf(instance: string): number {
    return placementShard(labelsOf(instance), this.#cluster.shape.shards);
  }

  // ---- clients

  async #startLoad(): Promise<void> {
    const { world, shape, targets } = this.#cluster;
    const { clock } = world;
    const names = Array.from({ length: shape.shards * 16 }, (_, i) => `i${i}`);
    const instances = [...new Map(names.map((name) => [this.#shardOf(name), name])).values()];
    // Samples of the present and of long ago would be refused beside each other.
    const [lapse = '', ...old] = instances.filter((one) => !targets.lieIn(this.#shardOf(one), shape.shards));
    for (let ago = pastSamples; ago > 0; ago--) await this.#store(old, clock.nowMs() - ago * hourMs);
    const present = instances.filter((one) => one !== lapse);
    for (const half of [0, 1]) {
      const own = present.filter((_, i) => i % 2 === half);
      void this.#repeat(() => this.#store(own, clock.nowMs()));
    }
    const beginMs = clock.nowMs() - lapseFromMs;
    let lapses = 0;
    void this.#repeat(() => this.#store([lapse], beginMs + lapses++ * lapseStepMs));
    // Nobody waits for a node that hangs.
    void this.#repeat(async () => void this.#ask(world.oneOf(this.#cluster.withData)));
    await this.#cluster.until('all targets are scraped', () => targets.areScrapedSince(0));
  }

  async #repeat(run: () => Promise<void>): Promise<void> {
    while (!this.#isOver) {
      await run();
      await this.#cluster.pause(this.#cluster.world.between(1, pauseMsMax));
    }
  }

  /** Sends a sample of each to one node after the other, until it is stored. */
  async #store(instances: readonly string[], timeMs: number): Promise<void> {
    const cluster = this.#cluster;
    const { clock } = cluster.world;
    const write = this.#ledger.next(instances, timeMs);
    for (; ; await cluster.pause(200)) {
      const node = cluster.world.oneOf(cluster.withData);
      const sentMs = clock.monotonicMs();
      const waitMaxMs = cluster.world.between(1_000, 10_000);
      const outcome = await Promise.race([
        node.ingest(write.batch).catch(() => undefined),
        cluster.pause(waitMaxMs),
      ]);
      if (outcome?.unavailable !== 0) continue;
      if (outcome.firstError !== undefined) cluster.fault(`${node.id} refuses: ${outcome.firstError}`);
      cluster.note(`${node.id} acknowledges write ${write.value}`);
      this.#acknowledged++;
      // One of two nodes is a quorum by itself when the other has given up its vote.
      const mayHaveQuorum =
        cluster.nodes.length > 2 || cluster.nodes.some((one) => one.cluster?.group()?.voters.length === 1);
      if (mayHaveQuorum && node.wasFrozenSince(sentMs)) this.#apart.push(write);
      else write.owedSinceMs = clock.monotonicMs();
      return;
    }
  }

  /** Whether there was a complete answer; what is wrong with it is a fault then. */
  async #ask(node: VirtualNode): Promise<boolean> {
    const { clock, random } = this.#cluster.world;
    const askedMs = clock.monotonicMs();
    const isRaw = random.below(3) === 0;
    const expr = isRaw ? allSamples : `sum by (instance) (count_over_time(${allSamples}))`;
    // A query of recent data is small and is read locally; one of old data is executed by the owners.
    const agoMs = random.below(2) * 2 * hourMs;
    const response = await node
      .query(expr.replace(']', `] @ ${clock.nowMs() / 1000}`), clock.nowMs() - agoMs)
      .catch(() => undefined);
    if (response === undefined) return false;
    this.#completeAnswers++;
    for (const instance of this.#ledger.instances) {
      const fault = isRaw
        ? this.#ledger.faultOfSamples(instance, response, askedMs)
        : this.#ledger.faultOfCount(instance, response, askedMs);
      const asked = `asked at ${(askedMs / 1000).toFixed(3)}`;
      if (fault !== undefined)
        this.#cluster.fault(`the answer of ${node.id}, ${asked}: S${this.#shardOf(instance)} ${fault}`);
    }
    return true;
  }

  // ---- rounds

  async #round(injuries: readonly Injury[]): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const startMs = world.clock.nowMs();
    const victims = shuffle([...cluster.nodes], world.random);
    await Promise.all(
      injuries.map(async (injury, i) => {
        await cluster.pause(world.between(0, i === 0 ? 500 : 10_000));
        await hurt(cluster, victims[i] as VirtualNode, injury);
      }),
    );
    const repairedMs = world.clock.nowMs();
    await cluster.until('all targets are scraped', () => cluster.targets.areScrapedSince(repairedMs));
    await cluster.whole();
    cluster.note('====== whole');
    for (const write of this.#apart.splice(0)) write.owedSinceMs = world.clock.monotonicMs();
    for (const node of cluster.withData)
      await cluster.until(`a complete answer at ${node.id}`, () => this.#ask(node));
    if (injuries.length === 1) await this.#checkScrapes(startMs);
    // A wrong clock shifts the timestamps, and a full disk refuses scrapes.
    const mayLose: readonly Injury[] = [...clockFaults, ...diskFaults];
    if (!injuries.some((injury) => mayLose.includes(injury))) await this.#checkStored(startMs);
    await this.#checkReplicas();
  }

  /** One injury costs a target two scrapes at most. */
  async #checkScrapes(sinceMs: number): Promise<void> {
    const cluster = this.#cluster;
    await cluster.until('the scrapes are answered for', async () => {
      const nowMs = cluster.world.clock.nowMs();
      const series = await cluster.withData[0]?.query(`up[${nowMs - sinceMs + scrapeIntervalMs}ms]`, nowMs);
      if (series?.length !== cluster.targets.count) return false;
      const { ms, text } = longestGap(series);
      if (ms > 3 * scrapeIntervalMs) cluster.fault(`no scrape for ${ms} ms: ${text}`);
      return true;
    });
  }

  async #checkStored(sinceMs: number): Promise<void> {
    const { world, targets, withData } = this.#cluster;
    const untilMs = world.clock.nowMs();
    await this.#cluster.until('every scrape that a surviving node completed is stored', async () => {
      const series = await withData[0]?.query('scraped[1d]', world.clock.nowMs());
      const isOwed = ({ by, startMs }: ServedScrape): boolean =>
        !by.process.hasEnded && startMs >= sinceMs && startMs <= untilMs;
      const [lost] = targets.unstored(series ?? []).filter(isOwed);
      if (series !== undefined && lost !== undefined && world.clock.nowMs() > untilMs + agreeMs)
        this.#cluster.fault(
          `the scrape of ${lost.instance} by ${lost.by.id}, ${lost.startMs - sinceMs} ms into the round, is lost`,
        );
      return series !== undefined && lost === undefined;
    });
  }

  /** Queries read one of those in sync; each of the others has to have the same. */
  async #checkReplicas(): Promise<void> {
    const cluster = this.#cluster;
    const askedMs = cluster.world.clock.monotonicMs();
    await cluster.whole();
    const { shards } = cluster.table;
    for (const instance of this.#ledger.instances) {
      const shard = this.#shardOf(instance);
      for (const id of shards[shard]?.inSync ?? []) {
        const copy = await cluster.node(id).copyOf(shard, cluster.world.clock.nowMs());
        cluster.targets.checkStored(copy);
        const series = copy.map(({ labels, timestamps, values }) => ({
          metric: labels.toRecord(),
          values: Array.from(timestamps, (timeMs, i): [number, string] => [timeMs / 1000, `${values[i]}`]),
        }));
        const fault = this.#ledger.faultOfSamples(instance, series, askedMs);
        if (fault !== undefined) cluster.fault(`the copy at ${id}: S${shard} ${fault}`);
      }
    }
  }
}
