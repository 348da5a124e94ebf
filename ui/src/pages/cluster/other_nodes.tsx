import { useLocation, useSearch } from 'wouter';
import { basePath } from '../../api/client.ts';
import type { Cluster, Member } from '../../api/types.ts';
import { Notice } from '../../components/feedback.tsx';
import { isUp } from './health.ts';

/** Nodes share their web configuration, so they have this page's scheme and route prefix. */
export const nodeUrl = ({ httpAddress }: Member, page: string) =>
  `${location.protocol}//${httpAddress}${basePath}/${page}`;

/** Shown when this page's own node does not respond. */
export function OtherNodes({ cluster }: { cluster: Cluster }) {
  const [path] = useLocation();
  const search = useSearch();
  const others = cluster.members.filter(
    (member) => member.id !== cluster.self && isUp(member) && member.role === 'node',
  );
  if (others.length === 0) return null;
  return (
    <Notice tone="warn" title={`Lost the connection to ${cluster.self}`}>
      <span className="toolbar">
        Open this page on
        {others.slice(0, 10).map((member) => (
          <a key={member.id} href={nodeUrl(member, path.slice(1) + (search && location.search))}>
            {member.id}
          </a>
        ))}
      </span>
    </Notice>
  );
}
