/** Runs a node and Prometheus with the same discovery jobs. Relabeling drops every target, so nothing is scraped. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { Server } from '../../../harness/child.ts';
import { type Cleanup, startCluster, testDirectory } from '../../../harness/nodes.ts';
import { api, type LabelRecord } from '../compare.ts';
import { startReal } from '../programs.ts';
import type { Service } from '../services.ts';

/** Added to Prometheus after the release that the tests compare with. */
const newerLabels =
  /^__meta_(kubernetes_node_condition_|kubernetes_service_loadbalancer_ips|docker_container_image|ec2_default_ipv6|openstack_instance_image)/;

async function discovered({ url }: Server): Promise<string[]> {
  const { droppedTargets } = (await api(url, 'targets')).data as {
    droppedTargets: { discoveredLabels: LabelRecord }[];
  };
  return droppedTargets
    .map(({ discoveredLabels }) =>
      Object.entries(discoveredLabels)
        .filter(([name, value]) => value !== '' && !newerLabels.test(name))
        .map((pair) => pair.join('='))
        .sort()
        .join(' '),
    )
    .sort();
}

export interface Comparison {
  /** Waits until both have the same targets, among which each of `markers` occurs. */
  agree(...markers: string[]): Promise<void>;
  /** Checks that the node reports the outage and keeps its targets. */
  restart(service: Service): Promise<void>;
}

export async function compareDiscovery(
  context: Cleanup,
  jobs: Record<string, object>,
  program = 'prometheus',
): Promise<Comparison> {
  const directory = testDirectory(context);
  const config = join(directory, 'prometheus.yml');
  const scrapeConfigs = Object.entries(jobs).map(([name, job]) => ({
    job_name: name,
    ...job,
    relabel_configs: [{ action: 'drop' }],
  }));
  writeFileSync(config, JSON.stringify({ scrape_configs: scrapeConfigs }));
  const [port = 0] = await freePorts(1);
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${directory}/tsdb`];
  if (program === 'prometheus') flags.push('--scrape.discovery-reload-interval=100ms');
  const [peer, [node]] = await Promise.all([
    startReal(context, program, port, flags),
    startCluster(context, 1, config),
  ]);
  assert.ok(node);
  return {
    async agree(...markers) {
      let own: string[] = [];
      let real: string[] = [];
      await until(`equal targets with ${markers}`, async () => {
        [own, real] = await Promise.all([discovered(node), discovered(peer)]);
        return (
          (markers.every((marker) => real.join().includes(marker)) && isDeepStrictEqual(own, real)) ||
          undefined
        );
      }).catch((error: unknown) => {
        const [onlyOwn, onlyReal] = [
          own.filter((line) => !real.includes(line)),
          real.filter((line) => !own.includes(line)),
        ];
        assert.fail(
          `${error} ${JSON.stringify({ onlyOwn, onlyReal }, undefined, 1)}\n${node.logTail()}\n${peer.logTail()}`,
        );
      });
    },
    async restart(service) {
      const before = await discovered(node);
      await service.stop();
      await until(
        'the problem',
        async () => JSON.stringify(await api(node.url, 'cluster')).includes('discovery_failed') || undefined,
      );
      assert.deepEqual(await discovered(node), before);
      await service.start();
    },
  };
}
