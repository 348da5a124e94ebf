/** What a seed decides about a day. */
import { Chance } from '../../simulator/chance.ts';
import {
  always,
  type Day,
  type Group,
  type Incident,
  type Job,
  minuteMs,
  type NodeEvent,
  type OddFiles,
  type Route,
  type Rule,
  type RuleKind,
  type Source,
  type Span,
  secondMs,
} from './day.ts';

export const features = [
  'flaky',
  'slow',
  'hourly',
  'rollout',
  'sender',
  'edits',
  'failingReceiver',
  'storm',
  'noise',
] as const;
export type Feature = (typeof features)[number];
/** These make a day large. */
export const largeFeatures: readonly Feature[] = ['storm', 'noise'];

/** A seed draws at most one of these. */
const exclusive = ['restart', 'kill', 'join', 'crashes', 'limit', 'tenants'] as const;
/** `files` needs three nodes. */
export const disturbances: readonly ((typeof exclusive)[number] | 'files')[] = [...exclusive, 'files'];
export type Disturbance = (typeof disturbances)[number];

const isOfNode = (kind: Disturbance): kind is NodeEvent['kind'] =>
  !['limit', 'tenants', 'files'].includes(kind);

export interface DayOptions {
  readonly seed: number;
  readonly minutes: number;
  readonly nodes: number;
  readonly copies: number;
  readonly features: readonly Feature[];
  /** None on an ordinary day. */
  readonly disturbances: readonly Disturbance[];
  /** Adds groups with intervals of minutes, if the day has a failover. */
  readonly hasRareGroups?: boolean;
}

/** `isLarge` overrides the seed, which makes one day in twenty large. */
export function drawOptions(seed: number, isLarge?: boolean): DayOptions {
  const chance = new Chance(seed, 'options');
  const [large, isLargeBySeed] = [chance.oneOf<Feature>(['storm', 'storm', 'noise']), chance.oneIn(20)];
  const small = features.filter((feature) => !largeFeatures.includes(feature) && !chance.oneIn(3));
  const [nodes, copies] = [chance.oneOf([1, 3, 3, 3, 3, 4]), chance.oneOf([1, 2, 2])];
  // Without a second node, nothing would page while the first is down.
  const possible = nodes === 1 ? (['join', 'limit', 'tenants'] as const) : exclusive;
  const drawn = chance.oneIn(3) ? [chance.oneOf(possible)] : [];
  // A day must outlast the five minutes for which missing data can delay an alert.
  const mayLackData = drawn.includes('limit') || (drawn.some(isOfNode) && copies === 1);
  const minutes = mayLackData ? 12 : 7;
  return {
    seed,
    minutes: drawn.includes('crashes') ? 16 : minutes,
    nodes,
    copies,
    features: (isLarge ?? isLargeBySeed) ? [...small, large] : small,
    disturbances: chance.oneIn(3) && nodes >= 3 ? [...drawn, 'files'] : drawn,
    hasRareGroups: true,
  };
}

/** With the storm's two other alerts, a rule stays within the 20,000 beyond which it warns that not all are replicated. */
const stormMax = 19_992;
const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

const healthy: Omit<Source, 'instance'> = {
  listed: always,
  series: 2,
  incidents: [],
  noise: 0,
  responseMs: 2,
  failure: 503,
  flakiness: 0,
  outages: [],
};

const incidentOf = (span: Span, count = 1, firstId = 0): Incident => ({ ...span, firstId, count, level: 2 });

class DayDraw {
  readonly #options: DayOptions;
  readonly #durationMs: number;
  readonly #jobs: Job[] = [];
  readonly #groups: Group[] = [];
  /** Each job has its own stream, so that a day keeps its other jobs when a feature is removed. */
  #chance: Chance;

  constructor(options: DayOptions) {
    this.#options = options;
    this.#durationMs = options.minutes * minuteMs;
    this.#chance = new Chance(options.seed, 'events');
  }

