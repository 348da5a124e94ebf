/** Expands the same templates with amtool or promtool and with Torchring. Both print the same text, or both fail. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { templateData } from '../../../../src/alerts/alertmanager/notifiers/template_data.ts';
import { NotificationTemplates } from '../../../../src/alerts/alertmanager/notifiers/templates.ts';
import { notificationPayload } from '../../../../src/alerts/alertmanager/payload.ts';
import { peerPath, skipWithoutPeers as skip } from '../../../../src/lib/base/testing/peer.ts';
import { unescapeGo } from '../../../../src/lib/model/index.ts';
import { compileTemplate, prometheusFunctions, TemplateMap } from '../../../../src/lib/template/index.ts';
import { parsePoints } from '../../../../src/tools/ruletest/series_line.ts';
import { testDirectory } from '../../../harness/nodes.ts';
import {
  absentMethods,
  common,
  dateSteps,
  everyCharacter,
  layouts,
  methodCalls,
  methods,
  printfCalls,
  scalars,
  verbs,
} from './cases.ts';

const failed = '(fails)';
const localZone = 'America/Sao_Paulo';

const run = (
  program: string,
  args: readonly string[],
): Promise<{ stdout: string; stderr: string; code?: number }> =>
  promisify(execFile)(peerPath(program), args, { maxBuffer: 1 << 28 }).catch((error) => error);

function useLocalZone(context: TestContext): void {
  const { TZ } = process.env;
  process.env['TZ'] = localZone;
  context.after(() => (TZ === undefined ? delete process.env['TZ'] : Object.assign(process.env, { TZ })));
}

/** Shows the first difference of each template, since one may print hundreds of formats. */
function assertSame(cases: readonly string[], ours: readonly string[], theirs: readonly string[]): void {
  assert.equal(theirs.length, cases.length);
  const differences = cases.flatMap((text, i) => {
    if (ours[i] === theirs[i]) return [];
    const separator = text.includes('|%') ? '|' : text.length > 1000 ? ' ' : '\0\0';
    const [parts = [], a = [], b = []] = [text, ours[i], theirs[i]].map((each) => each?.split(separator));
    const at = Math.max(
      0,
      a.findIndex((part, k) => part !== b[k]),
    );
    const shown = parts.length > 1 ? `${text.slice(0, 10)} ${parts[at]} ${text.slice(-40)}` : text;
    return [`${shown}: ours ${JSON.stringify(a[at])}, theirs ${JSON.stringify(b[at])}`.slice(0, 500)];
  });
  const summary = `${differences.length} of ${cases.length} templates differ`;
  assert.ok(differences.length === 0, [summary, ...differences.slice(0, 40)].join('\n'));
  assert.ok(theirs.filter((output) => output === failed).length < cases.length / 4);
}

test('the cases name every method that the real programs have', { skip }, () => {
  const types = Object.keys(methods).map((type) => type.replace(/^.*\./, ''));
  const symbol = new RegExp(
    `\\0(?:[a-z./]*(?:alertmanager|prometheus|model)/)?(time|template|histogram)\\.\\(\\*(${[...types, 'Alert', 'Data', 'Pair', 'sample', 'queryResult'].join('|')})\\)\\.([A-Z]\\w*)(?=\\0)`,
    'g',
  );
  const real = ['amtool', 'promtool'].flatMap((program) =>
    Array.from(readFileSync(peerPath(program), 'latin1').matchAll(symbol), (match) =>
      match.slice(1).join('.'),
    ),
  );
  const listed = Object.entries(methods).flatMap(([type, own]) =>
    Object.keys(own).map((name) => `${type}.${name}`),
  );
  assert.deepEqual([...listed, ...absentMethods].sort(), [...new Set(real)].sort());
});

