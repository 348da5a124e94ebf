/** Chooses the time range of a comparison. */
import { formatDuration } from '../../lib/model/index.ts';
import { firstScrapeMs, lastSharedMs } from './own_scrapes.ts';
import { both, type Pair, type Server } from './server.ts';
import { type Period, timeText } from './setting.ts';

export interface PeriodWish {
  readonly startMs: number | undefined;
  readonly endMs: number | undefined;
  readonly isExact: boolean;
  readonly scrapeIntervalMs: number;
  readonly lagMs: number;
  /** The jobs of each server's targets. */
  readonly scrapedJobs: Pair<ReadonlySet<string>>;
}

const rangeMsDefault = 30 * 60_000;
const stepsMax = 60;
/** Fewer steps tell no difference from noise. */
const judgedStepsMin = 5;

async function nowOf(server: Server): Promise<number> {
  type Point = [number, string];
  const [first] = (await server.get<{ result: Point | [{ value: Point }] }>('query', { query: 'time()' }))
    .result;
  // VictoriaMetrics returns a vector where Prometheus returns a scalar.
  return (typeof first === 'number' ? first : first.value[0]) * 1000;
}

const stepOf = (rangeMs: number, minMs: number): number =>
  Math.max(minMs, Math.ceil(rangeMs / stepsMax / 1000) * 1000);

export async function choosePeriod(
  servers: Pair<Server>,
  wish: PeriodWish,
): Promise<Period & { notes: string[] }> {
  const { startMs: start, isExact, scrapeIntervalMs, lagMs } = wish;
  const nowMs = Math.floor(Math.min(...(await both(servers, nowOf))) / 1000) * 1000;
  // The newest samples may have reached only one of the servers.
  const endMs = wish.endMs ?? nowMs - lagMs;
  let startMs = start ?? endMs - rangeMsDefault;
  if (startMs >= endMs)
    throw new Error(`--start ${timeText(startMs)} is not before the end, ${timeText(endMs)}`);
  const notes: string[] = [];
  const searched = { startMs, endMs, stepMs: stepOf(endMs - startMs, 1_000) / 2 };
  const sharedMs = isExact ? undefined : await lastSharedMs(servers, searched, wish.scrapedJobs);
  const shared = `the samples up to about ${timeText(Math.ceil((sharedMs ?? 0) / 1000) * 1000)} are the same on both servers, as after an import`;
  if (sharedMs !== undefined) {
    // The import ended before the next step, and its last samples stay visible until a new scrape replaces them.
    const afterMs = sharedMs + searched.stepMs;
    const [a, b] = await both(servers, (server) => firstScrapeMs(server, searched, afterMs));
    startMs = Math.ceil(Math.max(a ?? endMs, b ?? endMs) / 1000) * 1000 + 2 * lagMs;
    notes.push(`The range is shortened to what each server scraped itself, because ${shared}`);
  } else if (start === undefined && !isExact) {
    const firsts = await both(servers, (server) => firstScrapeMs(server, searched));
    const [a = startMs, b = startMs] = firsts;
    if (Math.max(a, b) > startMs) {
      // Targets and rules begin one after another, and a rate needs some samples.
      startMs = Math.ceil(Math.max(a, b) / 1000) * 1000 + 2 * lagMs;
      notes.push(
        `The range is shortened, because both servers have scrapes only from ${timeText(Math.max(a, b))}`,
      );
    } else if ((firsts[0] === undefined) !== (firsts[1] === undefined))
      notes.push(`${firsts[0] === undefined ? 'A' : 'B'} has no scrapes in this range`);
  }
  const stepMs = stepOf(endMs - startMs, scrapeIntervalMs);
  const neededMs = (2 * Math.ceil(lagMs / stepMs) + judgedStepsMin) * stepMs;
  if (!isExact && endMs - startMs < neededMs) {
    const more = formatDuration(Math.ceil((neededMs - (endMs - startMs)) / 1000) * 1000);
    if (sharedMs !== undefined) {
      const advice = wish.endMs === undefined ? `try again in ${more}` : 'choose a later --end';
      throw new Error(
        `${shared}, and too few were scraped since; ${advice}, or compare the import with --exact and --end`,
      );
    }
    throw new Error(
      start === undefined
        ? `the servers have not been scraping side by side for long enough; try again in ${more}`
        : `the time range is too short to tell differences from scrape offsets; add ${more}`,
    );
  }
  return { startMs, endMs, stepMs, notes };
}
