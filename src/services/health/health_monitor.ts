/** Measures this node's disks, workers and links in rounds, and hands each round's summary to the cluster. */
import type { LocalWorkers } from '../../actors/index.ts';
import {
  type ClusterParts,
  isLiving,
  isNotable,
  roundMs,
  stalledMs,
  type Unreached,
  type Wait,
  type WaitKind,
} from '../../cluster/index.ts';
import { type Clock, type Random, repeat, type Timer, WaitGauge, within } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import { requestKinds } from '../../lib/rpc/index.ts';
import { LinkProbes, type Path, probeDeadlineMs, sampleDisk } from './probes.ts';
import { RecentWaits } from './recent_waits.ts';
import { RecentRate, type ResourceUse, Starvation } from './resource_use.ts';
import type { Suspect } from './second_opinions.ts';
import { measureCall, type Round } from './worker_health.ts';

/** A thread that gets this share of a core is late because of its work. */
const busyShare = 0.15;
/** A write or a probe takes several turns of a busy thread's event loop. */
const turnsPerWait = 3;
/** A disk that takes this much, as in a flush or a move, may be slow as long as it does not stall. */
const busyDiskBytesPerMs = 8_000;
/** Keeps a report within one network packet. */
const slowLinksMax = 5;
/** A round's summary waits this long for the workers. A later reading counts for the next round. */
const readingsMs = 300;
/** While nothing is amiss, so many rounds in a row take no samples. */
const restingRounds = 2;

interface Deps {
  readonly cluster: ClusterParts<'health' | 'members' | 'nodeId' | 'peers'>;
  readonly workers: Pick<LocalWorkers, 'at' | 'layout'>;
  /** Called in every round, with the destinations that fail in the workers. */
  readonly examine: (suspects: readonly Suspect[]) => {
    readonly unreached: readonly Unreached[];
    readonly isExamining: boolean;
  };
  readonly use: ResourceUse;
  readonly clock: Clock;
  readonly random: Random;
}

interface WatchedWorker {
  readonly waits: WaitGauge;
  readonly cpu: RecentRate;
  readonly starvation: Starvation;
  cpuMs: number;
  isAsked: boolean;
}

interface Measured extends Pick<Wait, 'kind' | 'peer'> {
  readonly recent: RecentWaits;
  /** The longest wait in the current round. */
  sampleMs: number | undefined;
}

export class HealthMonitor {
  readonly #deps: Deps;
  readonly #workers: readonly WatchedWorker[];
  readonly #links: LinkProbes;
  readonly #cpu = new RecentRate();
  readonly #starvation = new Starvation();
  readonly #written = new RecentRate();
  readonly #measured = new Map<string, Measured>();
  readonly #timer: Timer;
  #busyLagsMs: readonly number[] = [];
  readonly #suspects: Suspect[] = [];
  #rounds = 0;
  #dueMs = 0;
  #hasSlowLink = false;
  #restingRounds = 0;

