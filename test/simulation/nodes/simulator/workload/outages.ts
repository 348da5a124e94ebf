/**
 * Scraped, pushed and recorded series side by side, through outages during which the configuration changes. A result
 * may warn of a gap only if its series missed samples that were due, and must warn if they missed many.
 */
import { shuffle } from '../../../../../src/lib/base/index.ts';
import { describeGap, Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import type { Series } from '../../../../stress/replication/client.ts';
import { hurt, passingInjuries } from '../faults/injuries.ts';
import type { Clients } from './clients.ts';

type Span = [fromMs: number, toMs: number];

/** A target, a rule or a sender, with one metric of its own. */
interface Source {
  readonly metric: string;
  readonly kind: 'scraped' | 'recorded' | 'pushed';
  /** What a rule reads. */
  readonly input?: Source;
  /** The last one has no end while the source is configured. */
  readonly due: Span[];
}

const intervalMs = 5_000;
/** Time to resume, to find the gaps, and to commit them. */
const settleMs = 40_000;
/** A shorter hole must not warn, and a longer one must. */
const holeMs = { least: 30_000, most: 330_000 };
/** Reports about one event are merged. */
const mergedMs = 60_000;
const windowMs = 20_000;
const windows = 4;

const isConfigured = ({ due }: Source): boolean => due.at(-1)?.[1] === Infinity;

/** The long pauses after samples within a span. The last pause ends with the span. */
function holesIn(timesMs: readonly number[], [fromMs, toMs]: Span): Span[] {
  const own = timesMs.filter((ms) => ms >= fromMs && ms <= toMs).sort((a, b) => a - b);
  return own.map((ms, i): Span => [ms, own[i + 1] ?? toMs]).filter(([a, b]) => b - a > holeMs.least);
}

export class Outages {
  readonly #clients: Clients;
  readonly #sources: readonly Source[];
  readonly #startMs: number;
  #pushedMs: number;
  /** By job. */
  readonly #targets = new Map<string, string>();
  /** A target that a reload replaces is due until the last node has applied it, which a paused node does late. */
  readonly #replaced: { job: string; target: string; fromMs: number; untilMs: number }[] = [];

  constructor(clients: Clients) {
    this.#clients = clients;
    this.#startMs = this.#nowMs;
    this.#pushedMs = this.#startMs;
    const source = (metric: string, kind: Source['kind']): Source => ({ metric, kind, due: [] });
    const [plain, pushed] = [source('plain', 'scraped'), source('pushed', 'pushed')];
    this.#sources = [
      plain,
      source('other', 'scraped'),
      source('federated', 'scraped'),
      pushed,
      { ...source('of_plain', 'recorded'), input: plain },
      { ...source('of_pushed', 'recorded'), input: pushed },
    ];
  }

  get #nowMs(): number {
    return Math.floor(this.#clients.world.clock.nowMs());
  }

  /** Replaces the configuration of the cluster, whose other clients must have stopped. */
  async run(): Promise<void> {
    const { cluster, world } = this.#clients;
    cluster.targets.expose = ({ pathname }) =>
      `${pathname.slice(1)}${pathname === '/federated' ? '{job="far",instance="far"}' : ''} 1\n`;
    await this.#change(async (reload) => reload());
    for (const isTotal of shuffle([true, this.#clients.oneIn(3)], world.random)) {
      await this.#change((reload) => (isTotal ? this.#stopAll(reload) : this.#injureOne(reload)));
      for (const source of this.#sources) await this.#check(source);
    }
  }

  async #stopAll(reload: () => Promise<void>): Promise<void> {
    const { cluster, world } = this.#clients;
    cluster.note('====== outage');
    const isClean = this.#clients.oneIn(2);
    await Promise.all(cluster.nodes.map((node) => (isClean ? node.stop() : node.kill())));
    await cluster.pause(world.between(holeMs.most, 1_200_000));
    await reload();
    await Promise.all(cluster.nodes.map((node) => node.start()));
  }

  async #injureOne(reload: () => Promise<void>): Promise<void> {
    const { cluster, world } = this.#clients;
    await Promise.all([
      hurt(cluster, world.oneOf(cluster.nodes), world.oneOf(passingInjuries)),
      cluster.pause(world.between(0, 10_000)).then(reload),
    ]);
  }

  /** Jobs and rules come and go, and jobs get another target or interval. */
  async #change(during: (reload: () => Promise<void>) => Promise<void>): Promise<void> {
    const { cluster, world } = this.#clients;
    const wanted = this.#sources.filter(
      ({ metric }) => ['pushed', 'other'].includes(metric) || !this.#clients.oneIn(4),
    );
    const { scraped = [], recorded = [] } = Object.groupBy(wanted, ({ kind }) => kind);
    const jobs = scraped.map(({ metric }) => ({
      job_name: metric,
      metrics_path: `/${metric}`,
      honor_labels: metric === 'federated',
      scrape_interval: `${world.oneOf([1, 1, 2]) * intervalMs}ms`,
      static_configs: [{ targets: [`${world.oneOf(['a', 'a', 'b'])}:80`] }],
    }));
    const groups = recorded.map(({ metric, input }) => ({
      name: metric,
      interval: `${intervalMs}ms`,
      rules: [{ record: metric, expr: `count(${input?.metric}) or vector(0)` }],
    }));
    await during(async () => {
      cluster.note(`====== configure ${JSON.stringify(jobs)} ${recorded.map(({ metric }) => metric)}`);
      for (const source of wanted) if (!isConfigured(source)) source.due.push([this.#nowMs, Infinity]);
      const fromMs = this.#nowMs;
      await cluster.reload({ sections: { scrape_configs: jobs }, rules: JSON.stringify({ groups }) });
      for (const { job_name: job, static_configs } of jobs) {
        const [target, next] = [this.#targets.get(job), String(static_configs[0]?.targets[0])];
        if (target !== undefined && target !== next)
          this.#replaced.push({ job, target, fromMs, untilMs: this.#nowMs });
        this.#targets.set(job, next);
      }
    });
    await cluster.whole();
    for (const source of this.#sources)
      if (isConfigured(source) && !wanted.includes(source)) (source.due.at(-1) as Span)[1] = this.#nowMs;
    await this.#pushBacklog();
    await cluster.pause(settleMs);
    await this.#pushBacklog();
  }

  async #pushBacklog(): Promise<void> {
    const { cluster, world } = this.#clients;
    const labels = Labels.fromRecord({ __name__: 'pushed', job: 'sender', instance: 'a:80' });
    const builder = new WriteBatchBuilder();
    for (; this.#pushedMs <= this.#nowMs; this.#pushedMs += intervalMs)
      builder.add(labels, this.#pushedMs, 1);
    const batch = builder.finish();
    await cluster.until('the backlog is stored', async () => {
      const outcome = await world
        .oneOf(cluster.withData)
        .ingest(batch)
        .catch(() => undefined);
      return outcome?.unavailable === 0;
    });
  }

  /** Waits for a result that has no warnings other than those of gaps. */
  async #read(
    { metric }: Pick<Source, 'metric'>,
    [fromMs, toMs]: Span,
  ): Promise<{ timesMs: number[]; gaps: string[] }> {
    const { cluster, world } = this.#clients;
    const found = { timesMs: [] as number[], gaps: [] as string[] };
    const range = { startMs: toMs, endMs: toMs, stepMs: 1, instant: true };
    await cluster.until(`a result for ${metric}`, async () => {
      const node = world.oneOf(cluster.withData);
      const response = await node.answer(`${metric}[${toMs - fromMs}ms]`, range).catch(() => undefined);
      if (response === undefined) return false;
      const { result } = response.data as { result: Series[] };
      found.timesMs = result.flatMap(({ values }) => values.map(([time]) => Math.round(time * 1000)));
      found.gaps = [...(response.warnings ?? [])];
      return found.gaps.every((text) => text.includes('see gap'));
    });
    return found;
  }

  /** The times without samples while the source was due. Undefined if it has no sample at all. */
  async #holesOf(source: Source): Promise<Span[] | undefined> {
    const nowMs = this.#nowMs;
    const { timesMs } = await this.#read(source, [this.#startMs, nowMs]);
    if (timesMs.length === 0) return undefined;
    return source.due.flatMap(([fromMs, toMs]) => holesIn(timesMs, [fromMs, Math.min(toMs, nowMs)]));
  }

  /** The times in which a replaced target was still due, and has no samples. Its successor's samples hide them in `#holesOf`. */
  async #holesOfReplaced({ metric }: Source): Promise<Span[]> {
    const holes: Span[] = [];
    for (const { target, fromMs, untilMs } of this.#replaced.filter(({ job }) => job === metric)) {
      const series = { metric: `${metric}{instance="${target}"}` };
      const { timesMs } = await this.#read(series, [this.#startMs, untilMs]);
      holes.push(...holesIn(timesMs, [this.#startMs, untilMs]).filter(([, b]) => b >= fromMs));
    }
    return holes;
  }

  async #check(source: Source): Promise<void> {
    const { cluster, world } = this.#clients;
    const { metric, kind, input } = source;
    const holes = await this.#holesOf(source);
    if (holes === undefined) return;
    const whole: Span = [this.#startMs, this.#nowMs];
    // Any job may have exposed an unknown metric during its gap.
    const ofJob = input === undefined ? holes : ((await this.#holesOf(input)) ?? [whole]);
    const unscraped = [...ofJob, ...(await this.#holesOfReplaced(input ?? source))];
    const starts = Array.from({ length: windows }, () => Math.floor(world.between(...whole)));
    for (const [fromMs, toMs] of [whole, ...starts.map((ms): Span => [ms, ms + windowMs])]) {
      const { gaps } = await this.#read(source, [fromMs, toMs]);
      for (const text of gaps) {
        const isOfScrapes = text.includes(describeGap({ cause: 'not_scraped' }));
        const reasons = isOfScrapes ? unscraped : kind === 'recorded' ? holes : [];
        if (!reasons.some(([a, b]) => a - mergedMs <= toMs && b + mergedMs >= fromMs))
          cluster.fault(`${metric} missed nothing from ${fromMs} to ${toMs}, but warns: ${text}`);
      }
      if (gaps.length === 0) this.#clients.count(`complete ${kind} results`);
    }
    for (const [fromMs, toMs] of holes.filter(([a, b]) => b - a > holeMs.most)) {
      const middleMs = Math.floor((fromMs + toMs) / 2);
      if ((await this.#read(source, [middleMs, middleMs + windowMs])).gaps.length === 0)
        cluster.fault(`${metric} has no samples from ${fromMs} to ${toMs}, and no warning`);
      this.#clients.count(`warned ${kind} results`);
    }
  }
}
