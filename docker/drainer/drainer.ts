/**
 * Compose removes containers without draining them, several at once, and a container cannot tell removal from a restart.
 * So nodes are drained afterwards: the drainer runs a node on each data directory that has lost its container, drains it,
 * deletes the directory and forgets the node. If the container returns, it gets its directory and its shards back.
 * Every step can be repeated, so the drainer may be killed at any point.
 */
import type { Logger } from 'pino';
import type { ClusterOverview } from '../../src/server/api/index.ts';
import type { ClusterApi } from './cluster_api.ts';
import { Slot, slotNames } from './slot.ts';
import { TemporaryNode } from './temporary_node.ts';

const portsPerNode = 4;
const restartDelayMs = 10_000;

/** How long a directory may be without its container, which might only be restarting. */
function graceMs(wasStopped: boolean, absentNodes: number): number {
  // The cluster waits as long for a crashed node before it replaces its replicas.
  if (!wasStopped) return 300_000;
  // Two nodes may have both replicas of a shard, or the quorum.
  return absentNodes > 1 ? 5_000 : 60_000;
}

interface SlotState {
  readonly slot: Slot;
  absentSinceMs: number | undefined;
  node: TemporaryNode | undefined;
  isForgotten: boolean;
  /** The last message, so that a repeated one is not logged every second. */
  logged: string;
}

export interface DrainerOptions {
  readonly volume: string;
  readonly program: string;
  /** Temporary nodes listen on the ports from this one up. */
  readonly firstPort: number;
  readonly monotonicMs: () => number;
  readonly api: ClusterApi;
  readonly log: Logger;
}

const statusOf = (view: ClusterOverview, nodeId: string): string | undefined =>
  view.members.find(({ id }) => id === nodeId)?.status;

/** Whether the cluster needs neither this node's samples nor its vote. */
function isDispensable(view: ClusterOverview, nodeId: string): boolean {
  const isVoter = view.controlGroup?.voters.includes(nodeId) ?? true;
  return !view.frozen && view.leader !== null && statusOf(view, nodeId) === 'drained' && !isVoter;
}

export class Drainer {
  readonly #options: DrainerOptions;
  readonly #states = new Map<string, SlotState>();

  constructor(options: DrainerOptions) {
    this.#options = options;
  }

  /** Takes the next step for each slot. */
  async step(): Promise<void> {
    const { volume } = this.#options;
    const states = slotNames(volume).map(
      (name) =>
        this.#states.get(name) ?? {
          slot: new Slot(volume, name),
          absentSinceMs: undefined,
          node: undefined,
          isForgotten: false,
          logged: '',
        },
    );
    for (const state of states) this.#states.set(state.slot.name, state);
    const running = states.filter(({ slot }) => slot.hasContainer());
    // The whole cluster is stopped.
    if (running.length === 0) return this.stop();
    const absent = states.filter((state) => !running.includes(state) && state.slot.hasData());
    await Promise.all(
      states.map(async (state) => {
        try {
          if (absent.includes(state)) return await this.#drain(state, absent.length);
          await this.#release(state);
          if (running.includes(state)) await this.#readmit(state);
          else await this.#forget(state);
        } catch (error) {
          this.#log(state, 'warn', 'Failed to update the cluster; retrying', {
            err: (error as Error).message,
          });
        }
      }),
    );
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#states.values()].map((state) => this.#release(state)));
  }

  async #release(state: SlotState): Promise<void> {
    await state.node?.stop();
    state.node = undefined;
    state.absentSinceMs = undefined;
    state.slot.unlockData();
  }

  async #drain(state: SlotState, absentNodes: number): Promise<void> {
    const { slot } = state;
    const { api } = this.#options;
    const nowMs = this.#options.monotonicMs();
    state.absentSinceMs ??= nowMs;
    const isDue = nowMs - state.absentSinceMs >= graceMs(slot.wasStopped(), absentNodes);
    if ((state.node === undefined && !isDue) || !slot.lockData()) return;
    const nodeId = slot.nodeId() ?? '';
    const node = this.#runNode(state, nodeId);
    const view = await api.view();
    if (node === undefined || view.frozen || view.leader === null) return;
    const status = statusOf(view, nodeId);
    // The cluster takes no data from a forgotten node.
    if (status === 'forgotten') return api.change('undrain', nodeId);
    if (status === 'active') return api.change('drain', nodeId);
    const shardsLeft = view.shards.filter((shard) =>
      [...shard.inSync, ...shard.holders].includes(nodeId),
    ).length;
    if (shardsLeft > 0) this.#log(state, 'info', 'Transferring shards', { shardsLeft });
    if (!(await node.isInSync()) || !isDispensable(view, nodeId)) return;
    await node.stop();
    // The node may have reported more data in the meantime.
    if (!isDispensable(await api.view(), nodeId)) return;
    slot.deleteData();
    await this.#release(state);
    await this.#forget(state);
  }

  /** Undefined while a node that has exited waits for its restart. */
  #runNode(state: SlotState, nodeId: string): TemporaryNode | undefined {
    const exitedAtMs = state.node?.exitedAtMs;
    if (state.node !== undefined && exitedAtMs === undefined) return state.node;
    if (exitedAtMs !== undefined && performance.now() - exitedAtMs < restartDelayMs) {
      this.#log(state, 'warn', 'The temporary node exited; restarting it');
      return undefined;
    }
    const used = new Set([...this.#states.values()].map(({ node }) => node?.port));
    let port = this.#options.firstPort;
    while (used.has(port)) port += portsPerNode;
    this.#log(state, 'info', 'Draining a node whose container is gone');
    state.slot.setDrainedId(nodeId);
    state.isForgotten = false;
    state.node = new TemporaryNode({ ...this.#options, dataPath: state.slot.dataPath, port });
    return state.node;
  }

  async #forget(state: SlotState): Promise<void> {
    const nodeId = state.slot.drainedId();
    if (nodeId === undefined || state.isForgotten) return;
    const { api } = this.#options;
    const status = statusOf(await api.view(), nodeId);
    if (status !== undefined && status !== 'forgotten') {
      await api.change('forget', nodeId);
      this.#log(state, 'info', 'The node is drained and removed');
    }
    state.isForgotten = true;
  }

  /** Undoes the drainer's own work only: a node that an operator drained stays drained. */
  async #readmit(state: SlotState): Promise<void> {
    const { slot } = state;
    const [drainedId, nodeId] = [slot.drainedId(), slot.nodeId()];
    if (drainedId === undefined || nodeId === undefined) return;
    if (drainedId === nodeId) {
      await this.#options.api.change('undrain', nodeId);
      this.#log(state, 'info', 'The container is back; its node takes shards again');
    } else await this.#forget(state);
    slot.setDrainedId(undefined);
  }

  #log(state: SlotState, level: 'info' | 'warn', message: string, fields?: object): void {
    const text = fields === undefined ? message : `${message} ${JSON.stringify(fields)}`;
    if (text !== state.logged) this.#options.log[level]({ slot: state.slot.name, ...fields }, message);
    state.logged = text;
  }
}
