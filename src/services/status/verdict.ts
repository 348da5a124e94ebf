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
  const all = withCpuShortage([...ofCluster, ...ofNodes], facts);
  const { error = [], warning = [], note } = Object.groupBy(all, ({ severity }) => severity);
  const counts = Object.entries({ error, warning })
    .filter(([, { length }]) => length > 0)
    .map(([name, { length }]) => `${length} ${name}${length === 1 ? '' : 's'}`);
  const problems = [...error, ...warning];
  const state = error.length > 0 ? 'error' : warning.length > 0 ? 'warning' : 'ok';
  return { state, summary: counts.join(', ') || 'all is well', problems, ...(note && { notes: note }) };
}

/** The problems that show that work is late. */
const delayCodes: readonly string[] = [
  'node_stalled',
  'node_unresponsive',
  'worker_unavailable',
  'overloaded',
];

/**
 * A shortage of CPU replaces the stalled and unresponsive nodes that it causes, so that the operator sees one problem.
 * Heavy queries take all spare CPU but yield to other work, so a shortage that delays nothing is shown only when it lasts.
 */
function withCpuShortage(
  problems: StatusProblem[],
  { starvedNodes = 0, isShortageLasting = false }: ClusterFacts,
): StatusProblem[] {
  const delaysWork = problems.some(({ code }) => delayCodes.includes(code));
  if (starvedNodes === 0 || !(delaysWork || isShortageLasting)) return problems;
  const stalled = problems.filter(({ code }) => code === 'node_stalled');
  const late = problems.filter(({ code }) => code === 'node_unresponsive');
  const nodes = late.flatMap((one) => one.nodes);
  const unknown = nodes.length === 0 ? '' : `. The other problems of ${nodes.join(', ')} are unknown`;
  const message = `The cluster is short of CPU: ${starvedNodes} nodes wait for a CPU for over half of the time, so scrapes, rules and writes ${delaysWork ? 'are' : 'may be'} late${unknown}`;
  return [
    explained(
      { code: 'cpu_short', severity: stalled.length > 0 ? 'error' : 'warning', message },
      'cluster',
      nodes,
    ),
    ...problems.filter((one) => !stalled.includes(one) && !late.includes(one)),
  ];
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
  const [only, ...others] = nodes;
  const remedy =
    only === undefined || others.length > 0 ? kind.remedy : kind.remedy.replace(/\bNODE\b/g, () => only);
  return { code, severity, scope, nodes, title: kind.title, reason: message, remedy };
}
