import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { RequestSchema } from '../../../../proto/gen/io/prometheus/write/v2/types_pb.ts';
import { emptyTable } from '../../../cluster/index.ts';
import {
  cutWrite,
  cutWrite2,
  type PartChoice,
  RemoteRequestError,
  uncompressWrite,
} from '../../../formats/remote/index.ts';
import { encodeOtlp } from '../../../formats/remote/otlp/testing/encode.ts';
import { RandomOtlp } from '../../../formats/remote/otlp/testing/requests.ts';
import { pushedBody } from '../../../formats/remote/testing/pushed_bodies.ts';
import { seededRandom } from '../../../lib/base/index.ts';
import { parsePolicy } from '../../policy/index.ts';
import { Placer } from '../batch_split.ts';
import { Decoders, type SenderRules } from './decoders.ts';
import { canPlaceAsSent, PartPlacement } from './part_placement.ts';

const table = {
  ...emptyTable(4),
  placement: { since: 1, jobs: [{ job: 'b', labels: ['pod', 'tenant'], mixedUntilMs: 0 }] },
};
const decoders = new Decoders(() => 1e9, { table });
const { cutOtlp } = await decoders.loadOtlp();
const runs = { seed: 1, numRuns: 100 };
const decode = (rules: SenderRules, bytes: Uint8Array) =>
  decoders.decodeUncached({ rules, key: '' }, bytes).decoded;

function cut(rules: SenderRules, bytes: Uint8Array, choice: PartChoice) {
  if ('rules' in rules) return cutOtlp(bytes, choice);
  return (rules.protocol === 1 ? cutWrite : cutWrite2)(bytes, choice);
}

/** This worker has shard 0, and each other shard has its own worker. */
function partsOf(rules: SenderRules, bytes: Uint8Array) {
  const placement = new PartPlacement(table, rules, (_, shard) => (shard === 0 ? undefined : `${shard}`));
  return Array.from(cut(rules, bytes, placement), ([part, ofPart]) => ({
    shard: placement.destinations.get(part)?.shards[0] ?? 0,
    ...decode(rules, ofPart),
  }));
}

function contentOf(read: () => readonly ReturnType<typeof decode>[], hasMetadata = true) {
  try {
    const lines = read().flatMap(
      ({ rejected, batch: { series, refs, exemplars = [], metadata = [], ...columns } }) => [
        ...new Array(rejected).fill('rejected'),
        ...Array.from(
          refs,
          (ref, at) =>
            `${series.at(ref)} ${columns.timestamps[at]} ${columns.values[at]} ${columns.histograms?.has(at) === true}`,
        ),
        ...exemplars.map(({ ref, labels, value }) => `${series.at(ref)} # ${labels} ${value}`),
        ...(hasMetadata ? metadata.map((one) => JSON.stringify(one)) : []),
      ],
    );
    return lines.sort();
  } catch (error) {
    assert.ok(error instanceof RemoteRequestError, error as Error);
    return 'unreadable';
  }
}

function assertSameContent(rules: SenderRules, bytes: Uint8Array, hasMetadata = true) {
  assert.deepEqual(
    contentOf(() => partsOf(rules, bytes), hasMetadata),
    contentOf(() => [decode(rules, bytes)], hasMetadata),
  );
}

const text = fc.constantFrom('a', 'b', 'job', 'é'.repeat(80));
const someSeries = fc.array(
  fc.record(
    {
      pod: text,
      job: text,
      __name__: text,
      instance: text,
      replica: text,
      tenant: text,
      zone: fc.constantFrom('', 'z'),
      __unit__: text,
    },
    { requiredKeys: ['__name__'] },
  ),
  { maxLength: 30, size: 'max' },
);
const someRules = fc.record(
  {
    protocol: fc.constantFrom(1, 2),
    zeroSamples: fc.boolean(),
    tenant: fc.constant({ label: 'tenant', value: 'shop' }),
    extraLabels: fc.subarray([
      ['pod', 'extra'],
      ['team', 'pay'],
      ['zone', ''],
    ] as [string, string][]),
    replicaLabel: fc.constant('replica'),
  },
  { requiredKeys: ['protocol', 'zeroSamples'] },
);