/** Around changes of the clocks, at the ends of months and years, and before 1970. */
const starts = [
  '2024-01-31T23:59:59.999Z',
  '2024-03-30T01:30:00.5Z',
  '2024-10-26T00:30:00Z',
  '2024-03-09T07:30:00Z',
  '2024-11-02T05:30:00Z',
  '2024-02-29T12:00:30.12Z',
  '1969-12-28T00:00:00.001Z',
  '1880-07-04T15:04:05Z',
  '2061-07-04T15:04:05Z',
];
const alerts = starts.map((start, i) => ({
  fingerprint: `f${i}`,
  labels: { alertname: 'A', a: `${i}`, Z: 'é "x"', '😀': '', '\uff5e': '<b>' },
  annotations: i === 0 ? {} : { summary: 'a\nb' },
  startsAtMs: Date.parse(start),
  endsAtMs: i === 1 ? Date.parse(start) + 5_400_000 : undefined,
  generatorUrl: 'http://monitor.test/?a=b&c',
}));
const payload = notificationPayload(
  {
    receiver: 'team',
    reason: 'first notification',
    groupKey: '',
    groupLabels: { alertname: 'A' },
    alerts,
    omitted: 0,
  },
  'http://monitor.test',
  0,
);

async function compareWithAmtool(context: TestContext, cases: readonly string[]): Promise<void> {
  useLocalZone(context);
  const start =
    '{{ $a := index .Alerts 1 }}{{ $t := $a.StartsAt }}{{ $u := (index .Alerts 0).StartsAt | tz "Asia/Tokyo" }}';
  const templates = new NotificationTemplates([], Date.now);
  const data = templateData(payload, alerts);
  const expand = async (text: string) =>
    templates.expand(start + text, 'text', data, context.signal, () => '');
  const ours = await Array.fromAsync(cases, (text) => expand(text).catch(() => failed));
  const directory = testDirectory(context);
  const [dataFile, file] = [join(directory, 'data.json'), join(directory, 'all')];
  writeFileSync(dataFile, JSON.stringify(payload));
  const separator = '<<next>>';
  const flags = [
    `--template.glob=${file}`,
    `--template.data=${dataFile}`,
    '--template.text={{ template "all" . }}',
  ];
  // One failure fails the whole run, so the halves are then tried apart.
  const render = async (texts: readonly string[]): Promise<string[]> => {
    writeFileSync(file, start + texts.map((text) => `{{ if true }}${text}{{ end }}`).join(separator));
    const { code, stdout } = await run('amtool', ['template', 'render', ...flags]);
    if (code === undefined) return stdout.split(separator);
    if (texts.length === 1) return [failed];
    const half = texts.length >> 1;
    return [...(await render(texts.slice(0, half))), ...(await render(texts.slice(half)))];
  };
  const outputs = (await render(cases.filter((_, i) => ours[i] !== failed))).values();
  const theirs = await Array.fromAsync(cases, async (text, i) =>
    ours[i] === failed ? String(await render([text])) : String(outputs.next().value),
  );
  assertSame(cases, ours, theirs);
}

const startOf = (index: number): string => `(index .Alerts ${index}).StartsAt`;

test('amtool: the methods of times and durations', { skip }, (context) => {
  const zones = [
    'UTC',
    'Local',
    'Europe/Berlin',
    'America/New_York',
    'Australia/Lord_Howe',
    'Asia/Kathmandu',
    'Europe/Dublin',
    'Etc/GMT+12',
  ];
  const times = starts.flatMap((_, i) => zones.map((zone) => `(tz "${zone}" ${startOf(i)})`));
  const durations = [
    '$t.Sub $u',
    '$u.Sub $t',
    '$t.Sub $t',
    '$a.EndsAt.Sub $t',
    '($t.Add 1500).Sub $t',
    '(index .Alerts 0).EndsAt.Sub $t',
    '$t.Sub (index .Alerts 0).EndsAt',
  ];
  const calendar = (time: string): string[] =>
    [
      ...['IsDST', 'Weekday', 'YearDay', 'Location', 'GoString', 'MarshalBinary', 'Truncate 86400e9'],
      ...dateSteps.map((args) => `AddDate ${args}`),
      ...layouts.map((layout) => `Format "${layout}"`),
    ].map((call) => `{{ ${time}.${call} }}`);
  return compareWithAmtool(context, [
    ...methodCalls('time.Time', ['$t', '$u', '(index .Alerts 0).EndsAt', `${startOf(6)}.Local`]),
    ...times.flatMap(calendar),
    ...methodCalls('time.Duration', durations),
    ...methodCalls('time.Month', ['$t.Month']),
    ...methodCalls('time.Weekday', ['$t.Weekday']),
    ...methodCalls('time.Location', ['$t.Location', '$u.Location', 'now.Location']),
  ]);
});

