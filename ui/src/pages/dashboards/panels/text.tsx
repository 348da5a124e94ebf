import { Suspense } from 'react';
import { interpolate, numberOf, textOf, textsOf } from '../../../../../src/server/dashboards/index.ts';
import { dashboardPath, hasTags, useCatalog } from '../catalog.ts';
import { FileLink } from '../links.tsx';
import { Markdown, type PanelProps, Placeholder } from './common.tsx';

export function Text({ panel: { options }, values }: PanelProps) {
  const [content, mode] = [textOf(options['content']), textOf(options['mode'])];
  return (
    <div className="panel-scroll text-panel">
      {mode === 'code' || mode === 'text' ? (
        <pre>{interpolate(content, values, 'text')}</pre>
      ) : (
        <Suspense>
          <Markdown text={interpolate(content, values, 'html')} isHtml={mode === 'html'} />
        </Suspense>
      )}
    </div>
  );
}

export function DashboardList({ panel: { options }, values }: PanelProps) {
  const search = interpolate(textOf(options['query']), values, 'text').toLowerCase();
  const found = (useCatalog().data?.data.dashboards ?? [])
    .filter((entry) => hasTags(entry, textsOf(options['tags'])) && entry.title.toLowerCase().includes(search))
    .slice(0, numberOf(options['maxItems'] ?? options['limit']) || 10);
  if (found.length === 0) return <Placeholder>No dashboards match</Placeholder>;
  return (
    <div className="panel-scroll choices">
      {found.map(({ uid, title }) => (
        <FileLink
          key={uid}
          link={{ ...options, title, url: dashboardPath(uid) }}
          values={values}
          className="file-link"
        />
      ))}
    </div>
  );
}