  constructor(deps: Deps) {
    const { cluster, workers, clock, random } = deps;
    this.#deps = deps;
    this.#workers = Array.from({ length: workers.layout.workers }, () => ({
      waits: new WaitGauge(clock),
      cpu: new RecentRate(),
      starvation: new Starvation(),
      cpuMs: 0,
      isAsked: false,
    }));
    this.#links = new LinkProbes(clock);
    this.#starvation.note(deps.use.cpuWaitMs(), clock.monotonicMs());
    // Irregular, so that rounds do not fall into step with a process that stalls periodically.
    const pauseMs = (): number => {
      const ms = Math.round(roundMs * (0.7 + 0.6 * random.next()));
      this.#dueMs = clock.monotonicMs() + ms;
      return ms;
    };
    this.#timer = repeat(clock, pauseMs, async (signal) => {
      const { isMeasured, isQuiet } = cluster.health;
      const isLate = isNotable('worker', clock.monotonicMs() - this.#dueMs);
      if (isQuiet && !isLate && this.#restingRounds-- > 0 && !this.#isStarved()) return;
      if (isMeasured) await this.#measure();
      if (signal.aborted) return;
      const { unreached, isExamining } = deps.examine(this.#suspects.splice(0));
      this.#restingRounds = isExamining ? 0 : restingRounds;
      cluster.health.round(isMeasured ? { ...this.#summarize(), unreached } : undefined, this.#isStarved());
    });
  }

  stop(): void {
    this.#timer.cancel();
  }

  /** While all is well, the node probes one link in a round: by turns from the control thread and from the first worker. */
  async #measure(): Promise<void> {
    const { cluster, clock } = this.#deps;
    const isWatched = !cluster.health.servesClients;
    const round = this.#rounds++;
    const { isShortOfCpu } = cluster.health;
    const isEager = isWatched || (this.#hasSlowLink && !isShortOfCpu);
    this.#note('raftLog', '', sampleDisk(cluster.health.raftLog, isWatched));
    for (const [peer, ms] of this.#links.round(this.#paths(), isEager || round % 2 === 1, isShortOfCpu))
      this.#note('link', peer, ms);
    const readings = this.#workers.map((worker, index) =>
      this.#read(worker, index, {
        isWatched,
        isShortOfCpu,
        takesTurn: index === 0 && (isEager || round % 2 === 0),
      }),
    );
    await within(clock, readingsMs, Promise.all(readings));
  }

  #paths(): Path[] {
    const { cluster } = this.#deps;
    const peers = cluster.members
      .all()
      .filter(({ state, meta }) => isLiving(state) && meta.id !== cluster.nodeId);
    return peers.map(({ meta: { id } }) => ({
      node: id,
      key: id,
      isInTurn: true,
      probe: () => cluster.peers.client(id).request({ kind: requestKinds.ping, deadlineMs: probeDeadlineMs }),
    }));
  }

  /** The wait counts from when the round was due, so it includes a stall of the whole process. */
  async #read(worker: WatchedWorker, index: number, round: Round): Promise<void> {
    const thread = this.#deps.workers.at(index);
    worker.waits.begin(this.#dueMs);
    if (worker.isAsked || thread === undefined) return;
    worker.isAsked = true;
    const reading = await callThread(thread, measureCall, round).catch(() => undefined);
    worker.isAsked = false;
    if (reading === undefined) return;
    worker.waits.end();
    worker.cpuMs = reading.cpuMs;
    worker.starvation.note(reading.cpuWaitMs, this.#deps.clock.monotonicMs());
    this.#suspects.push(...reading.suspects);
    for (const ms of reading.walMs) this.#note('wal', '', ms);
    for (const [peer, ms] of reading.links) this.#note('link', peer, ms);
  }

  #note(kind: WaitKind, peer: string, waitMs: number | undefined): void {
    if (waitMs === undefined) return;
    const key = `${kind} ${peer}`;
    const measured = this.#measured.get(key) ?? {
      kind,
      peer,
      recent: new RecentWaits(),
      sampleMs: undefined,
    };
    measured.sampleMs = Math.max(measured.sampleMs ?? 0, waitMs);
    this.#measured.set(key, measured);
  }

  #isStarved(): boolean {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#starvation.note(this.#deps.use.cpuWaitMs(), nowMs);
    return (
      this.#starvation.lastsAt(nowMs) || this.#workers.some(({ starvation }) => starvation.lastsAt(nowMs))
    );
  }

  #summarize(): { waits: Wait[]; loadMs: number } {
    const { use, clock } = this.#deps;
    const nowMs = clock.monotonicMs();
    const busyLagMs = this.#noteWorkers(nowMs);
    const isDiskBusy = this.#written.next(use.writtenBytes(), nowMs) >= busyDiskBytesPerMs;
    const loadMs = Math.ceil(turnsPerWait * busyLagMs + (isDiskBusy ? stalledMs : 0));
    // The leader weighs a link against the load at both of its ends.
    const explainedMs = { wal: loadMs, raftLog: loadMs, worker: busyLagMs, link: 0 };
    const waits: Wait[] = [];
    for (const [key, measured] of this.#measured) {
      const { kind, peer, recent, sampleMs } = measured;
      if (sampleMs !== undefined) recent.add(sampleMs, explainedMs[kind], nowMs);
      measured.sampleMs = undefined;
      const summary = recent.summary(nowMs);
      if (summary === undefined) this.#measured.delete(key);
      else waits.push({ kind, peer, ...summary });
    }
    const links = waits
      .filter(({ kind }) => kind === 'link')
      .sort((a, b) => b.lastingMs - a.lastingMs || b.latestMs - a.latestMs);
    const omitted = new Set(links.slice(slowLinksMax, -1));
    this.#hasSlowLink = links.some(({ latestMs }) => isNotable('link', latestMs));
    return { waits: waits.filter((wait) => !omitted.has(wait)), loadMs };
  }

  /** Returns the longest recent wait for a thread that was busy. A stuck worker reports no CPU time, so it is not. */
  #noteWorkers(nowMs: number): number {
    const isControlBusy = this.#cpu.next(this.#deps.use.cpuMs(), nowMs) >= busyShare;
    let busyLagMs = isControlBusy ? nowMs - this.#dueMs : 0;
    for (const { waits, cpu, cpuMs } of this.#workers) {
      const lagMs = waits.take();
      this.#note('worker', '', lagMs);
      if (cpu.next(cpuMs, nowMs) >= busyShare) busyLagMs = Math.max(busyLagMs, lagMs ?? 0);
    }
    this.#busyLagsMs = [...this.#busyLagsMs.slice(-4), busyLagMs];
    return Math.max(0, ...this.#busyLagsMs);
  }
}