test("amtool: Alertmanager's types and functions, and Go's", { skip }, (context) =>
  compareWithAmtool(context, [
    ...methodCalls('template.KV', ['$a.Labels', '.CommonAnnotations']),
    ...methodCalls('template.Pairs', ['$a.Labels.SortedPairs', 'slice $a.Labels.SortedPairs 1 2']),
    ...methodCalls('template.Alerts', ['.Alerts', 'slice .Alerts 0 2']),
    ...common,
    ...everyCharacter,
    '{{ $a }} {{ $a.Labels }} {{ range $k, $v := $a.Labels }}{{ $k }}{{ end }}',
    '{{ now.IsZero }} {{ now.After $t }} {{ lt now.Year 2000 }}',
    '{{ slice .Alerts 0 1 2 | len }}',
    '{{ index (list "a" "b" "c" "d") $t.Month }}',
    '{{ (slice $a.Labels.Names 1) | join "," }}',
    '{{ eq (index $a.Labels.SortedPairs 0) (index .GroupLabels.SortedPairs 0) }}',
    '{{ eq $a.Labels nil }}',
    '{{ eq $a.Labels $a.Labels }}',
    '{{ toJson (list $a $t.Month $t.Unix ($t.Sub $u) $u $t.MarshalText $t.Location $a.Labels.SortedPairs -0.0 1e-7) }}',
    '{{ trimSpace "\\u0085\\u00a0 a \\u3000" }}|{{ trimSpace "\\ufeffa" }}',
    '{{ urlUnescape "a+b%C3%A9" }}',
    '{{ urlUnescape "%" }}',
    '{{ $t | tz "" }}',
    '{{ $t | tz "+01:00" }}',
    '{{ $t | tz "PST" }}',
    '{{ (dict "a" 1).b }} {{ append (list 1) nil 2 }}',
  ]),
);

test('amtool: every verb and flag of printf', { skip }, (context) =>
  compareWithAmtool(context, [
    ...printfCalls(scalars, `${verbs}p`),
    ...printfCalls(['$t.Month', '$t.Weekday', '$t.Sub $u', '$t.Unix'], `${verbs}p`),
    ...printfCalls(['$a.Labels', '$a.Labels.Names', '$a.Labels.SortedPairs'], verbs),
    ...printfCalls(['$t.MarshalText'], 'vTdsqxXc'),
    ...printfCalls(['list 1 "a" 1.5 nil $t.Month (list true)', 'dict "b" 1 "a" nil', 'list'], verbs),
    // Other verbs print the private fields of a time.
    ...printfCalls(['$t', '$u', '$a'], 'vTsqxX'),
    ...printfCalls(['$u.Location'], 'Tsqx'),
  ]),
);

