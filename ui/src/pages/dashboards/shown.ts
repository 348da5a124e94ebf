/** What panels and links need to know about the dashboard around them. */
import { createContext } from 'react';

interface Shown {
  uid: string;
  title: string;
  /** Whether a link may lead to this address outside the UI. */
  mayLinkTo: (href: string) => boolean;
}

export const ShownDashboard = createContext<Shown>({ uid: '', title: '', mayLinkTo: () => true });