test("each series of a remote write goes to its shard's worker, and the parts of a sound or damaged one say what it says", async () => {
  const property = fc.property(someRules, someSeries, fc.nat(), (rules, series, damage) => {
    const bytes = uncompressWrite(pushedBody(rules.protocol, series, 1_000), 1e6);
    for (const { shard, batch } of partsOf(rules, bytes))
      for (const labels of batch.series) assert.equal(new Placer(table).shardOf(labels), shard, `${labels}`);
    assertSameContent(rules, bytes);
    assertSameContent(
      rules,
      bytes.map((byte, at) => (at === damage % bytes.length ? byte ^ (1 << (damage % 8)) : byte)),
    );
  });
  await fc.assert(property, runs);
});

test('the parts of remote write 2.0 keep the symbols of exemplars and metadata, and lack those that the request lacks', async () => {
  const symbols = ['', '__name__', 'instance', ...Array.from({ length: 200 }, (_, i) => `s${i}`)];
  const ref = fc.nat(symbols.length + 5);
  const series = fc.record({
    labelsRefs: fc.tuple(fc.constant(1), ref, fc.constant(2), ref),
    samples: fc.array(fc.constant({ value: 1, timestamp: 5n }), { maxLength: 2 }),
    histograms: fc.array(fc.constant({ timestamp: 6n }), { maxLength: 1 }),
    exemplars: fc.array(fc.record({ labelsRefs: fc.tuple(ref, ref), value: fc.nat(9) }), { maxLength: 2 }),
    metadata: fc.record({
      type: fc.constantFrom(0, 1, 3),
      helpRef: ref,
      unitRef: fc.oneof(fc.constant(0), ref),
    }),
  });
  const property = fc.property(fc.array(series), (timeseries) =>
    assertSameContent(
      { protocol: 2, zeroSamples: false },
      toBinary(RequestSchema, create(RequestSchema, { symbols, timeseries })),
    ),
  );
  await fc.assert(property, runs);
});

test('the parts of an OTLP request have its samples', () => {
  let mostParts = 0;
  for (let seed = 0; seed < 20; seed++) {
    const otlp = new RandomOtlp(seededRandom(seed));
    const rules = { rules: otlp.rules(), ...otlp.sender() };
    const bytes = Buffer.concat([encodeOtlp(otlp.request()), encodeOtlp(otlp.request())]);
    assertSameContent(rules, bytes, false);
    mostParts = Math.max(mostParts, partsOf(rules, bytes).length);
  }
  assert.ok(mostParts > 1);
});

test('series that relabeling may merge are decoded by one worker', () => {
  const rulesOf = (rule: string) => ({
    relabeling: parsePolicy(`write_relabel_configs: [${rule}]`, '').writeRelabelConfigs,
  });
  for (const [rule, expected] of [
    ['{action: drop, source_labels: [job], regex: a}', true],
    ['{action: labeldrop, regex: pod}', true],
    ['{action: labelkeep, regex: __name__|job|instance}', true],
    ['{source_labels: [job], target_label: team}', true],
    ['{action: labeldrop, regex: inst.*}', false],
    ['{action: labelkeep, regex: __name__|job}', false],
    ['{action: labelmap, regex: exported_(.*)}', false],
    ['{source_labels: [pod], target_label: job}', false],
    ['{source_labels: [pod], target_label: $1}', false],
  ] as const)
    assert.equal(canPlaceAsSent(rulesOf(rule)), expected, rule);
  const bytes = uncompressWrite(
    pushedBody(
      1,
      [...'abcdefgh'].map((pod) => ({ __name__: 'm', pod })),
      1,
    ),
    1e6,
  );
  const parts = partsOf(
    { protocol: 1, zeroSamples: false, ...rulesOf('{action: labeldrop, regex: pod}') },
    bytes,
  );
  assert.deepEqual(
    parts.map(({ relabeled }) => relabeled?.collidingSamples),
    [7],
  );
});

test('the caches of all senders stay within one budget', () => {
  const budgetBytes = 300_000;
  const bounded = new Decoders(() => budgetBytes, { table });
  let mostBytes = 0;
  for (let request = 0; request < 80; request++) {
    const consumer = `tenant-${request >> 3}`;
    const series = Array.from({ length: 100 }, (_, i) => ({ __name__: 'm', id: `${request}-${i}` }));
    const rules = { protocol: 2, zeroSamples: false, consumer } as const;
    bounded.decode({ key: consumer, rules }, uncompressWrite(pushedBody(2, series, 1), 1e6));
    mostBytes = Math.max(mostBytes, bounded.heldBytes);
  }
  assert.ok(mostBytes > 0.8 * budgetBytes && mostBytes <= 1.25 * budgetBytes, `${mostBytes}`);
});