  draw(): Day {
    const { seed, nodes, copies } = this.#options;
    const events = this.#events();
    this.#chance = new Chance(seed, 'api');
    this.#api(events);
    const jobsOfFeatures = {
      flaky: () => this.#flaky(),
      slow: () => this.#slow(),
      hourly: () => this.#hourly(),
      rollout: () => this.#rollout(),
      sender: () => this.#senders(),
      storm: () => this.#storm(),
      noise: () => this.#noise(),
      limit: () => this.#limited(),
      tenants: () => this.#tenants(),
      crashes: () => this.#longWait(),
    };
    for (const [name, add] of Object.entries(jobsOfFeatures)) {
      this.#chance = new Chance(seed, name);
      if (this.#has(name)) add();
    }
    this.#chance = new Chance(seed, 'rare');
    // The judge needs a group's first evaluation, which may be stored on a node that is killed.
    if (this.#options.hasRareGroups && this.#hasFailover && !(copies === 1 && this.#has('kill')))
      this.#rareGroups();
    const chance = new Chance(seed, 'cluster');
    this.#chance = chance;
    const workers = chance.oneOf([1, 1, 2]);
    // Enough for each worker to own one.
    const shards = chance.oneOf([4, 8]) * workers;
    const outages = this.#spans([1, 6, 40]).map((span) => ({
      ...span,
      ...(chance.oneIn(2) && { retryAfterSeconds: chance.oneOf([5, 3_600]) }),
    }));
    return {
      ...{ seed, nodes, copies, workers, shards, events },
      durationMs: this.#durationMs,
      jobs: this.#jobs,
      groups: this.#groups,
      receiverOutages: this.#has('failingReceiver') ? outages : [],
      ...(this.#has('files') && nodes >= 3 && { oddFiles: this.#oddFiles(events) }),
    };
  }

