import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startServices } from '../../../../src/alerts/alertmanager/testing/services.ts';
import { runCli } from '../../../../src/cli/cli.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import { testDirectory } from '../../../harness/nodes.ts';
import { startSide } from './pair.ts';

test('cluster status names settings without effect until a reload corrects them', async (context) => {
  const services = await startServices(context);
  const template = join(testDirectory(context), 'slack.tmpl');
  const files = {
    'prometheus.yml': 'runtime: {gogc: 50}',
    'alertmanager.yml': `templates: ['${template}']\nroute: {receiver: ops, group_wait: 0s}\nreceivers: [{name: ops, slack_configs: [{api_url: '${services.url}'}]}]`,
  };
  const side = await startSide(context, 'ours', () => files, [
    '--auto-gomaxprocs',
    '--enable-feature=imaginary',
  ]);
  const { origin } = new URL(side.metricsUrl);
  const statusWhen = (isExpected: (text: string) => boolean): Promise<string> =>
    until('the expected status', async () => {
      const parts: string[] = [];
      const write = (text: string) => parts.push(text);
      await runCli(['cluster', 'status', `--url=${origin}`], { out: write, error: write });
      return isExpected(parts.join('')) ? parts.join('') : undefined;
    });
  const status = await statusWhen((text) => text.includes('slack.tmpl matches no file'));
  for (const name of ['runtime.gogc', '--auto-gomaxprocs', '--enable-feature=imaginary'])
    assert.ok(status.includes(name), status);

  const reloadWith = (text: string): Promise<Response> => {
    writeFileSync(template, text);
    return fetch(`${origin}/-/reload`, { method: 'POST' });
  };
  assert.equal((await reloadWith('{{ define "slack.default.text" }}reloaded{{ end }}')).status, 200);
  await statusWhen((text) => text.includes('runtime.gogc') && !text.includes('slack.tmpl'));
  assert.match(await (await reloadWith('\n{{ nonsense }}')).text(), /slack.tmpl:2/);
  await side.api('alerts', [{ labels: { alertname: 'A' } }]);
  const { body } = await until('a Slack message', async () => services.requests[0]);
  assert.equal(JSON.parse(body).attachments[0].text, 'reloaded');
});

test('a page goes out in the local zone although its template fails, and the status names the template', async (context) => {
  const services = await startServices(context);
  const side = await startSide(context, 'ours', () => ({
    'alertmanager.yml': `route: {receiver: ops, group_wait: 0s, routes: [{active_time_intervals: [always]}]}
time_intervals: [{name: always, time_intervals: [{location: Local}]}]
receivers: [{name: ops, slack_configs: [{api_url: '${services.url}', text: '{{ .Nope }}'}]}]`,
  }));
  await side.api('alerts', [{ labels: { alertname: 'A' } }]);
  const { body } = await until('a Slack message', async () => services.requests[0]);
  assert.match(JSON.parse(body).attachments[0].text, /^\[FIRING\] alertname=A .*field Nope/s);
  const status = await (await fetch(new URL('/api/v1/cluster', side.metricsUrl))).text();
  assert.match(status, /template_failing/);
  assert.doesNotMatch(status, /restart_loop|routing_failing/);
});
