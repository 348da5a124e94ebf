/** The clients that must still be served: a small write and a small query each second, from the address of the load. */
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeWriteRequest } from '../../../../src/formats/remote/testing/encode_write.ts';
import { snappyCompress } from '../../../../src/lib/base/index.ts';
import { fromFlat } from '../../../../src/lib/model/index.ts';

const timeoutMs = 10_000;
const seriesPerWrite = 10;

/** Durations in milliseconds; Infinity for a request that failed. */
export type Requests = Readonly<Record<'writes' | 'queries', readonly number[]>>;

async function write(url: string, second: number): Promise<boolean> {
  // A slow request must not make the samples of the next one out of order.
  const series = Array.from({ length: seriesPerWrite }, (_, i) =>
    fromFlat(['__name__', 'small', 'instance', `small-${i}`, 'job', 'small', 'slot', `${second % 20}`]),
  );
  const timestamps = new Float64Array(seriesPerWrite).fill(Date.now());
  const request = encodeWriteRequest({
    series,
    refs: Uint32Array.from(series.keys()),
    timestamps,
    values: timestamps,
  });
  const response = await fetch(`${url}/api/v1/write`, {
    method: 'POST',
    body: new Uint8Array(snappyCompress(request)),
    signal: AbortSignal.timeout(timeoutMs),
  });
  await response.arrayBuffer();
  return response.ok;
}

async function query(url: string, targets: number): Promise<boolean> {
  const response = await fetch(`${url}/api/v1/query?query=sum(up{job="targets"})`, {
    signal: AbortSignal.timeout(timeoutMs),
  });
  const { data, warnings } = (await response.json()) as {
    data?: { result: { value: [number, string] }[] };
    warnings?: string[];
  };
  return warnings === undefined && Number(data?.result[0]?.value[1]) === targets;
}

async function timed(request: Promise<boolean>): Promise<number> {
  const beganMs = performance.now();
  return (await request.catch(() => false)) ? performance.now() - beganMs : Number.POSITIVE_INFINITY;
}

export async function smallRequests(
  urls: readonly string[],
  targets: number,
  seconds: number,
): Promise<Requests> {
  const each = (send: (url: string, second: number) => Promise<boolean>): Promise<number[]> =>
    Promise.all(
      Array.from({ length: seconds }, (_, second) =>
        sleep(second * 1000).then(() => timed(send(urls[second % urls.length] ?? '', second))),
      ),
    );
  const [writes, queries] = await Promise.all([each(write), each((url) => query(url, targets))]);
  return { writes, queries };
}
