import { ExternalLink } from 'lucide-react';
import { type ReactNode, useContext } from 'react';
import { Link, useLocation } from 'wouter';
import {
  type Fields,
  interpolate,
  textOf,
  textsOf,
  type Values,
} from '../../../../src/server/dashboards/index.ts';
import { dashboardPath, hasTags, useCatalog } from './catalog.ts';
import { linkTarget } from './data/link_target.ts';
import { Dropdown } from './dropdown.tsx';
import { ShownDashboard } from './shown.ts';

function urlOf(link: Fields, values: Values, template = textOf(link['url'])): string {
  const extras = [link['keepTime'] && '$__url_time_range', link['includeVars'] && '$__all_variables'].filter(
    Boolean,
  );
  const full = extras.reduce<string>((url, extra) => url + (url.includes('?') ? '&' : '?') + extra, template);
  // A variable at the start holds the address itself, which must not be escaped.
  const [, head = '', rest = ''] = /^(\$\{[^}]+\}|\$\w+)?(.*)$/s.exec(full) ?? [];
  return interpolate(head, values, 'raw') + interpolate(rest, values, 'link');
}

interface LinkProps {
  link: Fields;
  values: Values;
  className?: string;
  children?: ReactNode;
}

/** A link from a file. Without a safe target, only its children are shown. */
export function FileLink({ link, values, className, children }: LinkProps) {
  const [path] = useLocation();
  const { mayLinkTo } = useContext(ShownDashboard);
  const target = linkTarget(urlOf(link, values), path);
  const title = interpolate(textOf(link['title']), values, 'text');
  if (target === undefined) return children;
  if ('path' in target)
    return (
      <Link href={target.path} className={className} title={title}>
        {children ?? title}
      </Link>
    );
  if (!mayLinkTo(target.href))
    return (
      <span title={`Not a link, because it may reveal your data: ${target.href}`}>{children ?? title}</span>
    );
  return (
    <a href={target.href} className={className} title={title} target="_blank" rel="noreferrer">
      {children ?? (
        <>
          {title || target.href} <ExternalLink />
        </>
      )}
    </a>
  );
}

const inlineLinksMax = 4;

export function DashboardLinks({
  links,
  uid,
  values,
}: {
  links: readonly Fields[];
  uid: string;
  values: Values;
}) {
  const others = (useCatalog().data?.data.dashboards ?? []).filter((entry) => entry.uid !== uid);
  return links.map((link, index) => {
    if (link['type'] !== 'dashboards')
      return <FileLink key={index} link={link} values={values} className="file-link" />;
    const items = others
      .filter((entry) => hasTags(entry, textsOf(link['tags'])))
      .map(({ uid: other, title }) => (
        <FileLink
          key={other}
          link={{ ...link, title, url: dashboardPath(other) }}
          values={values}
          className="file-link"
        />
      ));
    if (items.length === 0 || (items.length <= inlineLinksMax && !link['asDropdown'])) return items;
    return (
      <Dropdown key={index} label={textOf(link['title']) || 'Dashboards'}>
        {() => <div className="choices">{items}</div>}
      </Dropdown>
    );
  });
}
