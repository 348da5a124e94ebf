/**
 * What access control, tenants and pairs of senders cost. One node takes 30,000 series in requests of 2,000 samples, and
 * then runs two queries over them, in each of three setups. The nodes run side by side and take turns, and the first
 * quarter of the rounds is not measured. TORCHRING_BENCH_SERIES gives another size.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import { freePorts } from '../../src/lib/base/testing/peer.ts';
import { Labels, WriteBatchBuilder } from '../../src/lib/model/index.ts';
import { sha256 } from '../../src/server/access/index.ts';
import type { Figure } from '../figure.ts';
import { torchringNode } from '../peers/peer.ts';
import { type PeerProcess, startProcess } from '../peers/process.ts';

const series = Number(process.env['TORCHRING_BENCH_SERIES'] ?? 30_000);
const requestSeries = 2_000;
const rounds = 60;
const queryRounds = 120;
const intervalMs = 15_000;
const queries = ['sum by (job) (rate(requests_total[5m]))', 'requests_total{instance="7"}'];

interface Setup {
  readonly files: Readonly<Record<string, string>>;
  readonly headers: (role: string) => Record<string, string>;
  readonly senders: readonly string[];
}

const user = (role: string): string =>
  `{name: ${role}, token_sha256: "${sha256(role)}", role: ${role}, tenants: [eu], selectors: ['{team="shop"}']}`;
const plain: Setup = { files: {}, headers: () => ({}), senders: [''] };
const secured: Setup = {
  files: {
    'web.access.file': `users: [${user('viewer')}, ${user('writer')}]`,
    'policy.file': 'tenants: {label: tenant}',
  },
  headers: (role) => ({ authorization: `Bearer ${role}`, 'x-scope-orgid': 'eu' }),
  senders: [''],
};
const pair: Setup = {
  ...plain,
  files: { 'policy.file': 'ha_senders: {replica_label: __replica__}' },
  senders: ['a', 'b'],
};

async function start(root: string, setup: Setup): Promise<PeerProcess> {
  const directory = await mkdtemp(join(root, 'node-'));
  const [port = 0] = await freePorts(1);
  const flags = await torchringNode.flags(join(directory, 'data'), port);
  for (const [flag, text] of Object.entries(setup.files)) {
    await writeFile(join(directory, flag), text);
    flags.push(`--${flag}=${join(directory, flag)}`);
  }
  return startProcess({ ...torchringNode, flags, port, logFile: join(directory, 'log') });
}

function requestsOf(sender: string): (timeMs: number) => Uint8Array[] {
  const labels = Array.from({ length: series }, (_, i) =>
    Labels.fromRecord({
      __name__: 'requests_total',
      __replica__: sender,
      team: 'shop',
      job: `job-${i % 7}`,
      instance: String(Math.floor(i / 700)),
      path: `/api/${i % 700}`,
    }),
  );
  return (timeMs) =>
    Array.from({ length: Math.ceil(series / requestSeries) }, (_, request) => {
      const builder = new WriteBatchBuilder();
      for (const one of labels.slice(request * requestSeries, (request + 1) * requestSeries))
        builder.add(one, timeMs, Math.floor(timeMs / 1000) % 1_000_000);
      return encodeRemoteWrite(builder.finish());
    });
}

/** Retries while the policy is not in force yet. */
async function send(url: string, init: RequestInit): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const response = await fetch(url, init);
    const text = await response.text();
    if (response.ok && !text.includes('"result":[]')) return;
    if (response.status !== 503 || attempt === 100) throw new Error(`${url}: ${response.status} ${text}`);
    await sleep(100);
  }
}

/** The CPU seconds of each node over the measured rounds. */
async function inTurns(
  nodes: readonly PeerProcess[],
  count: number,
  round: (at: number) => Promise<void>,
): Promise<number[]> {
  let before: number[] = [];
  for (let at = 0; at < count; at++) {
    if (at === count / 4) before = nodes.map((node) => node.usage().cpuSeconds);
    await round(at);
  }
  return nodes.map((node, at) => node.usage().cpuSeconds - (before[at] ?? 0));
}

export default async function* bench(): AsyncGenerator<Figure> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-teams-'));
  const setups = [plain, secured, pair];
  const nodes = await Promise.all(setups.map((setup) => start(root, setup)));
  try {
    const requests = new Map(['', 'a', 'b'].map((sender) => [sender, requestsOf(sender)]));
    const startMs = Date.now() - rounds * intervalMs;
    const writes = await inTurns(nodes, rounds, async (round) => {
      for (const [at, { senders, headers }] of setups.entries())
        for (const [offset, sender] of senders.entries())
          for (const body of requests.get(sender)?.(startMs + round * intervalMs + offset * 6_000) ?? []) {
            const all = { ...headers('writer'), 'content-type': 'application/x-protobuf' };
            await send(`${nodes[at]?.url}/api/v1/write`, { method: 'POST', headers: all, body });
          }
    });
    const [plainBytes = 0, , pairBytes = 0] = nodes.map((node) => node.usage().residentBytes);
    const reads = await inTurns(nodes, queryRounds, async () => {
      for (const [at, { headers }] of [plain, secured].entries())
        for (const query of queries)
          await send(`${nodes[at]?.url}/api/v1/query?${new URLSearchParams({ query })}`, {
            headers: headers('viewer'),
          });
    });
    const beside = (figure: string, [peerValue = 0, ...others]: number[], at: number): Figure => ({
      figure,
      value: others[at] ?? 0,
      unit: 'CPU s',
      peer: 'plain',
      peerValue,
    });
    yield beside('remote write with a token, a selector and a tenant', writes, 0);
    yield beside('queries with a token, a selector and a tenant', reads, 0);
    yield beside('remote write from a pair of senders', writes, 1);
    yield {
      figure: 'additional memory for a pair',
      value: (pairBytes - plainBytes) / series,
      unit: 'bytes/series',
    };
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(root, { recursive: true, force: true });
  }
}
