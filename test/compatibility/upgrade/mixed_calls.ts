/** The routes that call all nodes, in a cluster of two releases. */
import assert from 'node:assert/strict';
import type { TestNode } from '../../harness/node.ts';

/** What a response contains if all three nodes took part. A node that does not also causes a warning. */
const reads: Readonly<Record<string, RegExp>> = {
  targets: /"activeTargets"/,
  'targets/metadata': /"data":\[/,
  metadata: /"data":\{/,
  rules: /(?=.*"alertname":"Always")(?=.*"alertname":"Held")/,
  'status/tsdb': /"name":"half"/,
  'status/metric_names_stats': /"metricName":"half"/,
  'status/queries': /vector\(1\)/,
  'status/senders': /"success"/,
  'status/usage': /"users"/,
  'status/nodes': /("node":.*){3}/,
  'status/shadow': /("enabled":false.*){3}/,
  'cluster/bucket': /"state":"off"/,
  'cluster/split': /("state":"done".*){3}/,
  'cluster/verify': /("state":"(idle|running|done)".*){3}/,
};
const commands: Readonly<Record<string, RegExp>> = {
  'admin/queries/cancel?id=none': /^404/,
  'admin/tsdb/clean_tombstones': /^204/,
  'admin/tsdb/snapshot': /^200/,
  'cluster/recover': /^400.*nothing to recover/,
  'cluster/verify': /("state":"(running|done)".*){3}/,
};

export async function checkCalls(node: TestNode): Promise<void> {
  for (const [method, routes] of [
    ['get', reads],
    ['post', commands],
  ] as const)
    for (const [path, pattern] of Object.entries(routes))
      await node.waitFor(`a complete response to ${path}`, async () => {
        const response = await node[method](`/api/v1/${path}`);
        const text = `${response.status} ${await response.text()}`;
        assert.match(text, pattern);
        assert.doesNotMatch(text, /"warnings"/);
        return true;
      });
}
