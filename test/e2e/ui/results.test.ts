/** The pages of one new node say what a result is, and what is missing from it. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { type LabelSet, send } from '../access/requests.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

const config = (targets: string): string => `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [rules.yml, slos.yml]
scrape_configs:
  - job_name: pods
    static_configs: [{targets: [${targets}]}]
    relabel_configs: [{source_labels: [__meta_pod_ip], target_label: __address__}]`;
const rules = `groups:
  - name: shop
    rules:
      - {alert: NoRequests, expr: 'sum(requests_total) == 0'}
      - {alert: BusyUser, expr: 'requests_total > 9', annotations: {summary: '{{ $labels.user }}'}}`;
const sloOf = (name: string, objective: number, ratio: number): string => `
  - name: ${name}
    objective: ${objective}
    sli: {raw: {error_ratio_query: 'max_over_time(vector(${ratio})[{{.window}}:5m])'}}
    alerting: {name: Burn}`;
const slos = `version: prometheus/v1\nservice: shop\nslos:${sloOf('flawless', 100, 0)}${sloOf('usual', 99, 0.005)}${sloOf('strict', 100, 0.01)}`;

describe('the pages of a new node', { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let node: TestNode;
  let browser: Browser;
  let page: Page;

  const open = (path: string, params: Record<string, string> = {}) =>
    page.goto(`${node.url}${path}?${new URLSearchParams(params)}`);
  const see = (text: string | RegExp, scope: Page | Locator = page) =>
    scope.getByText(text).filter({ visible: true }).first().waitFor();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).first().click();
  const field = (name: string) => page.getByLabel(name, { exact: true });
  const enter = async (name: string, text: string) => {
    await field(name).fill(text);
    await field(name).press('Enter');
  };
  const exported = async () => {
    const [download] = await Promise.all([page.waitForEvent('download'), press('Export CSV')]);
    return (await readFile(await download.path(), 'utf8')).slice(1).trimEnd().split('\r\n');
  };
  /** The page's queries get no response from now on. */
  const stallQueries = () => page.route(/v1\/query(_range)?$/, () => undefined);
  const reload = async () => assert.ok((await node.post('/-/reload')).ok);
  async function write(series: readonly LabelSet[], timeMs = Date.now()): Promise<void> {
    const builder = new WriteBatchBuilder();
    for (const labels of series) builder.add(Labels.fromRecord(labels), timeMs, 1);
    const body = encodeRemoteWrite(builder.finish());
    // A sender repeats a request after a 503.
    await until('the write is accepted', async () => {
      const { status, text } = await send(node, '/api/v1/write', {}, { method: 'POST', body });
      if (status === 503) throw new Error(text);
      assert.equal(status, 204, text);
      return true;
    });
  }

  before(async () => {
    nodes = new TestNodes();
    nodes.file('prometheus.yml', config('pod-1, pod-2'));
    nodes.file('rules.yml', rules);
    nodes.file('slos.yml', slos);
    const flags = [
      '--web.enable-lifecycle',
      '--web.enable-dashboards-api',
      `--policy.file=${nodes.file('policy.yml', '{}')}`,
      `--alertmanager.config.file=${nodes.file('am.yml', 'route: {receiver: none}\nreceivers: [{name: none}]')}`,
    ];
    node = await nodes.start({ name: 'n', flags });
    await node.ready();
    browser = await launchBrowser();
  });
  beforeEach(async () => {
    ({ page } = await openPage(browser));
  });
  afterEach(() => page.close());
  after(() => Promise.all([browser?.close(), nodes.close()]));

  test('following a label leads to a rule that drops only the series with it, and to what uses it', async () => {
    const series = (job: string): LabelSet[] =>
      [{}, { user: 'a' }, { session: 'a' }, { session: 'b' }].map((more) => ({
        __name__: 'requests_total',
        job,
        ...more,
      }));
    await write(series('before'));
    const follow = (title: string, name: string) =>
      page.locator('section', { hasText: title }).getByRole('link', { name, exact: true }).first().click();
    const rule = () => page.locator('pre', { hasText: 'write_relabel_configs' }).innerText();
    await open('/tsdb-status', { match: 'requests_total' });
    await follow('Labels', 'user');
    await see('1 rule or dashboard names the label user');
    await see(/BusyUser.*names user/);

    await open('/tsdb-status', { match: 'requests_total' });
    await follow('Labels', 'session');
    await see('No rule or dashboard names the label session');
    await see('NoRequests');
    const fromMetric = await rule();
    await open('/tsdb-status', { label: 'session' });
    await follow('Series by metric', 'requests_total');
    assert.equal(await rule(), fromMetric);
    assert.deepEqual(await accessibilityFindings(page), []);

    nodes.file('policy.yml', fromMetric);
    await reload();
    let count = 0;
    await until('the series without a session are stored, and no others', async () => {
      await write(series(`after${++count}`));
      const { text } = await send(node, `/api/v1/series?match[]={job="after${count}"}`, {});
      return JSON.parse(text).data.length === 2 && !text.includes('session');
    });
  });

  test('a result names its time, also after a query for another time is canceled', async () => {
    await open('/query', { 'g0.expr': 'vector(time())', 'g0.end_input': '2026-01-01 00:00:00' });
    await see(/1 series at 2026-01-01 00:00:00/);
    await stallQueries();
    await enter('Time', '2026-02-02 00:00');
    await press('Cancel');
    await see('The query was canceled');
    await see('The result below is still the one at 2026-01-01 00:00:00');
    assert.ok(await page.getByRole('button', { name: 'Export CSV' }).isDisabled());
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await press('Run');
    await see(/1 series at 2026-02-02 00:00:00/);
    assert.equal((await exported())[1], '2026-02-02T00:00:00.000Z,1769990400');
  });

  test('each query of a panel has its own name, and its own result, error or reason', async () => {
    const more = ['vector(111)', 'rate(up)', 'no_such_metric', 'vector(222)'];
    const params = new URLSearchParams([['g0.expr', ''], ...more.map((text) => ['g0.more', text])]);
    await page.goto(`${node.url}/query?${params}`);
    await page.getByRole('row', { name: 'B {} 111' }).waitFor();
    await page.getByRole('row', { name: 'E {} 222' }).waitFor();
    await see(/Query C failed.*expected type range vector/, page.getByRole('alert'));
    await see('Query D: no data');
    await see('no_such_metric returns nothing');
    assert.deepEqual(await accessibilityFindings(page), []);
    assert.match((await exported()).join(' '), /^query,timestamp,value B,\S+,111 E,\S+,222$/);
    await page.getByText('Graph', { exact: true }).click();
    await press('E: {}');
    await page.getByRole('img', { name: 'Graph of 1 series' }).waitFor();
    await page.getByText('Explain', { exact: true }).click();
    await page.getByRole('heading', { name: 'Query E' }).waitFor();
  });

  test('a CSV file has distinct headers, and numbers that a script can read', async () => {
    const expr = 'label_replace(label_replace(vector(1/0), "value", "a", "", ""), "le", "+Inf", "", "")';
    await open('/query', { 'g0.expr': `${expr} or vector(-1/0)`, 'g0.end_input': '2026-01-01' });
    assert.deepEqual((await exported()).sort(), [
      '+Inf,a,2026-01-01T00:00:00.000Z,Infinity',
      ',,2026-01-01T00:00:00.000Z,-Infinity',
      'le,label_value,timestamp,value',
    ]);
  });

  test('a date that does not exist is an error in a query, a link and a silence, also in a browser without Temporal', async () => {
    await page.addInitScript('delete globalThis.Temporal');
    await open('/query', { 'g0.expr': 'time()' });
    await enter('Time', '2027-02-28');
    await see('1803772800');
    await enter('Time', '2027-02-31');
    await see('Enter a valid date');
    await open('/query', { 'g0.expr': '1', 'g0.end_input': '2027-02-31T00:00:00Z' });
    await see("The link's time 2027-02-31T00:00:00Z is invalid");
    await open('/explore', { end: '2027-02-31' });
    await see("The link's time 2027-02-31 is invalid");
    await open('/silences', { new: '{job="a"}' });
    await page.getByLabel(/^(End|Duration)/).fill('2097-02-31');
    await press('Create silence');
    await see('or a valid date');
  });

  test('a threshold in "m" is refused unless the query is in seconds', async () => {
    await open('/alert-editor', { expr: 'rate(cpu_seconds_total[5m])' });
    await field('Threshold').fill('500m');
    await see('500m is ambiguous. Enter 0.5 or 500min');
    assert.ok(await page.getByRole('button', { name: 'Copy YAML' }).isDisabled());
    await open('/alert-editor', { expr: 'backup_age_seconds' });
    await field('Threshold').fill('500m');
    await see('backup_age_seconds > 30000');
  });

  test('an objective of 100% is overspent by any error, and whole without one', async () => {
    await open('/slos');
    await see(/^overspent$/, page.getByRole('region', { name: 'shop-strict' }));
    await see('100% left', page.getByRole('region', { name: 'shop-flawless' }));
    await see('50% left', page.getByRole('region', { name: 'shop-usual' }));
    assert.deepEqual(await page.locator('section.list-row b').allInnerTexts(), [
      'shop strict',
      'shop usual',
      'shop flawless',
    ]);
  });

  test('a target without an address is listed with the reason, and the status counts it', async () => {
    await open('/targets');
    await see('Job "pods" has 2 invalid targets');
    await open('/service-discovery');
    await see('no address', page.getByRole('row', { name: /invalid.*pod-1/ }));
    await press('Why invalid?');
    await see('- __address__="pod-1"', page.getByRole('dialog'));
    await see('Invalid after relabeling', page.getByRole('dialog'));
    const reasons = async () =>
      (await node.view()).verdict.problems
        .flatMap(({ code, reason }) => (code === 'targets_invalid' ? reason : []))
        .join();
    nodes.file('prometheus.yml', config('pod-1'));
    await reload();
    await until('one is left', async () => /1 invalid target,.*no address/.test(await reasons()));
    nodes.file('prometheus.yml', config(''));
    await reload();
    await until('the problem has ended', async () => (await reasons()) === '');
  });

  test('the variables and the range of an imported dashboard become its defaults', async () => {
    const dashboard = {
      uid: 'imported',
      title: 'Imported',
      time: { from: 'now-6h', to: 'now' },
      templating: { list: [{ name: 'size', type: 'custom', query: '111,222', current: { value: '111' } }] },
      panels: [{ type: 'stat', title: 'Size', targets: [{ expr: 'vector($size)', instant: true }] }],
    };
    await open('/dashboards');
    await press('Paste JSON');
    await page.getByLabel("Grafana's JSON").fill(JSON.stringify(dashboard));
    await press('Preview');
    await page.getByRole('button', { name: /111/ }).click();
    await page.getByText('222', { exact: true }).click();
    await page.getByRole('button', { name: /^Last / }).click();
    await press('Last 2 days');
    await press('Save dashboard');
    await press('Save');
    await page.waitForURL(/d\/imported/);
    await open('/d/imported');
    await see('Last 2 days');
    await see('222', page.getByRole('region', { name: 'Size' }));
  });

  test('a panel says that it is loading, at first and over an outdated result', async () => {
    const panel = page.locator('.panel').first();
    await stallQueries();
    await open('/d/torchring-cluster');
    await see('Loading…', panel);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await page.reload();
    await panel.locator('.panel-body > *').first().waitFor();
    await panel.getByText('Loading…').waitFor({ state: 'detached' });
    await stallQueries();
    await press('Earlier');
    await see('Loading…', panel);
  });

  test('graphs open on the time that has data, unless a range is chosen', async () => {
    // A page falls back to its usual range if the node is slow to respond.
    const opensOn = (range: string, path: string, params?: Record<string, string>) =>
      until(`${path} opens on ${range}`, async () => {
        await open(path, params);
        const picker = field('Range').or(page.getByRole('button', { name: /^Last / }));
        return (
          (await picker.evaluate(
            (one: { value?: string; textContent: string | null }) => one.value || one.textContent,
          )) === range
        );
      });
    const graph = { 'g0.expr': 'vector(1)', 'g0.tab': 'graph' };
    await write([{ __name__: 'early' }], Date.now() - 16 * 60_000);
    await opensOn('30m', '/query', graph);
    await enter('Range', '1h');
    await page.reload();
    assert.equal(await field('Range').inputValue(), '1h');
    await opensOn('30m', '/explore');
    await opensOn('Last 30 minutes', '/d/torchring-cluster');
    await write([{ __name__: 'earlier' }], Date.now() - 40 * 60_000);
    await opensOn('1h', '/query', graph);
  });
});
