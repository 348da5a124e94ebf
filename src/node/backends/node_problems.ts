/** Collects the problems that the nodes report about themselves, for `/api/v1/cluster`. */
import type { ClusterView } from '../../api/index.ts';
import type { Problem } from '../../base/index.ts';
import type { Member } from '../../cluster/index.ts';
import type { Reports } from './reports.ts';

const deadlineMs = 1_000;

/** Errors first, then by node. A node that does not respond in time contributes nothing. */
export async function collectProblems(
  members: readonly Member[],
  reports: Pick<Reports, 'from'>,
): Promise<NonNullable<ClusterView['problems']>> {
  const nodes = members
    .filter(({ state }) => state === 'alive')
    .map(({ meta }) => meta.id)
    .sort();
  const lists = await Promise.all(
    nodes.map(async (node) => {
      const reported = (await reports.from([node], 'problems', deadlineMs)) as readonly Problem[];
      // Several workers of a node may report the same problem.
      const distinct = new Map(reported.map((problem) => [`${problem.code}/${problem.message}`, problem]));
      return [...distinct.values()].map(({ code, severity, message }) => ({ node, code, severity, message }));
    }),
  );
  return lists.flat().sort((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'));
}
