/** Serves the Usage page from the policy in force and the nodes' reports. */
import type { CallerUse, Reports, RunningQuery } from '../../actors/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { isSubscope } from '../../lib/model/index.ts';
import type { Permit, UsageBackend } from '../../server/api/index.ts';
import { policyInForce, policyUsage } from '../../services/limits/index.ts';
import type { GroupUse } from '../../storage/tsdb/index.ts';

interface Services {
  readonly cluster: Pick<ClusterNode, 'keyed'>;
  readonly reports: Pick<Reports, 'everywhere'>;
}

interface CallersReport {
  readonly users: readonly CallerUse[];
  readonly running: readonly RunningQuery[];
}

export function usageBackend(node: { readonly services: () => Services | undefined }): UsageBackend {
  const started = (): Services => {
    const services = node.services();
    if (services === undefined) throw new CodedError('unavailable', 'this node is starting');
    return services;
  };
  return {
    async usage(permit, signal) {
      const { cluster, reports } = started();
      const [groups, callers] = await Promise.all([
        reports.everywhere('seriesGroups', signal),
        reports.everywhere('callers', signal),
      ]);
      const data = {
        ...policyUsage(policyInForce(cluster)?.policy ?? {}, groups.items as GroupUse[], permit.scope),
        ...callersFor(permit, callers.items as CallersReport[]),
      };
      const warnings = [...new Set([...groups.warnings, ...callers.warnings])];
      return { data: new TextEncoder().encode(JSON.stringify(data)), warnings, infos: [] };
    },
    async cancelQuery(queryId, signal) {
      const { items, warnings } = await started().reports.everywhere('cancelQuery', signal, { queryId });
      const [found] = (items as { canceled?: RunningQuery }[]).flatMap(({ canceled }) => canceled ?? []);
      if (found !== undefined) return found;
      if (warnings.length > 0) throw new CodedError('unavailable', warnings.join('; '));
      throw new CodedError('not_found', 'no running query has this id; it may have finished');
    },
  };
}

/** A restricted reader sees their own queries, and the users whose series are all in their scope. */
function callersFor({ scope, caller }: Permit, reports: readonly CallersReport[]): object {
  // A name alone proves nothing: users of an OpenID Connect provider may be able to choose theirs.
  const isInScope = (use: Pick<CallerUse, 'scope'>): boolean =>
    scope === undefined || (use.scope !== undefined && isSubscope(use.scope, scope));
  const visible = reports.flatMap(({ users }) => users).filter(isInScope);
  const users = Array.from(
    Map.groupBy(visible, ({ name }) => name),
    ([name, uses]) => {
      const total = (count: Exclude<keyof CallerUse, 'name' | 'scope'>): number =>
        uses.reduce((sum, use) => sum + use[count], 0);
      return {
        name,
        samplesPerSecond: total('samplesPerSecond'),
        queries: total('queries'),
        querySeconds: total('querySeconds'),
      };
    },
  );
  return {
    users: users.sort((a, b) => b.samplesPerSecond - a.samplesPerSecond || b.querySeconds - a.querySeconds),
    running: reports
      .flatMap(({ running }) => running)
      .filter(({ user }) => scope === undefined || user === caller)
      .filter(isInScope)
      .map(({ scope: _, ...query }) => query)
      .sort((a, b) => b.elapsedSeconds - a.elapsedSeconds),
  };
}
