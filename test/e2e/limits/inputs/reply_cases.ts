/** Replies that become far larger than they are, from the servers that a node calls. */
import { gzipSync } from 'node:zlib';
import { snappyCompress } from '../../../../src/lib/base/index.ts';
import { delimited, field, join, list, nested, type Part, repeated, times } from './encodings.ts';

export interface Replier {
  /** The configuration that makes a node call `address`. */
  readonly config: (address: string) => object;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Part;
}

/** `expected` is for the node's targets, its status, and the result of a query. */
export type ReplyCase = readonly [
  name: string,
  make: (about: (size: number) => number) => Replier,
  expected: RegExp,
];

const gzipped = (type: string, body: Part): Omit<Replier, 'config'> => ({
  headers: { 'content-type': type, 'content-encoding': 'gzip' },
  body: gzipSync(body, { level: 1 }),
});

/** The job's name differs between cases, so that none sees the errors of another. */
const job = (settings: (address: string) => object) => (address: string) => ({
  scrape_configs: [{ job_name: address, scrape_interval: '1h', scrape_timeout: '1m', ...settings(address) }],
});

const scraped = (body: Part, settings: object = {}, type = 'text/plain; version=0.0.4'): Replier => ({
  config: job((address) => ({
    scrape_interval: '3s',
    scrape_timeout: '3s',
    static_configs: [{ targets: [address] }],
    ...settings,
  })),
  ...gzipped(type, body),
});
const scrapedProtobuf = (...family: Part[]): Replier =>
  scraped(
    delimited(field(1, 'a'), ...family),
    {},
    'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
  );

const discovered = (kind: string, key: string, type: string, body: Part, more: object = {}): Replier => ({
  config: job((address) => ({ [`${kind}_sd_configs`]: [{ [key]: `http://${address}`, ...more }] })),
  ...gzipped(type, body),
});
const json = 'application/json';

const remoteRead = (body: Uint8Array): Replier => ({
  config: (address) => ({ remote_read: [{ url: `http://${address}`, read_recent: true }] }),
  headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
  body: snappyCompress(body),
});

const doubled = times(40, () => ({ source_labels: ['v', 'v'], target_label: 'v', replacement: '$1$1' }));
const mapped = times(40, (i) => ({ action: 'labelmap', regex: '(v.*)', replacement: `\${1}_${i}` }));
const tooLarge = /would take more than \d+ bytes of memory/;
const tooDeep = /nested more than 500 levels/;

export const replyCases: readonly ReplyCase[] = [
  [
    'a scraped series with many labels',
    (about) => scraped(join('a{', repeated('a="",', about(8e6)), '} 1\n')),
    /more than 4096 labels/,
  ],
  [
    'a scraped series with a long label',
    (about) => scraped(join('a{v="', repeated('\\\\', about(20e6)), '"} 1\n')),
    /more than 1048576 characters/,
  ],
  [
    'a scraped family of empty metrics',
    (about) => scrapedProtobuf(repeated(field(4), about(20e6))),
    tooLarge,
  ],
  [
    'a scraped metric of empty labels',
    (about) => scrapedProtobuf(field(4, repeated(field(1), about(20e6)))),
    /a metric is larger than \d+ bytes/,
  ],
  [
    'relabeling that doubles a label',
    () => scraped('a{v="x"} 1\n', { metric_relabel_configs: doubled }),
    /more than 1048576 characters/,
  ],
  [
    'relabeling that doubles all labels',
    () => scraped('a{v="x"} 1\n', { metric_relabel_configs: mapped }),
    /more than 4096 labels/,
  ],
  [
    'HTTP discovery with nested lists',
    (about) => discovered('http', 'url', json, nested(about(10e6))),
    tooDeep,
  ],
  [
    'HTTP discovery with many targets',
    (about) => discovered('http', 'url', json, join('[{"targets":', list('""', about(8e6)), '}]')),
    tooLarge,
  ],
  [
    'HTTP discovery with many groups',
    (about) => discovered('http', 'url', json, list('{"targets":[]}', about(2e6))),
    tooLarge,
  ],
  [
    "a provider's list of empty objects",
    (about) => discovered('docker', 'host', json, list('{}', about(8e6))),
    tooLarge,
  ],
  [
    "a provider's reply of 120 MB",
    (about) => discovered('docker', 'host', json, repeated(' ', about(130e6))),
    tooLarge,
  ],
  [
    "a provider's XML of empty elements",
    (about) =>
      discovered(
        'eureka',
        'server',
        'text/xml',
        join('<applications>', repeated('<a/>', about(5e6)), '</applications>'),
      ),
    tooLarge,
  ],
  [
    'remote storage with empty series',
    (about) => remoteRead(field(1, repeated(field(1), about(10e6)))),
    tooLarge,
  ],
  [
    'remote storage with empty samples',
    (about) => remoteRead(field(1, field(1, repeated(field(2), about(15e6))))),
    tooLarge,
  ],
];

/** The response of a Prometheus that scrapes so many pods: 2.6 KB for each. */
export function listedPods(count: number): Buffer {
  const discoveredLabels = Object.fromEntries(
    times(36, (i) => [`__meta_kubernetes_pod_label_app_kubernetes_io_${i}`, 'value-of-pod-#']),
  );
  const labels = { job: 'pods', instance: 'pod-#' };
  const pod = JSON.stringify({ discoveredLabels, labels, scrapePool: 'pods', health: 'up' });
  const pods = times(count, (i) => pod.replaceAll('#', String(i)));
  return join('{"status":"success","data":{"activeTargets":[', pods.join(), '],"droppedTargets":[]}}');
}
