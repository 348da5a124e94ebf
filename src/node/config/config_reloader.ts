/**
 * Reads this node's files again on a signal or a request or, if enabled, when one changes. Files that are invalid change
 * nothing: the node keeps its previous ones, and the log, the metrics and the caller get the reason.
 */
import {
  type Clock,
  CodedError,
  errorText,
  type Logger,
  type Problem,
  problemKinds,
  repeat,
  type Timer,
} from '../../lib/base/index.ts';
import { ConfigError } from '../../lib/config/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import type { ConfigStatus } from '../own_metrics.ts';
import { unsupportedDiscovery } from './config.ts';
import type { ConfigSource, ReloadOptions } from './config_source.ts';
import type { LoadedConfig } from './load_config.ts';

/** The minimum interval between checks of the files. */
const lookIntervalMsMin = 1_000;
const failureLengthMax = 1_000;

const twoPaths: Problem = {
  code: 'duplicate_notifications',
  severity: 'warning',
  message:
    'Both the built-in Alertmanager and alerting.alertmanagers are configured, so every alert can page twice',
};

interface Deps {
  readonly source: ConfigSource;
  /** Passes files on that the node has read again. Rejects if a part of the node refuses them. */
  readonly offer: (own: LoadedConfig, options: ReloadOptions) => Promise<void>;
  /** Called with the outcome of each reload. */
  readonly onReload?: (isGood: boolean) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class ConfigReloader {
  readonly #deps: Deps;
  /** Undefined until the node has started. */
  #own: LoadedConfig | undefined;
  #lastConfigMs = 0;
  /** Why the last reload failed. A reload of alertmanager.yml alone does not make up for one of all files. */
  readonly #failures = new Map<ReloadOptions['only'], string>();
  #pagesTwice = false;
  #unsupported: readonly Problem[] = [];
  #warnings: readonly string[] = [];
  readonly #started = Promise.withResolvers<void>();
  #reloading: Promise<void> = this.#started.promise;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get status(): ConfigStatus {
    const isLastReloadGood = this.#own !== undefined && this.#failures.size === 0;
    return { isLastReloadGood, lastConfigMs: this.#lastConfigMs };
  }

  /** Settles once the first configuration is in force, or never will be. */
  get started(): Promise<void> {
    return this.#started.promise;
  }

  /** The settings of the active configuration that have no effect. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  problems(): Problem[] {
    const [failure] = this.#failures.values();
    const message = `The last reload failed, so the node ignores the changes to its files: ${failure}`;
    const failed: Problem = { code: 'reload_failed', severity: 'warning', message };
    return [
      ...(failure === undefined ? [] : [failed]),
      ...(this.#pagesTwice ? [twoPaths] : []),
      ...this.#unsupported,
    ];
  }

  /** `apply` puts the first configuration in force. */
  async start(own: LoadedConfig, apply: () => Promise<void>): Promise<void> {
    await this.#pass(own, apply);
    this.#started.resolve();
  }

  /** Reloads run one at a time, and not before the node has started. Rejects with CodedError. */
  reload(options: ReloadOptions = {}): Promise<void> {
    const done = this.#reloading.then(() => this.#reload(options));
    // The caller gets the failure, which must not block the next reload.
    this.#reloading = done.catch(() => undefined);
    return done;
  }

  async #reload(options: ReloadOptions): Promise<void> {
    const { source, offer, log, onReload } = this.#deps;
    const file = source.paths[options.only ?? 'prometheus'];
    if (this.#isStopped) throw new CodedError('unavailable', 'the node is stopping');
    log.info({ file }, 'Loading configuration file');
    try {
      const own = await this.#load(options);
      await this.#pass(own, () => offer(own, options));
      if (options.only === undefined) this.#failures.clear();
      else this.#failures.delete(options.only);
      log.info({ file }, 'configuration loaded');
    } catch (error) {
      this.#failures.set(options.only, errorText(error).slice(0, failureLengthMax));
      log.error(
        { file, err: errorText(error) },
        'Failed to reload the configuration; keeping the previous one',
      );
      throw error;
    } finally {
      onReload?.(this.#failures.size === 0);
    }
  }

  async #load(options: ReloadOptions): Promise<LoadedConfig> {
    const { source } = this.#deps;
    try {
      return await (options.only && this.#own ? source.loadAlertmanager(this.#own) : source.load(options));
    } catch (cause) {
      const flag = options.only ? 'alertmanager.config.file' : 'config.file';
      const file = quoteGo(source.paths[options.only ?? 'prometheus']);
      throw new CodedError(
        'config_reload',
        `couldn't load configuration (--${flag}=${file}): ${reasonOf(cause)}`,
        { cause },
      );
    }
  }

  async #pass(own: LoadedConfig, apply: () => Promise<void>): Promise<void> {
    const { source, clock } = this.#deps;
    try {
      await apply();
    } catch (cause) {
      const file = quoteGo(source.paths.prometheus);
      throw new CodedError(
        'config_reload',
        `one or more errors occurred while applying the new configuration (--config.file=${file}): ${errorText(cause)}`,
        { cause },
      );
    }
    this.#own = own;
    this.#lastConfigMs = clock.nowMs();
  }

  /** Call with each configuration that the node has applied, whoever's files it is from. */
  noteApplied(config: LoadedConfig): void {
    const { clock, log } = this.#deps;
    for (const text of config.notYetEffective) log.warn({}, text);
    this.#pagesTwice =
      config.alertmanager !== undefined && config.prometheus.alerting.alertmanagers.length > 0;
    if (this.#pagesTwice)
      log.warn({ code: twoPaths.code }, `${twoPaths.message}. ${problemKinds[twoPaths.code].remedy}`);
    this.#warnings = config.notYetEffective;
    // The rest still runs: under an operator, one team's job must not block the reloads of all others.
    this.#unsupported = unsupportedDiscovery(config.prometheus).map(({ message }) => ({
      code: 'discovery_unsupported',
      severity: 'error',
      message,
    }));
    for (const { code, message } of this.#unsupported) log.error({ code }, message);
    this.#lastConfigMs = clock.nowMs();
  }

  /**
   * Checks the files every `intervalMs`, and reloads if one has changed or the last reload failed. 0 disables
   * this.
   */
  watch(intervalMs: number): void {
    if (intervalMs <= 0 || this.#isStopped) return;
    this.#timer = repeat(this.#deps.clock, Math.max(lookIntervalMsMin, intervalMs), () =>
      this.#look().catch((error: unknown) =>
        this.#deps.log.error(
          { err: errorText(error) },
          'Failed to check the configuration files for changes',
        ),
      ),
    );
  }

  async #look(): Promise<void> {
    const { source, log } = this.#deps;
    await this.#reloading;
    if (this.status.isLastReloadGood && !(await source.hasChanged())) return;
    log.info({}, 'configuration file change detected, reloading the configuration');
    // `reload` has logged the error.
    await this.reload({ isAutomatic: true }).catch(() => undefined);
  }

  /** Stops watching and reloading. */
  stop(): void {
    this.#isStopped = true;
    this.#started.resolve();
    this.#timer?.cancel();
  }
}

/** The error on one line, for logs and responses. */
function reasonOf(error: unknown): string {
  if (!(error instanceof ConfigError)) return errorText(error);
  const problems = error.problems.map(
    ({ line, field, message }) => `line ${line}: ${field === '' ? '' : `${field}: `}${message}`,
  );
  return `parsing YAML file ${error.file}: ${problems.join('; ')}`;
}
