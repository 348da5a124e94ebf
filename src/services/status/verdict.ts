/** The one verdict that `cluster status`, the UI and the status metrics show. Pure. */

import { type Problem, problemKinds } from '../../lib/base/index.ts';
import type { StatusProblem, Verdict } from '../../server/api/index.ts';
import { type ClusterFacts, clusterProblems } from './cluster_problems.ts';

export function verdictOf(facts: ClusterFacts): Verdict {
  const ofCluster = clusterProblems(facts).map(({ member, ...problem }) =>
    explained(problem, 'cluster', member === undefined ? [] : [member]),
  );
  // A problem that several nodes, or several workers of a node, report is listed once.
  const reported = Map.groupBy(facts.view.problems ?? [], ({ code, message }) => `${code}/${message}`);
  const ofNodes = [...reported.values()].map((same) =>
    explained(same[0] as Problem, 'node', [...new Set(same.map(({ node }) => node))]),
  );
  const { error = [], warning = [] } = Object.groupBy([...ofCluster, ...ofNodes], ({ severity }) => severity);
  const counts = Object.entries({ error, warning })
    .filter(([, { length }]) => length > 0)
    .map(([name, { length }]) => `${length} ${name}${length === 1 ? '' : 's'}`);
  const problems = [...error, ...warning];
  return { state: problems[0]?.severity ?? 'ok', summary: counts.join(', ') || 'all is well', problems };
}

function explained(
  { code, severity, message }: Problem,
  scope: StatusProblem['scope'],
  nodes: readonly string[],
): StatusProblem {
  // A node of a later release may report a code that this one does not know.
  const kind = Object.hasOwn(problemKinds, code)
    ? problemKinds[code]
    : { title: code, remedy: 'Run "torchring cluster status" against the node that reports it.' };
  return { code, severity, scope, nodes, title: kind.title, reason: message, remedy: kind.remedy };
}