test("promtool: Prometheus' functions and their results", { skip }, async (context) => {
  useLocalZone(context);
  const numbers = [
    '$value',
    '0',
    '-0.0',
    '999.96',
    '1024',
    '-1e-7',
    '0.9999',
    '59.9999',
    '86400.5',
    '1e15',
    '"NaN"',
    '"-Inf"',
    '"0x1p4"',
    '"1_0"',
    '" 1"',
    '"1e999"',
    '1435065584.128',
    '-1.0015',
    '$t.Unix',
    '($t.Sub $u)',
    'true',
  ];
  const hosts = [
    'a.b:80',
    '[::1]:80',
    '::1',
    'a.b',
    '1.2.3.4:5',
    '01.2.3.4',
    'a.b:',
    '[a.b]:1',
    // Prometheus cut an address at a dot in its zone until 3.16.
    '[fe80::1%e]:1',
    '',
  ];
  const cases = [
    ...common,
    ...everyCharacter,
    ...methodCalls('time.Time', ['$t', '$u.Local']),
    ...printfCalls(
      [
        '$value',
        'query "vector(NaN)" | first | value',
        'query "vector(-Inf)" | first | value',
        'query "vector(+Inf)" | first | value',
        '$labels',
      ],
      verbs,
    ),
    ...printfCalls(['query "m" | first'], 'vTsd'),
    ...methodCalls('histogram.FloatHistogram', ['query "h" | first | value']),
    '{{ with query "h" | first | value }}{{ . }} {{ .Count }} {{ .Sum }} {{ .Schema }} {{ .ZeroCount }} {{ .ZeroThreshold }}{{ end }}',
    '{{ query "h" | first | value | humanize }}',
    ...[
      'humanize',
      'humanize1024',
      'humanizeDuration',
      'humanizePercentage',
      'humanizeTimestamp',
      'toTime',
    ].flatMap((name) => numbers.map((number) => `{{ ${name} ${number} }}`)),
    ...hosts.map((host) => `{{ stripPort "${host}" }} {{ stripDomain "${host}" }}`),
    ...['1h30m', '1.5h', '0', ''].map((text) => `{{ parseDuration "${text}" }}`),
    '{{ query "m" | first }} {{ query "m" | first | strvalue }} {{ args 1 "a" }} {{ $labels.none }}',
    '{{ graphLink "a{b=\\"c d\\"}" }} {{ tableLink "é" }}',
  ];
  const start = '{{ $t := (toTime 1711848600.5).UTC }}{{ $u := (toTime 1e9).UTC }}';
  const labels = [
    ['__name__', 'm'],
    ['job', 'a b'],
  ] as const;
  const series = {
    series: 'h',
    values: '{{schema:1 count:7 sum:3.5 z_bucket:1 z_bucket_w:0.001 buckets:[1 2 3]}}',
  };
  const [point] = parsePoints(series.values);
  const histogram = point?.kind === 'histogram' ? point.histogram : assert.fail();
  const functions = prometheusFunctions({
    externalUrl: '',
    timeMs: 0,
    query: async (expr) => [
      {
        labels,
        histogram: expr === 'h' ? histogram : undefined,
        value: expr === 'm' ? 1234.5 : Number(expr.slice(7, -1).replace('Inf', 'Infinity')),
      },
    ],
  });
  const variables = { labels: TemplateMap.ofStrings(labels), value: 1234.5 };
  const expand = async (text: string) =>
    compileTemplate(start + text, functions, { variables: Object.keys(variables) }).execute(null, {
      variables,
    });
  const ours = await Array.fromAsync(cases, (text) => expand(text).catch(() => failed));

  const directory = testDirectory(context);
  const annotations = Object.fromEntries(cases.map((text, i) => [`case${i}`, start + text]));
  const rules = { groups: [{ name: 'g', rules: [{ alert: 'A', expr: 'm', annotations }] }] };
  // The test expects no alert, so promtool prints the one that it got.
  const unit = {
    input_series: [{ series: 'm{job="a b"}', values: '1234.5' }, series],
    alert_rule_test: [{ alertname: 'A', eval_time: '0s' }],
  };
  writeFileSync(join(directory, 'rules.yml'), JSON.stringify(rules));
  writeFileSync(join(directory, 'test.yml'), JSON.stringify({ rule_files: ['rules.yml'], tests: [unit] }));
  const { stderr } = await run('promtool', ['test', 'rules', join(directory, 'test.yml')]);
  const theirs: string[] = [];
  for (const [, index, quoted = ''] of stderr.matchAll(/case(\d+)="((?:[^"\\]+|\\.)*)"/g)) {
    const text = Buffer.from(unescapeGo(quoted, '"') ?? assert.fail(quoted)).toString();
    theirs[Number(index)] = text.startsWith('<error expanding template') ? failed : text;
  }
  assert.ok(theirs.length > 0, stderr.slice(0, 1000));
  assertSame(cases, ours, theirs);
});
