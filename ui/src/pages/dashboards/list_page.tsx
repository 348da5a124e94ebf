import './list.css';
import { Button, FileButton, Modal, Stack, Textarea, TextInput } from '@mantine/core';
import { useWindowEvent } from '@mantine/hooks';
import { ClipboardPaste, FileUp, LayoutDashboard, Search } from 'lucide-react';
import { useState } from 'react';
import { Link, useLocation } from 'wouter';
import { parseDashboardJson, textOf } from '../../../../src/server/dashboards/index.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Loaded, NoMatches, Notice } from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { plural } from '../../lib/format.ts';
import { useParam } from '../../lib/url_state.ts';
import { type CatalogEntry, dashboardPath, openedFile, useCatalog } from './catalog.ts';
import { deleteDashboard, useSaveObstacle } from './stored.ts';

export default function DashboardListPage() {
  const catalog = useCatalog();
  const [search, setSearch] = useParam('query');
  const [, navigate] = useLocation();
  const [problem, setProblem] = useState<{ name: string; reason: string }>();
  const preview = (text: string, name: string) => {
    const json = parseDashboardJson(text);
    openedFile.json = { ...json, title: textOf(json['title']) || name };
    navigate(dashboardPath(openedFile.uid));
  };
  const open = async (file: File | null | undefined) => {
    if (!file) return;
    try {
      preview(await file.text(), file.name.replace(/\.json$/i, ''));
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
        description="Upload, drop or paste a Grafana dashboard, or save the panels of the Query page as one."
      >
        <FileButton
          accept=".json,application/json"
          onChange={open}
          inputProps={{ 'aria-label': 'Dashboard file' }}
        >
          {(props) => (
            <Button {...props} leftSection={<FileUp />}>
              Upload a file
            </Button>
          )}
        </FileButton>
        <PasteButton onPaste={(text) => preview(text, 'Pasted dashboard')} />
      </PageHeader>
      {problem && (
        <Notice tone="bad" title={`Failed to open ${problem.name}`}>
          {problem.reason}
        </Notice>
      )}
      <TextInput
        type="search"
        aria-label="Search dashboards"
        placeholder="Search by title, tag, folder or owner"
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
          </>
        )}
      </Loaded>
    </>
  );
}

/** `onPaste` throws to refuse the text. */
function PasteButton({ onPaste }: { onPaste: (text: string) => void }) {
  const [draft, setDraft] = useState<{ text: string; error?: string }>();
  const text = draft?.text ?? '';
  const submit = () => {
    try {
      onPaste(text);
    } catch (error) {
      setDraft({ text, error: (error as Error).message });
    }
  };
  return (
    <>
      <Button leftSection={<ClipboardPaste />} onClick={() => setDraft({ text: '' })}>
        Paste JSON
      </Button>
      <Modal
        opened={draft !== undefined}
        onClose={() => setDraft(undefined)}
        title="Paste a dashboard"
        size="lg"
        centered
      >
        <Stack>
          <Textarea
            label="Grafana's JSON"
            rows={12}
            spellCheck={false}
            data-autofocus
            value={text}
            error={draft?.error}
            onChange={(event) => setDraft({ text: event.target.value })}
          />
          <Button variant="filled" ml="auto" disabled={text.trim() === ''} onClick={submit}>
            Preview
          </Button>
        </Stack>
      </Modal>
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
  const mayChange = useSaveObstacle() === '';
  const words = search.toLowerCase().split(/\s+/);
  const found = dashboards.filter(({ title, description, folder, tags, stored }) => {
    const text = [title, description, folder, stored?.owner, ...tags].join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  });
  if (found.length === 0) return <NoMatches />;
  const folders = Map.groupBy(found, ({ builtIn, folder }) =>
    builtIn ? 'Built in' : folder || 'Your dashboards',
  );
  return [...folders].map(([folder, entries]) => (
    <Card key={folder} title={folder} aside={entries.length}>
      {entries.map(({ uid, title, description, tags, stored }) => (
        <div key={uid} className="list-row dashboard-entry">
          <LayoutDashboard />
          <div className="list-main">
            <Link href={dashboardPath(uid)} className="dashboard-link">
              {title}
            </Link>
            {description && <p className="muted">{description}</p>}
          </div>
          {stored?.owner && <small className="muted">Owned by {stored.owner}</small>}
          <div className="chips">
            {tags.map((tag) => (
              <button key={tag} type="button" className="chip" onClick={() => onSearch(tag)}>
                {tag}
              </button>
            ))}
          </div>
          {mayChange && stored?.coversOwner && (
            <ConfirmButton
              label="Delete"
              title={`Delete ${title}?`}
              needs="editor"
              action={() => deleteDashboard({ uid, stored })}
            >
              The dashboard is deleted on every node.
            </ConfirmButton>
          )}
        </div>
      ))}
    </Card>
  ));
}
