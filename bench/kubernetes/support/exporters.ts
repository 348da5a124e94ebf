/** Serves all targets of the cluster on one port, in the text format. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzip } from 'node:zlib';
import type { Target } from './cluster.ts';
import type { Work } from './programs.ts';
import { type Series, tickOf, valueAt } from './series.ts';

const valueBytesMax = 25;

/** An exposition without the values that change. */
interface Template {
  readonly text: Buffer;
  readonly gaps: readonly { readonly at: number; readonly series: Series; readonly firstTick: number }[];
  readonly endTick: number;
}

export function familyOf({ name, kind }: Series): string {
  const histogram = /^(.*_seconds)_(bucket|sum|count)$/.exec(name)?.[1];
  return histogram === undefined
    ? `${name} ${kind === 'counter' ? kind : 'gauge'}`
    : `${histogram} histogram`;
}

function templateOf(target: Target, tick: number): Template {
  const units = target.slots.map((slot) => slot(tick));
  const all = units.flatMap(({ series, firstTick }) => series.map((one) => ({ series: one, firstTick })));
  const gaps: Template['gaps'][number][] = [];
  let text = '';
  for (const [family, members] of Map.groupBy(all, ({ series }) => familyOf(series))) {
    text += `# TYPE ${family}\n`;
    for (const { series, firstTick } of members) {
      const labels = Object.entries(series.labels).map(([name, value]) => `${name}="${value}"`);
      text += labels.length === 0 ? `${series.name} ` : `${series.name}{${labels.join()}} `;
      if (series.kind === 'constant' || series.size === 0) text += series.size;
      else gaps.push({ at: text.length, series, firstTick });
      text += '\n';
    }
  }
  return {
    text: Buffer.from(text, 'latin1'),
    gaps,
    endTick: Math.min(...units.map(({ endTick }) => endTick)),
  };
}

function filled({ text, gaps }: Template, tick: number): Buffer {
  const body = Buffer.allocUnsafe(text.length + gaps.length * valueBytesMax);
  let [length, from] = [0, 0];
  for (const { at, series, firstTick } of gaps) {
    length += text.copy(body, length, from, at);
    length += body.write(String(valueAt(series, tick - firstTick)), length, 'latin1');
    from = at;
  }
  return body.subarray(0, length + text.copy(body, length, from));
}

export interface Exporters {
  readonly scrapeConfigs: Work['scrapeConfigs'];
  close(): void;
}

export async function serveTargets(targets: readonly Target[]): Promise<Exporters> {
  const templates = targets.map((target) => templateOf(target, tickOf(Date.now())));
  const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
    const index = Number(request.url?.slice(1));
    const [target, known] = [targets[index], templates[index]];
    if (target === undefined || known === undefined) return void response.writeHead(404).end();
    const tick = tickOf(Date.now());
    const template = tick < known.endTick ? known : templateOf(target, tick);
    templates[index] = template;
    const body = filled(template, tick);
    response.setHeader('content-type', 'text/plain; version=0.0.4');
    // In a real cluster, kube-state-metrics is the only one of these exporters that does not compress by default.
    if (target.labels.job === 'kube-state-metrics') response.writeHead(200).end(body);
    else
      gzip(body, { level: 1 }, (_, bytes) =>
        response.writeHead(200, { 'content-encoding': 'gzip' }).end(bytes),
      );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const configs = targets.map(({ labels }, i) => ({
    targets: [address],
    labels: { ...labels, __metrics_path__: `/${i}` },
  }));
  return {
    scrapeConfigs: Array.from(
      Map.groupBy(configs, ({ labels }) => labels.job),
      ([job, own]) => ({ job_name: job, honor_labels: true, static_configs: own }),
    ),
    close: () => server.close().closeAllConnections(),
  };
}
