/** Two teams' jobs with an incident that began three minutes ago: one of the shop's pods fails checkouts. */
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { seededRandom } from '../../../src/lib/base/index.ts';
import type { SeriesColumns } from '../../../src/lib/model/index.ts';
import { seriesOf } from '../../../src/query/explore/testing/series.ts';
import { batchOf } from '../explore/write_series.ts';

/** The samples reach this far into the future, so that the series do not end while the test runs. */
const aheadMinutes = 9;
const incidentMinutes = aheadMinutes + 3;

export function shopHistory(nowMs: number): Uint8Array<ArrayBuffer> {
  const random = seededRandom(1);
  const timing = { endMs: nowMs + aheadMinutes * 60_000, minutes: 85 };
  const series: SeriesColumns[] = [];
  const noisy = (level: number, ago: number): number =>
    level * (1 + 0.15 * Math.sin(ago / 1.3) + 0.1 * random.next());
  const gauge = (selector: string, levelAt: (ago: number) => number): void =>
    void series.push(seriesOf(selector, (ago) => noisy(levelAt(ago), ago), timing));
  const counter = (selector: string, rateAt: (ago: number) => number, hasNoise = true): void => {
    let total = 100_000;
    const next = (ago: number): number => {
      total += 15 * (hasNoise ? noisy(rateAt(ago), ago) : rateAt(ago));
      return total;
    };
    series.push(seriesOf(selector, next, timing));
  };
  for (let pod = 1; pod <= 6; pod++) {
    const target = `job="shop", team="shop", instance="web-${pod}"`;
    const during =
      (usual: number, broken: number, isHit = true) =>
      (ago: number) =>
        pod === 4 && isHit && ago < incidentMinutes ? broken : usual;
    series.push(seriesOf(`up{${target}}`, () => 1, timing));
    for (const route of ['/', '/search', '/checkout']) {
      counter(
        `shop_requests_total{${target}, route="${route}", code="200"}`,
        during(20, 14, route === '/checkout'),
      );
      counter(
        `shop_requests_total{${target}, route="${route}", code="500"}`,
        during(0.2, 6, route === '/checkout'),
      );
    }
    counter(`shop_latency_seconds_count{${target}}`, () => 60, false);
    counter(`shop_latency_seconds_sum{${target}}`, during(6, 14));
    for (const [le, usual, broken] of [
      ['0.1', 40, 20],
      ['0.5', 59, 50],
      ['+Inf', 60, 60],
    ] as const)
      counter(`shop_latency_seconds_bucket{${target}, le="${le}"}`, during(usual, broken), false);
    counter(`shop_sent_bytes_total{${target}}`, () => 3e6);
    gauge(`process_resident_memory_bytes{${target}}`, () => 2e8 + 1e7 * pod);
    for (let queue = 10; queue < 34; queue++)
      gauge(`shop_worker_${queue}_queue_length{${target}}`, () => queue);
  }
  gauge('vault_gold_bars{job="bank", team="bank", instance="vault-1"}', (ago) =>
    ago < incidentMinutes ? 5 : 900,
  );
  return encodeRemoteWrite(batchOf(series));
}
