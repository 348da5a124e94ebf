/** The backend of the Explore API. */
import type { QueryService, Reports } from '../../actors/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { ExploreSpec } from '../../query/explore/index.ts';
import type { QueryLimits } from '../../query/serving/index.ts';
import type { ExploreBackend, QueryOptions, Reply } from '../../server/api/index.ts';

interface Services {
  readonly queries: QueryService;
  readonly reports: Pick<Reports, 'everywhere'>;
}

interface Defaults {
  readonly limits: QueryLimits;
  readonly partialResponse: boolean;
}

export function exploreBackend(
  defaults: Defaults,
  node: { services: () => Services | undefined },
): ExploreBackend {
  const started = (): Services => {
    const services = node.services();
    if (services === undefined) throw new CodedError('unavailable', 'this node is starting');
    return services;
  };
  const run = (task: ExploreSpec['task'], options: QueryOptions, signal: AbortSignal): Promise<Reply> => {
    const { scope, consumer, caller, refusesPartial } = options;
    const partialResponse = !refusesPartial && (options.partialResponse ?? defaults.partialResponse);
    const spec = { task, scope, consumer, partialResponse, limits: defaults.limits };
    return started().queries.explore(spec, signal, { caller, consumer, scope });
  };
  return {
    async changes(task, options, signal) {
      // A metric whose metadata is on an unreachable node is typed by its name and its values.
      const { items } = await started().reports.everywhere('metadata', signal, { scope: options.scope });
      const types = new Map(
        (items as { metric: string; type: string }[]).map(({ metric, type }) => [metric, type]),
      );
      return run({ kind: 'changes', ...task, types }, options, signal);
    },
    explainEmpty: async (task, options, signal) => run({ kind: 'empty', ...task }, options, signal),
  };
}
