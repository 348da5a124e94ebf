/** Nodes, their network and their time, with every checker watching. Random runs and scenario scripts drive it. */

import type { GroupEffect } from '../../src/cluster/control/group_node.ts';
import { errorText, type Random, seededRandom } from '../../src/lib/base/index.ts';
import { type Checker, Violation } from './checkers/checker.ts';
import { electionSafety } from './checkers/election_safety.ts';
import { lastingCommits } from './checkers/lasting_commits.ts';
import { leaderAppendOnly } from './checkers/leader_append_only.ts';
import { leaderCompleteness } from './checkers/leader_completeness.ts';
import { linearizableReads } from './checkers/linearizable_reads.ts';
import { logMatching } from './checkers/log_matching.ts';
import { nobodyForgotten } from './checkers/nobody_forgotten.ts';
import { oneGroup } from './checkers/one_group.ts';
import { oneLease } from './checkers/one_lease.ts';
import { quorumCommits } from './checkers/quorum_commits.ts';
import { stateMachineSafety } from './checkers/state_machine_safety.ts';
import { tableVersions } from './checkers/table_versions.ts';
import { uniqueEpochs } from './checkers/unique_epochs.ts';
import { EventQueue } from './event_queue.ts';
import type { SimulationOptions } from './options.ts';
import { type SimMessage, SimNetwork } from './sim_network.ts';
import { addressOf, SimNode } from './sim_node.ts';

export interface SimulationMode {
  /** Disks forget terms and votes: a run that must fail. */
  readonly forgetful?: boolean;
  /** Adds every Raft and bootstrap message to the trace. */
  readonly messages?: boolean;
}

/** Called with what the checkers see. */
export type Watch = (node: SimNode, effect: GroupEffect | undefined) => void;

const surveyEveryMs = 1_000;

export class SimCluster {
  readonly queue: EventQueue = new EventQueue();
  readonly options: SimulationOptions;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly nodes: readonly SimNode[];
  readonly trace: string[] = [];
  readonly #checkers: readonly Checker[] = [
    electionSafety(),
    leaderAppendOnly(),
    logMatching(),
    leaderCompleteness(),
    stateMachineSafety(),
    quorumCommits(),
    lastingCommits(),
    oneLease(),
    linearizableReads(),
    oneGroup(),
    tableVersions(),
    uniqueEpochs(),
    nobodyForgotten(),
  ];
  /** By what they want to know: most of what happens concerns few of them. */
  readonly #checkersOf = {
    persisted: this.#checkers.filter(({ persisted }) => persisted !== undefined),
    applied: this.#checkers.filter(({ applied }) => applied !== undefined),
    stepped: this.#checkers.filter(({ stepped }) => stepped !== undefined),
  };
  readonly #mode: SimulationMode;
  readonly #watch: Watch;

  constructor(options: SimulationOptions, mode: SimulationMode, watch: Watch) {
    this.options = options;
    this.#mode = mode;
    this.#watch = watch;
    this.random = seededRandom(options.seed);
    this.network = new SimNetwork(this.queue, options, this.random, {
      deliver: (from, to, message) => this.#deliver(from, to, message),
      refused: (from, to) => this.node(from).refused(addressOf(to)),
    });
    const seeds = Array.from({ length: options.seeds }, (_, host) => addressOf(host));
    const world = {
      queue: this.queue,
      random: this.random,
      options,
      send: this.network.send.bind(this.network),
      observe: (node: SimNode, effect: GroupEffect | undefined) => this.#observe(node, effect),
    };
    this.nodes = Array.from(
      { length: options.nodes },
      (_, host) => new SimNode(host, seeds, world, mode.forgetful === true),
    );
    this.#survey();
  }

  node(host: number): SimNode {
    const node = this.nodes[host];
    if (node === undefined) throw new Error(`no host ${host}`);
    return node;
  }

  /** Whether a call from one node to another would be answered now. */
  canCall(from: SimNode, to: SimNode): boolean {
    const { network } = this;
    return (
      to.running && !to.paused && !network.isCut(from.host, to.host) && !network.isCut(to.host, from.host)
    );
  }

  /** Notes what happened now. */
  note(line: string): void {
    this.trace.push(`${(this.queue.nowMs / 1000).toFixed(3).padStart(8)} ${line}`);
  }

  /** Lets time pass. Throws Violation when a promise is broken. */
  runUntil(untilMs: number): void {
    while (this.queue.nextMs <= untilMs) this.queue.step();
  }

  #deliver(from: number, to: number, message: SimMessage): boolean {
    if (this.#mode.messages === true && message.kind !== 'gossip') {
      this.note(`  n${from + 1} > n${to + 1} ${describe(message)}`);
    }
    return this.node(to).deliver(message);
  }

  #observe(node: SimNode, effect: GroupEffect | undefined): void {
    if (effect === undefined) this.#ask(this.#checkersOf.stepped, (checker) => checker.stepped?.(node));
    else if (effect.kind === 'persist')
      this.#ask(this.#checkersOf.persisted, (checker) => checker.persisted?.(node, effect.persist));
    else if (effect.kind === 'apply' || effect.kind === 'restore')
      this.#ask(this.#checkersOf.applied, (checker) => checker.applied?.(node, effect));
    if (effect?.kind === 'leader' && effect.leader === node.id) {
      this.note(`${node.id} leads term ${effect.term}`);
    } else if (effect?.kind === 'born') this.note(`${node.id} belongs to group ${effect.group.groupId}`);
    this.#watch(node, effect);
  }

  #ask(checkers: readonly Checker[], question: (checker: Checker) => void): void {
    for (const checker of checkers) {
      try {
        question(checker);
      } catch (error) {
        throw new Violation(`${checker.promise}: ${errorText(error)}`, { cause: error });
      }
    }
  }

  #survey(): void {
    this.queue.after(surveyEveryMs, () => {
      this.#survey();
      this.#ask(this.#checkers, (checker) => checker.survey?.(this.nodes));
    });
  }
}

/** One line of at most this many characters; commands are bytes and say nothing. */
const lineMax = 160;

function describe(message: Exclude<SimMessage, { kind: 'gossip' }>): string {
  const { body } = message.message;
  const term = message.kind === 'raft' ? `term ${message.message.term} ` : '';
  const { kind, ...fields } = body;
  const text = JSON.stringify(fields, (key, value: unknown) =>
    key === 'command' || key === 'state' ? undefined : value,
  );
  return `${term}${kind} ${text}`.slice(0, lineMax);
}
