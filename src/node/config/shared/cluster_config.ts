/**
 * Makes this node run the cluster's configuration. It votes with its own files, and applies the versions in force with
 * what stays local. See docs/design/configuration.md.
 */
import type { ClusterParts } from '../../../cluster/index.ts';
import {
  type Backoff,
  backoffMs,
  errorText,
  type Problem,
  type Timer,
  waitWhile,
} from '../../../lib/base/index.ts';
import { digestOf } from '../../../lib/config/index.ts';
import { policyDecision } from '../../../services/limits/index.ts';
import { emptyPolicy } from '../../../storage/policy/index.ts';
import type { ConfigSource } from '../config_source.ts';
import {
  type AlertmanagerFiles,
  type LoadedConfig,
  type PrometheusFiles,
  withVersions,
} from '../load_config.ts';
import { Agreement, type AgreementDeps } from './agreement.ts';
import { CopyExchange, type ExchangeDeps } from './copy_exchange.ts';
import type { KeptState, StateKeeper } from './kept_state.ts';
import { SharedFiles } from './shared_files.ts';

const commitDeadlineMs = 5_000;
/** The time for the other nodes' ballots, before a reload that awaits them applies what it has changed locally. */
const ballotsMs = 1_000;
/** The same after an outage, when those nodes may be starting. */
const reunionMs = 10_000;
/** How long the shards of a starting node may be idle because it lacks the version in force. */
const holdMsMax = 15_000;
const backoff: Backoff = { firstMs: 250, maxMs: 15_000 };

export type ClusterConfigDeps = AgreementDeps &
  ExchangeDeps & {
    readonly cluster: ClusterParts<'events'>;
    readonly isWitness: boolean;
    readonly digestKey: string;
    readonly source: Pick<ConfigSource, 'loadPrometheusCopy' | 'loadAlertmanagerCopy'>;
    readonly keeper: StateKeeper;
    readonly apply: (config: LoadedConfig) => Promise<void>;
    /** Called when `isHeld` has ended. */
    readonly onRelease: () => void;
  };

export class ClusterConfig {
  readonly #deps: ClusterConfigDeps;
  readonly #prometheus: SharedFiles<PrometheusFiles>;
  readonly #alertmanager: SharedFiles<AlertmanagerFiles>;
  readonly #shared: readonly (SharedFiles<PrometheusFiles> | SharedFiles<AlertmanagerFiles>)[];
  readonly #policy: Agreement;
  readonly #agreements: readonly Agreement[];
  readonly #exchange: CopyExchange;
  readonly #timers = new Map<'follow' | 'alone' | 'hold', Timer>();
  #own: LoadedConfig;
  /** The own files from which the running configuration has its local parts. */
  #appliedOwn: LoadedConfig | undefined;
  #following: Promise<void> = Promise.resolve();
  /** The decisions that have been acted on. */
  #followed = '';
  #failures = 0;
  #isReleased = false;
  #isStopped = false;
  #unsubscribe: (() => void) | undefined;

