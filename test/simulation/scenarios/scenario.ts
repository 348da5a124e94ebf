/**
 * Scripts over a simulated cluster whose network and disks do nothing by themselves: nodes are added, cut off, crashed, time
 * passes, and something must be so. All checkers watch. Nodes are named n1, n2, ... in the order of their addition.
 */
import assert from 'node:assert/strict';
import { encodeCommand } from '../../../src/cluster/control/commands.ts';
import type { MemberState } from '../../../src/cluster/gossip/types.ts';
import { calmOptions, type SimulationOptions } from '../options.ts';
import { SimCluster } from '../sim_cluster.ts';
import type { SimNode } from '../sim_node.ts';

const hostsMax = 9;
const waitMaxMs = 60_000;

export class Scenario {
  readonly #cluster: SimCluster;
  #added = 0;
  #writes = 0;
  /** The queue's clock stands at its last event, which short ticks would never leave. */
  #nowMs = 0;

  constructor(options: Partial<SimulationOptions> = {}) {
    this.#cluster = new SimCluster({ ...calmOptions(hostsMax), ...options }, {}, () => undefined);
  }

  /** Starts this many nodes more; their names. */
  addNodes(count: number): string[] {
    const nodes = Array.from({ length: count }, () => this.#cluster.node(this.#added++));
    for (const node of nodes) node.start();
    return nodes.map(({ id }) => id);
  }

  tick(seconds: number): void {
    this.#nowMs += seconds * 1_000;
    this.#cluster.runUntil(this.#nowMs);
  }

  /** Lets time pass no further than to the moment at which something is so. */
  tickUntil(isSo: () => boolean): void {
    const untilMs = this.#nowMs + waitMaxMs;
    while (!isSo()) {
      this.#nowMs = this.#cluster.queue.nextMs;
      assert.ok(this.#nowMs <= untilMs, 'it never comes to be so');
      this.#cluster.runUntil(this.#nowMs);
    }
  }

  crash(...names: readonly string[]): void {
    for (const name of names) this.node(name).crash();
  }

  restart(...names: readonly string[]): void {
    for (const name of names) this.node(name).start();
  }

  /** The process does nothing for so long. */
  pause(name: string, seconds: number): void {
    this.node(name).pause(this.#cluster.queue.nowMs + seconds * 1_000);
  }

  /** Crashes the node and gives it an empty disk and a new name, which is returned. */
  loseDisk(name: string): string {
    const node = this.node(name);
    node.crash();
    node.wipe();
    return node.id;
  }

  leave(name: string): void {
    this.node(name).leave();
  }

  split(one: readonly string[], other: readonly string[]): void {
    this.#cut(one, other, false);
  }

  /** What the first send does not reach the others; the way back is open. */
  mute(one: readonly string[], other: readonly string[]): void {
    this.#cut(one, other, true);
  }

  #cut(one: readonly string[], other: readonly string[], oneWay: boolean): void {
    const hosts = (names: readonly string[]): number[] => names.map((name) => this.node(name).host);
    this.#cluster.network.partition(hosts(one), hosts(other), oneWay);
  }

  heal(): void {
    this.#cluster.network.heal();
  }

  /** Proposes that many commands at a node; how many it took. */
  write(name: string, count: number): number {
    let taken = 0;
    for (let i = 0; i < count; i++) {
      const entry = { key: `w${this.#writes++}`, payload: new Uint8Array(), expiresAtMs: 1 };
      const position = this.node(name).propose(encodeCommand({ kind: 'recordNotification', entry }));
      if (position !== undefined) taken++;
    }
    return taken;
  }

  node(name: string): SimNode {
    const node = this.#cluster.nodes.find(({ id }) => id === name);
    assert.ok(node !== undefined, `there is no ${name}`);
    return node;
  }

  /** The one leader that all of these nodes follow. */
  leaderOf(names: readonly string[]): string {
    const leaders = new Set(names.map((name) => this.node(name).group?.leader));
    const [leader] = leaders;
    assert.ok(leaders.size === 1 && leader !== undefined, `${names} follow ${[...leaders]}`);
    return leader;
  }

  /** What each of `by` believes about the member. */
  expectState(name: string, state: MemberState, by: readonly string[]): void {
    for (const each of by) {
      assert.equal(this.node(each).gossip?.member(name)?.state, state, `${name} as ${each} sees it`);
    }
  }

  /** How many writes a node has applied. */
  written(name: string): number {
    return [...(this.node(name).group?.state.entries('notification') ?? [])].length;
  }

  expectWritten(count: number, names: readonly string[]): void {
    for (const name of names) assert.equal(this.written(name), count, `writes that ${name} has applied`);
  }
}

export const without = (names: readonly string[], ...gone: readonly string[]): string[] =>
  names.filter((name) => !gone.includes(name));
