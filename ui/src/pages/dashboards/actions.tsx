/** Saving, editing, exporting and deleting the dashboard on screen. */
import { Button, Group, Modal, Stack } from '@mantine/core';
import { useMemo, useState } from 'react';
import { flushSync } from 'react-dom';
import { Link, useLocation } from 'wouter';
import { type Fields, withDefaults } from '../../../../src/server/dashboards/index.ts';
import { HttpError } from '../../api/client.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Notice } from '../../components/feedback.tsx';
import { useUrlParams } from '../../lib/url_state.ts';
import { editablePanels } from '../query/dashboard_json.ts';
import { writePanels } from '../query/panel_state.ts';
import type { CatalogEntry } from './catalog.ts';
import { PlaceFields } from './place_fields.tsx';
import {
  deleteDashboard,
  exportDashboard,
  onlyIfNew,
  type Place,
  useSaveDashboard,
  useSaveObstacle,
} from './stored.ts';

function editLink(json: Fields, uid: string, etag: string): string | undefined {
  const panels = editablePanels(json);
  if (panels === undefined) return undefined;
  const params = new URLSearchParams({ dashboard: uid, etag });
  if (typeof json['refresh'] === 'string' && json['refresh']) params.set('refresh', json['refresh']);
  writePanels(params, panels);
  return `/query?${params}`;
}

export function DashboardActions({ json, entry, etag }: { json: Fields; entry: CatalogEntry; etag: string }) {
  const { uid, title, stored } = entry;
  const [, navigate] = useLocation();
  const mayChange = useSaveObstacle() === '' && stored?.coversOwner;
  const link = useMemo(() => editLink(json, uid, etag), [json, uid, etag]);
  const remove = async () => {
    await deleteDashboard(entry, etag);
    // At once, or the refresh after the deletion would request this dashboard again.
    flushSync(() => navigate('/dashboards'));
  };
  return (
    <Group gap={6} mr="auto" className="dashboard-actions">
      {stored?.owner && <small className="muted">Owned by {stored.owner}</small>}
      {mayChange && link && (
        <Button size="compact-sm" component={Link} href={link}>
          Edit
        </Button>
      )}
      <Button size="compact-sm" onClick={() => exportDashboard(json)}>
        Export
      </Button>
      {mayChange && (
        <ConfirmButton label="Delete" title={`Delete ${title}?`} needs="editor" action={remove}>
          The dashboard is deleted on every node. To keep a copy, export it first.
        </ConfirmButton>
      )}
    </Group>
  );
}

/** Stands above a file that was uploaded or pasted. */
export function PreviewNotice({ json }: { json: Fields }) {
  const obstacle = useSaveObstacle();
  const [isOpen, setOpen] = useState(false);
  return (
    <Notice
      tone="info"
      title="This dashboard is not saved"
      action={
        !obstacle && (
          <Button variant="filled" size="xs" onClick={() => setOpen(true)}>
            Save dashboard
          </Button>
        )
      }
    >
      Only this tab shows it. {obstacle}
      <Modal opened={isOpen} onClose={() => setOpen(false)} title="Save dashboard" centered>
        <UploadForm json={json} />
      </Modal>
    </Notice>
  );
}

function UploadForm({ json }: { json: Fields }) {
  const [place, setPlace] = useState<Place>({});
  const params = useUrlParams();
  const save = useSaveDashboard();
  const exists = save.error instanceof HttpError && save.error.status === 412;
  const move = (to: Place) => {
    save.reset();
    setPlace(to);
  };
  return (
    <Stack>
      <PlaceFields place={place} isNew onChange={move} />
      <p className="muted">The variables and the time range that you have chosen become its defaults.</p>
      {save.error && (
        <Notice
          tone={exists ? 'warn' : 'bad'}
          title={exists ? 'Replace the saved dashboard?' : 'Failed to save the dashboard'}
        >
          {save.error.message}
        </Notice>
      )}
      <Button
        variant="filled"
        ml="auto"
        loading={save.isPending}
        onClick={() =>
          save.mutate({ ...place, json: withDefaults(json, params), conditions: exists ? {} : onlyIfNew })
        }
      >
        {exists ? 'Replace' : 'Save'}
      </Button>
    </Stack>
  );
}
