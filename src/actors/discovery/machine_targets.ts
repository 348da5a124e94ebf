/** Targets that only this machine can see and reach, such as the containers behind a Docker socket. */
import { hostname } from 'node:os';
import type { ShardTable } from '../../cluster/index.ts';
import type { Discovery, TargetGroup } from '../../collect/discovery/index.ts';
import { Labels } from '../../lib/model/index.ts';

export class MachineTargets {
  /** Undefined until shards have owners. */
  #isClustered: boolean | undefined;
  readonly #publishers = new Set<() => void>();

  setTable({ shards }: ShardTable): void {
    // Once set, the label stays: losing the other nodes must not rename series.
    if (this.#isClustered) return;
    const nodes = new Set(shards.flatMap(({ replicas }) => replicas));
    if (nodes.size === 0) return;
    this.#isClustered = nodes.size > 1;
    for (const publish of this.#publishers) publish();
  }

  /** Marks the groups for scraping by this node. In a cluster, a label separates equal addresses on different machines. */
  wrap(discovery: Discovery): Discovery {
    return {
      start: (publish, signal) => {
        let found: readonly TargetGroup[] | undefined;
        const republish = (): void => {
          if (found === undefined || this.#isClustered === undefined) return;
          const host = this.#isClustered ? { torchring_host: hostname() } : {};
          publish(
            found.map((group) => ({
              ...group,
              isLocal: true,
              labels: Labels.fromRecord({ ...group.labels.toRecord(), ...host }),
            })),
          );
        };
        const onGroups = (groups: readonly TargetGroup[]): void => {
          found = groups;
          republish();
        };
        this.#publishers.add(republish);
        return discovery.start(onGroups, signal).finally(() => this.#publishers.delete(republish));
      },
    };
  }
}
