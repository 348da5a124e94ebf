import { Link } from 'wouter';
import { useCluster } from '../../api/hooks.ts';
import { Notice } from '../../components/feedback.tsx';
import { ShowMore } from '../../components/layout.tsx';

/** Repeats what the status says about the targets that cannot be scraped after relabeling. */
export function InvalidTargets() {
  const problems = useCluster().data?.data.verdict.problems ?? [];
  return (
    <ShowMore items={problems.filter(({ code }) => code === 'targets_invalid')} first={3}>
      {({ reason }) => (
        <Notice
          key={reason}
          tone="warn"
          title={reason}
          action={<Link href="/service-discovery?state=invalid">List them</Link>}
        />
      )}
    </ShowMore>
  );
}
