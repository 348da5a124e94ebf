/** Metrics of a worker's heads, collected on each scrape. */
import { Gauge, type Registry } from '../../lib/base/index.ts';
import type { StoreDirectory } from '../tsdb/index.ts';

type Times = ReturnType<StoreDirectory['headTimes']>;

/** What Prometheus shows of a head without samples. */
const endOfTime = 2 ** 63;

export function registerHeadMetrics(registry: Registry, stores: () => Iterable<StoreDirectory>): void {
  const gauge = (
    name: string,
    help: string,
    aggregator: 'min' | 'max',
    time: (times: Times) => number,
  ): void => {
    const valueMs = (): number =>
      Math[aggregator](...Array.from(stores(), (store) => time(store.headTimes())));
    const isSeconds = name.endsWith('_seconds');
    new Gauge({
      name,
      help,
      aggregator,
      registers: [registry],
      collect() {
        const timeMs = valueMs();
        if (Number.isFinite(timeMs)) this.set(isSeconds ? timeMs / 1000 : timeMs);
        else this.set(timeMs > 0 ? endOfTime : -endOfTime);
      },
    });
  };
  const [minHelp, maxHelp] = ['Time of the oldest sample in memory', 'Time of the newest sample in memory'];
  gauge('prometheus_tsdb_head_min_time', `${minHelp}, in milliseconds.`, 'min', ({ minMs }) => minMs);
  gauge('prometheus_tsdb_head_min_time_seconds', `${minHelp}.`, 'min', ({ minMs }) => minMs);
  gauge('prometheus_tsdb_head_max_time', `${maxHelp}, in milliseconds.`, 'max', ({ maxMs }) => maxMs);
  gauge('prometheus_tsdb_head_max_time_seconds', `${maxHelp}.`, 'max', ({ maxMs }) => maxMs);
}
