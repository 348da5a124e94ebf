import {
  type ClusterParts,
  type LogReport,
  mostCompleteLog,
  proposalErrorCodes,
  type RecoveryPlan,
  type RecoveryRequest,
} from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';

const raftLogCall: ControlCall<void, LogReport> = controlCall('raftLog');
const recoverCall: ControlCall<{ request: RecoveryRequest }, RecoveryPlan> = controlCall('recover', {
  deadlineMs: 20_000,
  isCommand: true,
});

interface Deps {
  readonly cluster: ClusterParts<'recovery'>;
  readonly calls: Calls;
}

export class ClusterRecovery {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
    const { recovery } = deps.cluster;
    deps.calls.handle(raftLogCall, () => recovery.report());
    deps.calls.handle(recoverCall, ({ request }) => recovery.recover(request));
  }

  /**
   * `gone` are members that will not return. Changes nothing unless confirmed. Rejects with CodedError: `bad_data` if
   * the cluster's state forbids a recovery, `unavailable` if the outcome is unknown.
   */
  async run(gone: readonly string[], isConfirmed: boolean): Promise<RecoveryPlan> {
    const { calls } = this.#deps;
    try {
      const { results: reports, failures } = await calls.all(raftLogCall, undefined);
      // A node that gossip shows as running may have the best log, so it must respond or be named as gone.
      for (const [id, error] of failures)
        if (!gone.includes(id))
          throw new Error(`${id} seems to be running, but did not respond; try again: ${errorText(error)}`);
      const request = { reports, gone, isConfirmed };
      return await calls.node(mostCompleteLog(reports).nodeId, recoverCall, { request });
    } catch (error) {
      const isRefused = error instanceof CodedError && error.code === proposalErrorCodes.refused;
      throw new CodedError(isRefused ? 'bad_data' : 'unavailable', errorText(error), { cause: error });
    }
  }
}