  /** It is the node that joins or fails, since the others are needed for a majority. */
  #oddFiles([event]: readonly NodeEvent[]): OddFiles {
    const { seed, nodes } = this.#options;
    const chance = new Chance(seed, 'files');
    const kind = chance.oneOf(['old', 'newer', 'missing'] as const);
    return { kind, node: event?.kind === 'join' ? nodes : (event?.node ?? chance.random.below(nodes)) };
  }

  #has(name: string): boolean {
    return [...this.#options.features, ...this.#options.disturbances].some((one) => one === name);
  }

  /** A failover skips scrapes and evaluations, as a restart of Prometheus does, so no rule can notice a short recovery in it. */
  get #hasFailover(): boolean {
    return this.#options.disturbances.some(isOfNode);
  }

  #seconds(...choices: number[]): number {
    return this.#chance.oneOf(choices) * secondMs;
  }

  /** A time between two shares of the day. */
  #during(from: number, to: number): number {
    return Math.round(this.#chance.between(from, to) * this.#durationMs);
  }

  /** Spans of about these lengths, all through the day. */
  #spans(seconds: readonly number[]): Span[] {
    const spans: Span[] = [];
    const pauseMsMin = this.#hasFailover ? 90 * secondMs : 5 * secondMs;
    let fromMs = Math.round(this.#chance.between(20 * secondMs, 4 * minuteMs));
    while (fromMs < this.#durationMs) {
      const toMs = fromMs + Math.round(this.#seconds(...seconds) * this.#chance.between(1, 1.5));
      spans.push({ fromMs, toMs });
      fromMs = toMs + Math.round(this.#chance.between(pauseMsMin, 4 * minuteMs));
    }
    return spans;
  }

  #incidents(): Incident[] {
    return [0, 1].flatMap((firstId) =>
      this.#spans([5, 20, 60, 120, 400]).map((span) => ({
        ...incidentOf(span, 1, firstId),
        level: this.#chance.oneOf([1, 2]),
      })),
    );
  }

  /**
   * Evaluations are a multiple of 5 s apart, and a group is flushed 2.5 s away from them, so that no race decides what a
   * page contains. For the same reason, a rule is grouped only if one of its alerts stays firing: Prometheus resends
   * resolved alerts, and Alertmanager flushes at once a group that such an alert creates.
   */
  #route(isGrouped: boolean): Route {
    return {
      receiver: this.#chance.oneIn(3) && this.#has('failingReceiver') ? 'failing' : 'steady',
      isGrouped,
      groupWaitMs: this.#seconds(2.5, 7.5),
      groupIntervalMs: this.#seconds(10, 15, 30),
      repeatIntervalMs: this.#seconds(122.5, 14_402.5),
    };
  }

  #rule(job: string, kind: RuleKind, given: Partial<Rule> = {}): Rule {
    const [addedMs, raisedMs] = [this.#during(0.1, 0.4), this.#during(0.4, 0.8)];
    const edit = this.#chance.oneOf([{}, {}, { addedMs }, { raisedMs }]);
    return {
      name: `${job}_${kind}`,
      kind,
      job,
      forMs: this.#seconds(0, 0, 15, 30, 60),
      keepFiringForMs: this.#seconds(0, 0, 0, 20, 60),
      addedMs: 0,
      route: this.#route(false),
      ...(this.#has('edits') && edit),
      ...given,
    };
  }

  #add(job: Omit<Job, 'timeoutMs'>, rules: readonly Rule[], intervalMs = this.#seconds(5, 10, 15, 30)): void {
    this.#jobs.push({ ...job, timeoutMs: Math.min(0.8 * job.intervalMs, 10 * secondMs) });
    this.#groups.push({ name: job.name, intervalMs, rules });
  }

  /** Every day has this job. One target is always down and one always has an incident, so its rules can be grouped. */
  #api(events: readonly NodeEvent[]): void {
    const chance = this.#chance;
    const sources = times(6, (i) => ({
      ...healthy,
      instance: `api-${i}`,
      failure: chance.oneOf(['refused', 'refused', 'timeout', 500] as const),
      outages: i % 2 === 0 ? this.#spans([20, 90, 400]) : [],
      incidents: i % 2 === 0 && this.#hasFailover ? [] : this.#incidents(),
    }));
    sources.push(
      { ...healthy, instance: 'api-dead', failure: 'refused', outages: [always], incidents: [] },
      { ...healthy, instance: 'api-ill', failure: 'refused', outages: [], incidents: [incidentOf(always)] },
    );
    // A target goes down for good soon after each event, so there is always an incident that must page.
    for (const { kind, atMs } of events) {
      const outages = [{ ...always, fromMs: atMs + this.#seconds(1, 20) }];
      sources.push({ ...healthy, instance: `api-after-${kind}`, failure: 'refused', outages, incidents: [] });
    }
    const rules = (['down', 'level', 'recent'] as const).map((kind) =>
      this.#rule('api', kind, { route: this.#route(chance.oneIn(2)) }),
    );
    this.#add({ name: 'api', kind: 'static', intervalMs: this.#seconds(3, 5, 15), sources }, rules);
  }

  #flaky(): void {
    const chance = this.#chance;
    const sources = times(chance.oneOf([4, 12, 40]), (i) => ({
      ...healthy,
      instance: `flaky-${i}`,
      failure: chance.oneOf([503, 503, 503, 502, 500, 'timeout', 'refused'] as const),
      flakiness: 0.2,
      incidents: i < 4 && !this.#hasFailover ? this.#incidents() : [],
    }));
    // With a failover, `for` outlasts two failures before it, the failover, and two failures after it.
    const forMs = this.#hasFailover ? 2 * minuteMs : this.#seconds(0, 10, 30);
    const rules = [this.#rule('flaky', 'down', { forMs }), this.#rule('flaky', 'level')];
    const job = { name: 'flaky', kind: 'static', intervalMs: this.#seconds(10, 15), sources } as const;
    // Rarer evaluations can miss every success, and those that a failover skips would then decide which alerts fire by chance.
    this.#add(job, rules, this.#hasFailover ? this.#seconds(5, 10) : undefined);
  }

  /** Rules are often evaluated while one of these scrapes is in flight. */
  #slow(): void {
    const sources = times(3, (i) => ({
      ...healthy,
      instance: `slow-${i}`,
      responseMs: Math.round(this.#chance.between(500, 6_000)),
      incidents: this.#incidents(),
    }));
    const rules = [this.#rule('slow', 'level'), this.#rule('slow', 'recordedSum')];
    this.#add({ name: 'slow', kind: 'static', intervalMs: this.#seconds(10, 30), sources }, rules);
  }

  /** With an interval beyond the lookback, its alerts end because their samples are too old. */
  #hourly(): void {
    const sources = times(8, (i) => ({
      ...healthy,
      instance: `hourly-${i}`,
      incidents: [incidentOf(always)],
    }));
    const intervalMs = this.#seconds(60, 120, 600, 3_600, 3_600);
    this.#add({ name: 'hourly', kind: 'static', intervalMs, sources }, [this.#rule('hourly', 'level')]);
  }

  /** Pods are replaced in turn. Each fails while it starts, and again while it stops. */
  #rollout(): void {
    const starts = [0, ...this.#spans([60]).map(({ fromMs }) => fromMs), Number.POSITIVE_INFINITY];
    const pods = (fromMs: number, generation: number): Source[] =>
      times(3, (i) => {
        const listed = {
          fromMs: fromMs && fromMs + i * 7 * secondMs,
          toMs: (starts[generation + 1] as number) + (i + 2) * 7 * secondMs,
        };
        return {
          ...healthy,
          instance: `pod-${generation}-${i}`,
          listed,
          failure: 'refused',
          outages: [
            { fromMs: 0, toMs: listed.fromMs + this.#seconds(0, 12) },
            { fromMs: listed.toMs - this.#seconds(0, 6), toMs: Number.POSITIVE_INFINITY },
          ],
          incidents: this.#chance.oneIn(2) ? [incidentOf(always)] : [],
        };
      });
    const job = {
      name: 'pods',
      kind: this.#chance.oneOf(['static', 'discovered'] as const),
      intervalMs: this.#seconds(5, 10, 15),
      sources: starts.slice(0, -1).flatMap(pods),
    };
    this.#add(job, [this.#rule('pods', 'down'), this.#rule('pods', 'level')]);
  }

  /** A backlog of over five minutes makes the series absent. */
  #senders(): void {
    const sources = times(this.#chance.oneOf([1, 2]), (i) => ({
      ...healthy,
      instance: `sender-${i}`,
      series: 20,
      outages: this.#spans([20, 90, 310]),
      incidents: this.#incidents(),
    }));
    const rules = (['level', 'sum', 'absent'] as const).map((kind) => this.#rule('edge', kind));
    this.#add({ name: 'edge', kind: 'pushed', intervalMs: this.#seconds(5, 15), sources }, rules);
  }

  /**
   * Thousands of alerts begin together. Meanwhile their targets may be replaced, or a label of all may change in one
   * scrape. Then one more alert begins.
   */
  #storm(): void {
    const drawn = this.#chance.oneOf([2_000, 8_000, 8_000, stormMax]);
    const shape = this.#chance.oneOf(['steady', 'replaced', 'relabeled'] as const);
    // The alerts of both generations are active for a while.
    const count = shape === 'steady' ? drawn : Math.min(drawn, stormMax / 2);
    const fromMs = this.#during(0.2, 0.3);
    const [renamedMs, toMs] = [fromMs + 90 * secondMs, fromMs + 4 * minuteMs];
    const targets = (generation: number, listed: Span): Source[] =>
      times(4, (i) => ({
        ...healthy,
        instance: `storm-${generation}-${i}`,
        listed,
        series: count / 4,
        incidents: [incidentOf({ fromMs, toMs }, count / 4)],
      }));
    const relabeled = [
      incidentOf({ fromMs, toMs: renamedMs }, count),
      incidentOf({ fromMs: renamedMs, toMs }, count, count),
    ];
    const sources: Source[] = {
      steady: targets(0, always),
      replaced: [
        ...targets(0, { ...always, toMs: renamedMs }),
        ...targets(1, { ...always, fromMs: renamedMs }),
      ],
      relabeled: [{ ...healthy, instance: 'storm-0', series: 2 * count, incidents: relabeled }],
    }[shape];
    const oneMore = incidentOf({ ...always, fromMs: renamedMs + minuteMs }, 1, 1);
    sources.push({ ...healthy, instance: 'storm-ill', incidents: [incidentOf(always), oneMore] });
    const rule = this.#rule('storm', 'level', { route: this.#route(true), forMs: this.#seconds(0, 30) });
    this.#add({ name: 'storm', kind: 'static', intervalMs: 30 * secondMs, sources }, [rule], 30 * secondMs);
  }

  /** A quarter of 30,000 series is pending at random, and 20 stay true. */
  #noise(): void {
    const sources: Source[] = times(4, (i) => ({
      ...healthy,
      instance: `noisy-${i}`,
      series: 7_500,
      noise: 0.25,
      incidents: [incidentOf({ ...always, fromMs: minuteMs }, 5, 3_000)],
    }));
    // With a failover, no series may fire by chance: a skipped evaluation would change which ones do.
    const forMs = (this.#hasFailover ? 12 : 3) * minuteMs;
    const rule = this.#rule('noisy', 'level', { forMs, keepFiringForMs: 0, addedMs: 0 });
    this.#add({ name: 'noisy', kind: 'static', intervalMs: minuteMs, sources }, [rule], minuteMs);
  }

  /** The job is at its limit, so some series are refused at every scrape. An alert on the sum fires, recovers and fires again. */
  #limited(): void {
    const incidents = [
      incidentOf({ fromMs: minuteMs, toMs: 2 * minuteMs }),
      incidentOf({ fromMs: 9 * minuteMs, toMs: Number.POSITIVE_INFINITY }),
    ];
    const lateSeries = { fromMs: 40 * secondMs, count: 100 };
    const sources = [{ ...healthy, instance: 'limited-0', lateSeries, incidents }];
    const job = {
      name: 'limited',
      kind: 'static',
      intervalMs: 5 * secondMs,
      sources,
      seriesMax: 50,
    } as const;
    const plain = { forMs: 0, keepFiringForMs: 0, addedMs: 0 };
    this.#add(job, [this.#rule('limited', 'sum', plain), this.#rule('limited', 'level', plain)]);
  }

  /** Another tenant is at its limit with the same metric and job. That may not change a single evaluation of these rules. */
  #tenants(): void {
    const incidents = [40, 160, 310].map((from) =>
      incidentOf({ fromMs: from * secondMs, toMs: (from + 30) * secondMs }),
    );
    const sources = [{ ...healthy, instance: 'quiet-0', incidents }];
    const job = {
      name: 'shared',
      kind: 'pushed',
      intervalMs: 5 * secondMs,
      sources,
      neighbourSeries: 7_000,
    } as const;
    this.#add(job, [this.#rule('shared', 'sum', { forMs: 0, addedMs: 0 }), this.#rule('shared', 'level')]);
  }

  /**
   * A job that is scraped every minute makes the rules wait two minutes for a node that is down. Its alerts are pending
   * through several crashes.
   */
  #longWait(): void {
    const sources = times(4, (i) => ({
      ...healthy,
      instance: `patient-${i}`,
      incidents: [incidentOf({ ...always, fromMs: this.#during(0.15, 0.3) })],
    }));
    const rule = this.#rule('patient', 'level', { forMs: 3 * minuteMs, addedMs: 0 });
    this.#add({ name: 'patient', kind: 'static', intervalMs: minuteMs, sources }, [rule]);
  }

  /** Groups whose next evaluation comes after the five minutes of a hold. Their alerts must keep firing through any failover. */
  #rareGroups(): void {
    const sources = times(6, (i) => ({ ...healthy, instance: `rare-${i}`, incidents: [incidentOf(always)] }));
    this.#jobs.push({
      name: 'rare',
      kind: 'static',
      intervalMs: 15 * secondMs,
      timeoutMs: 10 * secondMs,
      sources,
    });
    // Each group has another offset, so that some evaluations fall into a failover.
    for (const name of times(16, (i) => `rare_${i}`)) {
      const rule = this.#rule('rare', 'level', { name, forMs: 0, keepFiringForMs: 0, addedMs: 0 });
      this.#groups.push({ name, intervalMs: this.#seconds(120, 330), rules: [rule] });
    }
  }

  /** Each event has its own part of the day, and comes early in it. */
  #events(): NodeEvent[] {
    const kinds = this.#options.disturbances.filter(isOfNode);
    return kinds.map((kind, i) => ({
      kind,
      atMs: this.#during((i + 0.15) / kinds.length, (i + 0.3) / kinds.length),
      node: this.#chance.random.below(this.#options.nodes),
      downMs: kind === 'crashes' ? this.#seconds(60, 100) : this.#seconds(1, 10, 40),
    }));
  }
}

export const drawDay = (options: DayOptions): Day => new DayDraw(options).draw();
