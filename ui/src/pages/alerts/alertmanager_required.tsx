import { Megaphone } from 'lucide-react';
import type { ReactNode } from 'react';
import { useHasAlertmanager } from '../../api/hooks.ts';
import { Empty, Loading } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';

export function AlertmanagerRequired({ children }: { children: ReactNode }) {
  const isConfigured = useHasAlertmanager();
  if (isConfigured === undefined) return <Loading />;
  if (isConfigured) return children;
  return (
    <Card>
      <Empty icon={Megaphone} title="The built-in Alertmanager is not configured">
        Start the nodes with <code>--alertmanager.config.file</code> to route, silence and send alerts from
        this cluster.
      </Empty>
    </Card>
  );
}
