/** The node exporter: runs the selected collectors, each isolated from the failures of the others. */
import { errorText } from '../../../lib/base/index.ts';
import { parseGoDuration } from '../../../lib/config/index.ts';
import { type Exporter, HttpError } from '../exporter.ts';
import { Exposition } from '../exposition.ts';
import { collectorFlags } from '../flags.ts';
import { SharedCalls, stopwatch } from '../timing.ts';
import type { Collector, Host } from './collector.ts';
import { nodeFlags, unsupportedCollectors } from './flags.ts';
import { linuxCollectors } from './linux.ts';
import { portableCollectors } from './portable.ts';

const available = process.platform === 'linux' ? linuxCollectors : portableCollectors;
const unsupported = [
  ...unsupportedCollectors,
  ...Object.keys(linuxCollectors).filter((name) => !(name in available)),
];
/** A collector gets this much longer than a mount, so that the filesystem collector can report a hung one. */
const timeoutMarginMs = 1_000;
/** These mean that the machine has no such data. */
const noDataCodes: readonly unknown[] = ['ENOENT', 'ENOTSUP'];

/** Starts a collection, and resolves with the function that adds its outcome to a scrape. */
type Run = () => Promise<(out: Exposition) => void>;

function isolate(name: string, collector: Collector, host: Host): Run {
  const collect = collector(host);
  const timeoutMs =
    host.flags.parsed('collector.filesystem.mount-timeout', parseGoDuration) + timeoutMarginMs;
  const calls = new SharedCalls<Exposition>(timeoutMs, 'timeout');
  const labels = { collector: name };
  return async () => {
    const elapsed = stopwatch();
    let seconds: number | undefined;
    const result = await calls
      .run(name, async () => {
        const own = new Exposition();
        try {
          const pending = collect(own);
          // Awaiting a synchronous collector would add the time of the others to its duration.
          if (pending !== undefined) await pending;
        } finally {
          seconds = elapsed();
        }
        return own;
      })
      .catch((error: unknown) => error);
    return (out) => {
      out.set(
        'node_scrape_collector_duration_seconds',
        'Duration of the collector.',
        seconds ?? elapsed(),
        labels,
      );
      out.set(
        'node_scrape_collector_success',
        'Whether the collector succeeded.',
        Number(result instanceof Exposition),
        labels,
      );
      if (result instanceof Exposition) out.merge(result, host.log);
      else {
        const level = noDataCodes.includes((result as NodeJS.ErrnoException).code) ? 'debug' : 'error';
        host.log[level]({ ...labels, err: errorText(result) }, 'Collector failed');
      }
    };
  };
}

function select(enabled: ReadonlyMap<string, Run>, query: URLSearchParams): Run[] {
  const included = query.getAll('collect[]');
  const excluded = query.getAll('exclude[]');
  if (included.length > 0 && excluded.length > 0)
    throw new HttpError(400, 'collect[] and exclude[] cannot be combined');
  for (const name of included) {
    if (!enabled.has(name))
      throw new HttpError(
        400,
        `${Object.hasOwn(available, name) ? 'disabled' : 'unsupported'} collector: ${name}`,
      );
  }
  return [...enabled]
    .filter(([name]) => (included.length > 0 ? included.includes(name) : !excluded.includes(name)))
    .map(([, run]) => run);
}

export const nodeExporter: Exporter = {
  name: 'node_exporter',
  port: 9100,
  flags: { ...nodeFlags, ...collectorFlags('collector', Object.keys(available), unsupported) },
  create(flags, log) {
    flags.rejectUnsupported('collector', unsupported, 'node_exporter');
    const path = (name: string): string => flags.text(`path.${name}`).replace(/\/+$/, '');
    const host = { proc: path('procfs'), sys: path('sysfs'), root: path('rootfs'), flags, log };
    const enabled = new Map<string, Run>();
    // Text files come last, so that a conflict costs their series and not those of another collector.
    const collectors = Object.entries(available).sort(
      ([a], [b]) => Number(a === 'textfile') - Number(b === 'textfile'),
    );
    for (const [name, collector] of collectors) {
      const flag = `collector.${name}`;
      const isEnabled = flags.isGiven(flag) ? flags.isOn(flag) : !flags.isOn('collector.disable-defaults');
      if (isEnabled) enabled.set(name, isolate(name, collector, host));
    }
    const scrapesMax = flags.number('web.max-requests') || Number.POSITIVE_INFINITY;
    let scrapes = 0;
    return {
      async collect({ query }) {
        const runs = select(enabled, query);
        if (scrapes >= scrapesMax)
          throw new HttpError(503, `Limit of concurrent requests reached (${scrapesMax}), try again later.`);
        scrapes++;
        const outcomes = await Promise.all(runs.map((run) => run()));
        scrapes--;
        const out = new Exposition();
        for (const addTo of outcomes) addTo(out);
        return out;
      },
    };
  },
};
