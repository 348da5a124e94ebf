/** Reads silences, pushed groups and rule groups for a backup, and restores them. */
import type { RuleEditor } from '../../actors/index.ts';
import type { SilenceStore } from '../../alerts/state/index.ts';
import { type ClusterParts, ProposalError } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText } from '../../lib/base/index.ts';
import type { Gateway } from '../../services/pushgateway/index.ts';
import type { StateKeeper } from '../../storage/transfer/index.ts';

export interface StateServices {
  readonly cluster: ClusterParts<'raft'>;
  readonly silences: SilenceStore;
  readonly ruleEditor: RuleEditor;
  readonly pushgateway: () => Promise<Gateway>;
}

const catchUpDeadlineMs = 10_000;

export function stateKeeper(
  { cluster, silences, pushgateway, ruleEditor }: StateServices,
  clock: Clock,
): StateKeeper {
  const catchUp = async (): Promise<void> => {
    if (!(await cluster.raft.catchUp(catchUpDeadlineMs)))
      throw new CodedError('unavailable', 'the cluster has no quorum');
  };
  return {
    async read() {
      await catchUp();
      const pushedGroups = [...cluster.raft.keyed('push').entries()]
        .filter(({ expiresAtMs }) => expiresAtMs > clock.nowMs())
        .map(({ payload, expiresAtMs }) => ({ group: Buffer.from(payload).toString('base64'), expiresAtMs }));
      return { silences: silences.all(), pushedGroups, ruleGroups: ruleEditor.all() };
    },
    async restore(item) {
      await catchUp();
      try {
        if ('silence' in item) return { outcome: await silences.restore(item.silence) };
        if ('ruleGroup' in item) return { outcome: await ruleEditor.restore(item.ruleGroup) };
        return { outcome: await (await pushgateway()).restore(item.pushedGroup) };
      } catch (error) {
        const mayPass =
          error instanceof ProposalError || (error as { statusCode?: number }).statusCode === 503;
        if (mayPass) throw new CodedError('unavailable', errorText(error));
        return { refusal: errorText(error) };
      }
    },
  };
}
