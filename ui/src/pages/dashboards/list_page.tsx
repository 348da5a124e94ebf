import './list.css';
import { Button, FileButton, TextInput } from '@mantine/core';
import { useWindowEvent } from '@mantine/hooks';
import { FileUp, LayoutDashboard, Search } from 'lucide-react';
import { useState } from 'react';
import { Link, useLocation } from 'wouter';
import { parseDashboardJson } from '../../../../src/server/dashboards/index.ts';
import { Loaded, NoMatches, Notice } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { plural } from '../../lib/format.ts';
import { useParam } from '../../lib/url_state.ts';
import { type CatalogEntry, dashboardPath, openedFile, useCatalog } from './catalog.ts';

export default function DashboardListPage() {
  const catalog = useCatalog();
  const [search, setSearch] = useParam('query');
  const [, navigate] = useLocation();
  const [problem, setProblem] = useState<{ name: string; reason: string }>();
  const open = async (file: File | null | undefined) => {
    if (!file) return;
    try {
      openedFile.json = { title: file.name, ...parseDashboardJson(await file.text()) };
      navigate(dashboardPath(openedFile.uid));
    } catch (error) {
      setProblem({ name: file.name, reason: (error as Error).message });
    }
  };
  useWindowEvent('dragover', (event) => event.preventDefault());
  useWindowEvent('drop', (event) => {
    event.preventDefault();
    void open(event.dataTransfer?.files[0]);
  });
  return (
    <>
      <PageHeader
        title="Dashboards"
        description="Drop a Grafana dashboard file on this page to view it. It is not stored."
      >
        <FileButton
          accept=".json,application/json"
          onChange={open}
          inputProps={{ 'aria-label': 'Dashboard file' }}
        >
          {(props) => (
            <Button {...props} leftSection={<FileUp />}>
              Open a file
            </Button>
          )}
        </FileButton>
      </PageHeader>
      {problem && (
        <Notice tone="bad" title={`Failed to open ${problem.name}`}>
          {problem.reason}
        </Notice>
      )}
      <TextInput
        type="search"
        aria-label="Search dashboards"
        placeholder="Search by title, tag or folder"
        leftSection={<Search />}
        value={search}
        onChange={(event) => setSearch(event.target.value)}
      />
      <Loaded query={catalog} what="the dashboards">
        {({ dashboards, problems }) => (
          <>
            {problems.length > 0 && (
              <Notice tone="warn" title={`Failed to load ${plural(problems.length, 'file')}`}>
                <ShowMore items={problems} first={5}>
                  {(text) => <p key={text}>{text}</p>}
                </ShowMore>
              </Notice>
            )}
            <Folders dashboards={dashboards} search={search} onSearch={setSearch} />
            {dashboards.every(({ builtIn }) => builtIn) && (
              <p className="muted">
                To list your own dashboards here, start the nodes with <code>--web.dashboards.path=DIR</code>.
              </p>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function Folders({
  dashboards,
  search,
  onSearch,
}: {
  dashboards: CatalogEntry[];
  search: string;
  onSearch: (text: string) => void;
}) {
  const words = search.toLowerCase().split(/\s+/);
  const found = dashboards.filter(({ title, description, folder, tags }) => {
    const text = [title, description, folder, ...tags].join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  });
  if (found.length === 0) return <NoMatches />;
  const folders = Map.groupBy(found, ({ builtIn, folder }) =>
    builtIn ? 'Built in' : folder || 'Your dashboards',
  );
  return [...folders].map(([folder, entries]) => (
    <Card key={folder} title={folder} aside={entries.length}>
      {entries.map(({ uid, title, description, tags }) => (
        <div key={uid} className="list-row dashboard-entry">
          <LayoutDashboard />
          <div className="list-main">
            <Link href={dashboardPath(uid)} className="dashboard-link">
              {title}
            </Link>
            {description && <p className="muted">{description}</p>}
          </div>
          <div className="chips">
            {tags.map((tag) => (
              <button key={tag} type="button" className="chip" onClick={() => onSearch(tag)}>
                {tag}
              </button>
            ))}
          </div>
        </div>
      ))}
    </Card>
  ));
}
