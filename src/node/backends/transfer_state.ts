/** Reads silences, pushed groups, documents and doubts for a backup, and restores them. */
import type { RuleEditor, TeamEditor } from '../../actors/index.ts';
import type { SilenceStore } from '../../alerts/state/index.ts';
import { type ClusterParts, ProposalError } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText } from '../../lib/base/index.ts';
import { isDoubt, type KnownGap, withGap } from '../../lib/model/index.ts';
import { noteBackups } from '../../services/backups/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import type { Gateway } from '../../services/pushgateway/index.ts';
import {
  type DocumentField,
  documentKinds,
  restoredDoubt,
  type StateKeeper,
  type StateOutcome,
} from '../../storage/transfer/index.ts';

export interface StateServices {
  readonly cluster: ClusterParts<'raft'>;
  readonly gaps: GapKeeper;
  readonly silences: SilenceStore;
  readonly teamEditor: TeamEditor;
  readonly ruleEditor: RuleEditor;
  readonly storedDashboards: DocumentKeeper;
  readonly pushgateway: () => Promise<Gateway>;
}

interface DocumentKeeper {
  all(): readonly object[];
  /** Rejects if the document is invalid. */
  restore(stored: object): Promise<StateOutcome>;
}

const catchUpDeadlineMs = 10_000;

export function stateKeeper(services: StateServices, clock: Clock): StateKeeper {
  const { cluster, gaps, silences, pushgateway } = services;
  const keepers: Record<DocumentField, DocumentKeeper> = {
    alertmanagerConfig: services.teamEditor,
    ruleGroup: services.ruleEditor,
    dashboard: services.storedDashboards,
  };
  const catchUp = async (): Promise<void> => {
    if (!(await cluster.raft.catchUp(catchUpDeadlineMs)))
      throw new CodedError('unavailable', 'the cluster has no quorum');
  };
  const restoreDoubt = async (given: KnownGap): Promise<StateOutcome> => {
    const doubt = restoredDoubt(given);
    const { list } = gaps;
    if (withGap(list, given) === list) return 'present';
    await gaps.change((all) => withGap(all, doubt));
    return 'added';
  };
  return {
    async read() {
      await catchUp();
      const pushedGroups = [...cluster.raft.keyed('push').entries()]
        .filter(({ expiresAtMs }) => expiresAtMs > clock.nowMs())
        .map(({ payload, expiresAtMs }) => ({ group: Buffer.from(payload).toString('base64'), expiresAtMs }));
      const documents = documentKinds.map(({ field }) => [`${field}s`, keepers[field].all()]);
      return {
        silences: silences.all(),
        pushedGroups,
        doubts: gaps.list.filter(isDoubt),
        ...Object.fromEntries(documents),
      };
    },
    async noteBackups(event) {
      await catchUp();
      await noteBackups(cluster.raft, event, Math.floor(clock.nowMs()));
    },
    async restore(item) {
      await catchUp();
      try {
        if ('silence' in item) return { outcome: await silences.restore(item.silence) };
        if ('doubt' in item) return { outcome: await restoreDoubt(item.doubt) };
        if ('pushedGroup' in item) return { outcome: await (await pushgateway()).restore(item.pushedGroup) };
        for (const { field } of documentKinds)
          if (item[field] !== undefined) return { outcome: await keepers[field].restore(item[field]) };
        return { refusal: 'it needs a newer release' };
      } catch (error) {
        const isTemporary =
          error instanceof ProposalError ||
          ('doubt' in item && (error as CodedError).code === 'unavailable') ||
          (error as { statusCode?: number }).statusCode === 503;
        if (isTemporary) throw new CodedError('unavailable', errorText(error));
        return { refusal: errorText(error) };
      }
    },
  };
}