  constructor(own: LoadedConfig, kept: KeptState, deps: ClusterConfigDeps) {
    const { source, cluster } = deps;
    this.#deps = deps;
    this.#own = own;
    this.#prometheus = new SharedFiles(
      {
        name: 'Prometheus configuration',
        prefix: 'prometheus/',
        // A witness has no use for jobs and their secrets, but sends the notifications if it leads.
        isLocal: deps.isWitness,
        load: (files) => source.loadPrometheusCopy(files),
      },
      kept.prometheus,
      deps,
    );
    this.#alertmanager = new SharedFiles(
      {
        name: 'Alertmanager configuration',
        prefix: 'alertmanager/',
        isLocal: false,
        load: (files) => source.loadAlertmanagerCopy(files),
      },
      kept.alertmanager,
      deps,
    );
    // A policy has no secrets, so the decision holds its text.
    this.#policy = new Agreement(
      {
        name: 'policy',
        prefix: '',
        blank: digestOf(emptyPolicy),
        isInPreviousRelease: true,
        digestOf: (fingerprint) => fingerprint,
        contents: (nowMs) => policyDecision(this.#own.policy, cluster.raft, nowMs),
      },
      kept.policy,
      deps,
    );
    this.#shared = [this.#prometheus, this.#alertmanager];
    // A witness needs no policy file.
    this.#agreements = [
      ...this.#shared.map(({ agreement }) => agreement),
      ...(deps.isWitness ? [] : [this.#policy]),
    ];
    this.#exchange = new CopyExchange(
      deps,
      (digest) => this.#prometheus.filesOf(digest) ?? this.#alertmanager.filesOf(digest),
    );
    this.#take(own, false);
  }

  /** This node's files as it read them last. */
  get own(): LoadedConfig {
    return this.#own;
  }

  /** Whether all of this node's files are in force. */
  get isInForce(): boolean {
    return !this.#agreements.some(({ differs }) => differs);
  }

  /** Whether this node runs changed files without a decision. */
  get isAlone(): boolean {
    return !this.#hasQuorum && this.#shared.some(({ isAlone, agreement }) => isAlone && agreement.differs);
  }

  /** Whether the files that are not in force were changed after the last decision. Otherwise they are out of date. */
  get awaitsMajority(): boolean {
    return this.#agreements.some(
      ({ differs, isChanged, inForce }) => differs && (isChanged || inForce === undefined),
    );
  }

  /** The other nodes that lack those of this node's files that are not in force. */
  get lacking(): string[] {
    const ids = this.#agreements.flatMap((one) => (one.differs ? one.lacking(one.digest) : []));
    return [...new Set(ids)].filter((id) => id !== this.#deps.cluster.nodeId).sort();
  }

  /** Whether the node must take no work yet, because it has just started and may not run the version in force. */
  isHeld(): boolean {
    if (this.#isReleased || !this.#deps.cluster.shards.readyForService) return false;
    const awaitsBallots = ({
      isAlone,
      agreement,
    }: SharedFiles<PrometheusFiles | AlertmanagerFiles>): boolean =>
      isAlone &&
      this.#hasQuorum &&
      agreement.inForce !== undefined &&
      agreement.differs &&
      !agreement.isOnlyVoter;
    return this.#shared.some((files) => !files.isCurrent || awaitsBallots(files));
  }

  /** Applies the version that the node ran last, or its own files if they have changed. Rejects as `apply` does. */
  async start(): Promise<void> {
    await this.#follow();
    if (this.#isStopped) return;
    const check = (): void => this.#check();
    this.#unsubscribe = this.#deps.cluster.events.subscribe({
      onEntries: (space) => (space === 'policy' ? check() : undefined),
      onMembers: check,
      onTable: check,
      onLeader: check,
      onFrozen: check,
    });
    check();
  }

  /** Votes with files that the node has read again. Resolves when the ballots are committed, or cannot be for now. */
  async offer(own: LoadedConfig): Promise<void> {
    this.#take(own, this.#hasQuorum);
    this.#check();
    // Files that await a decision are usually in force in a moment, and are then applied once instead of twice.
    const isAwaited = this.#shared.some((files) => files.wanted !== undefined && files.agreement.isChanged);
    if (isAwaited) this.#after('follow', ballotsMs, () => this.#followOrRetry());
    else await this.#follow();
    await waitWhile(this.#deps.clock, () => this.#waitsFor('isVoting'), commitDeadlineMs);
  }

  /** Resolves when the node runs what follows from the ballots so far. Rejects as `apply` does. */
  async settle(): Promise<void> {
    const { cluster, clock, keeper } = this.#deps;
    if (this.#hasQuorum) await cluster.raft.catchUp(commitDeadlineMs);
    await waitWhile(clock, () => this.#waitsFor('isDeciding'), commitDeadlineMs);
    await this.#follow();
    await keeper.idle;
  }

  problems(): Problem[] {
    const message = "This node's --policy.file is not the policy in force";
    const ofPolicy: Problem[] =
      !this.#deps.isWitness && this.#policy.staysDifferent
        ? [{ code: 'policy_not_in_force', severity: 'warning', message }]
        : [];
    return [...this.#shared.flatMap((files) => files.problems()), ...ofPolicy];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#unsubscribe?.();
    for (const agreement of this.#agreements) agreement.stop();
    for (const timer of this.#timers.values()) timer.cancel();
    await this.#deps.keeper.idle;
  }

  get #hasQuorum(): boolean {
    const { shards, raft } = this.#deps.cluster;
    return shards.committed !== undefined && !shards.isProvisional && !raft.lacksQuorum;
  }

  #waitsFor(state: 'isVoting' | 'isDeciding'): boolean {
    return !this.#isStopped && this.#agreements.some((agreement) => agreement[state]);
  }

  #take(own: LoadedConfig, hasQuorum: boolean): void {
    this.#own = own;
    this.#prometheus.read(own.versions.prometheus, hasQuorum);
    this.#alertmanager.read(own.versions.alertmanager, hasQuorum);
    this.#policy.read(digestOf(own.policy));
  }

  #check(): void {
    if (this.#isStopped) return;
    for (const agreement of this.#agreements) agreement.check();
    this.#planEndOfAlone();
    const decisions = JSON.stringify([
      this.#shared.map(({ wanted, isCurrent }) => (isCurrent ? '' : (wanted ?? 'own'))),
      this.#agreements.map(({ inForce }) => inForce?.number),
    ]);
    if (decisions !== this.#followed) {
      [this.#followed, this.#failures] = [decisions, 0];
      this.#followOrRetry();
    }
    if (this.#isReleased || !this.#deps.cluster.shards.readyForService) return;
    if (!this.isHeld()) this.#release();
    else if (!this.#timers.has('hold')) this.#after('hold', holdMsMax, () => this.#endHold());
  }

  /** A node that owns no shard can go on waiting, because the others do all the work. */
  #endHold(): void {
    const { cluster, isWitness } = this.#deps;
    if (isWitness || cluster.shards.table()?.shards.some(({ owner }) => owner === cluster.nodeId))
      this.#release();
    else this.#check();
  }

  #release(): void {
    this.#isReleased = true;
    this.#cancel('hold');
    this.#deps.onRelease();
  }

  /** Files that ran without a quorum stay until the others have voted, so that a majority for them causes no step back. */
  #planEndOfAlone(): void {
    if (!this.#hasQuorum) this.#cancel('alone');
    else if (this.#shared.some(({ isAlone }) => isAlone) && !this.#timers.has('alone'))
      this.#after('alone', this.#isReleased ? reunionMs : ballotsMs, () => {
        if (!this.#waitsFor('isVoting') && !this.#waitsFor('isDeciding'))
          for (const files of this.#shared) files.isAlone = false;
        this.#check();
      });
  }

  #followOrRetry(): void {
    this.#follow().catch((error: unknown) =>
      this.#deps.log.error(
        { err: errorText(error) },
        "Failed to apply the cluster's configuration; retrying",
      ),
    );
  }

  /** Applies one configuration at a time, and tries again later if the node is still behind. */
  #follow(): Promise<void> {
    const done = this.#following.then(() => this.#applyWanted());
    this.#following = done
      .catch(() => undefined)
      .then(() => {
        // A node whose first configuration fails does not start.
        if (this.#unsubscribe === undefined) return;
        this.#check();
        const isBehind = this.#own !== this.#appliedOwn || this.#shared.some(({ isCurrent }) => !isCurrent);
        if (isBehind && !this.#timers.has('follow'))
          this.#after('follow', backoffMs(backoff, ++this.#failures), () => this.#followOrRetry());
      });
    return done;
  }

  async #applyWanted(): Promise<void> {
    if (this.#isStopped) return;
    const { apply, keeper } = this.#deps;
    // The start does not wait for other nodes.
    const exchange = this.#appliedOwn === undefined ? undefined : this.#exchange;
    const own = this.#own;
    const prometheus = (await this.#prometheus.obtain(exchange)) ?? own.versions.prometheus;
    const alertmanager = await this.#alertmanager.obtain(exchange);
    if (this.#isStopped) return;
    void keeper.write(() => ({
      prometheus: this.#prometheus.kept,
      alertmanager: this.#alertmanager.kept,
      policy: this.#policy.kept,
    }));
    const isSame = prometheus === this.#prometheus.running && alertmanager === this.#alertmanager.running;
    if (isSame && own === this.#appliedOwn) return;
    await apply(withVersions(own, { prometheus, alertmanager }));
    [this.#appliedOwn, this.#prometheus.running, this.#alertmanager.running] = [
      own,
      prometheus,
      alertmanager,
    ];
  }

  #after(name: 'follow' | 'alone' | 'hold', delayMs: number, run: () => void): void {
    this.#cancel(name);
    if (this.#isStopped) return;
    const timer = this.#deps.clock.after(delayMs, () => {
      this.#timers.delete(name);
      run();
    });
    this.#timers.set(name, timer);
  }

  #cancel(name: 'follow' | 'alone' | 'hold'): void {
    this.#timers.get(name)?.cancel();
    this.#timers.delete(name);
  }
}
