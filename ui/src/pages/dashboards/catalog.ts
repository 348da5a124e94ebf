/** The dashboards that the node offers, and the file that was opened in this tab. */
import type { Fields } from '../../../../src/server/dashboards/index.ts';
import { useApi } from '../../api/hooks.ts';

export interface CatalogEntry {
  uid: string;
  title: string;
  description: string;
  tags: string[];
  folder: string;
  builtIn: boolean;
  /** Absent for a file. */
  stored?: {
    /** Empty if no selectors or tenant restrict it. */
    owner: string;
    tenant?: string;
    /** The user may read all that the owner may. */
    coversOwner: boolean;
    /** The user may read series that the owner may not. */
    exceedsOwner: boolean;
  };
}

interface Catalog {
  dashboards: CatalogEntry[];
  /** Files that could not be loaded. */
  problems: string[];
  scrapeIntervalMs: number;
}

export const useCatalog = () => useApi<Catalog>('dashboards');

export const dashboardPath = (uid: string) => `/d/${encodeURIComponent(uid)}`;

/** Kept in memory only. No stored dashboard has this UID. */
export const openedFile: { uid: string; json?: Fields } = { uid: '~file' };

export const hasTags = (entry: CatalogEntry, tags: string[]) => tags.every((tag) => entry.tags.includes(tag));
