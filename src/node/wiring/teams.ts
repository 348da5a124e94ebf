/** Wires the Alertmanager configurations of teams. Every node applies them, whether or not it serves their API. */
import { TeamEditor, TeamRouting } from '../../actors/index.ts';
import { type AlertmanagerConfig, teamHosts } from '../../alerts/alertmanager/index.ts';
import { teamKind } from '../../alerts/state/index.ts';
import { DocumentStore, type Inventory, type Owners } from '../../storage/documents/index.ts';
import type { ClusterContext } from './context.ts';

export interface TeamServices {
  readonly teamRouting: TeamRouting;
  readonly teamEditor: TeamEditor;
}

/** Call before the alert service subscribes to the cluster, so that a dispatcher starts with every team's routes. */
export function wireTeams(
  context: ClusterContext,
  owners: Owners,
  inventory: Inventory,
  onChange: (config: AlertmanagerConfig | undefined) => void,
): TeamServices {
  const { cluster, flags, clock, log, externalUrl } = context;
  const store = inventory.add(new DocumentStore(teamKind, cluster));
  const routing = new TeamRouting({ store, owners, isExclusive: !flags.teamsContinue, clock, onChange });
  const publish = (): void => routing.publish();
  const onEntries = (space: string): void => {
    if (space === teamKind.space || space === 'policy') routing.refresh();
  };
  context.onStop(() => routing.stop());
  context.onStop(
    cluster.events.subscribe({ onEntries, onLeading: publish, onLeader: publish, onTable: publish }),
  );
  // As for rule groups: the leader may be a witness without the access file.
  cluster.problems.watch(() =>
    cluster.shards.table()?.shards[0]?.owner === cluster.nodeId ? routing.problems() : [],
  );
  const sending = { teamHosts: teamHosts(flags.teamsAllowedHosts), isShadow: flags.isShadow, externalUrl };
  return {
    teamRouting: routing,
    teamEditor: new TeamEditor({ ...sending, store, owners, routing, clock, log }),
  };
}
