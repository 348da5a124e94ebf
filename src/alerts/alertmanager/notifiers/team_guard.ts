/** What confines the notifications of one team: its destinations, the cost of its templates, and its errors. */
import { type Clock, Pace } from '../../../lib/base/index.ts';
import { AllowedHosts } from '../../../lib/http/index.ts';
import { defaultTemplateLimits, TemplateLimitError } from '../../../lib/template/index.ts';
import type { Team } from '../config_types.ts';
import { NotifyError, toNotifyError } from '../errors.ts';
import { withoutSecrets } from '../teams/secrets.ts';
import { NotificationTemplates, type TemplateExpander } from './templates.ts';

/** CPU time and output are limited for all templates of a notification together. */
const runMsMax = 1_000;
const limits = {
  ...defaultTemplateLimits,
  outputLengthMax: 4 << 20,
  workMax: 2_000_000,
  regexStepsMax: 2_000_000,
};

/** What each template may use beyond that, up to twice the total, so that a long body costs no subject or address. */
const reserve = { runMs: 200, length: 64 << 10 };

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

export const teamHosts = (entries: readonly string[]): AllowedHosts =>
  new AllowedHosts(entries, '--alertmanager.teams.allowed-host');

export class TeamGuard {
  readonly allowedHosts: AllowedHosts;
  readonly #team: Team;
  readonly #clock: Clock;
  /** Parsed at the first notification, since most teams send none between two changes. */
  #templates: NotificationTemplates | undefined;
  #pace: Pace | undefined;
  /** The team expands one template at a time, so that its share of the thread does not grow with its alerts. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(team: Team, clock: Clock, allowedHosts: AllowedHosts = teamHosts([])) {
    this.#team = team;
    this.#clock = clock;
    this.allowedHosts = allowedHosts;
  }

  /** For one notification. */
  templates(): TemplateExpander {
    const used = { runMs: 0, length: 0 };
    return {
      expand: (...args) => {
        const output = this.#turn.then(() => this.#expand(used, ...args));
        this.#turn = output.catch(() => undefined);
        return output;
      },
    };
  }

  /** A service's response may repeat the URL or the credentials of the request. */
  redacted(cause: unknown): NotifyError {
    const error = toNotifyError(cause);
    const { reason, retry, retryAfterMs, isUnanswered } = error;
    return new NotifyError(reason, retry, withoutSecrets(error.message, this.#team.secrets), {
      retryAfterMs,
      isUnanswered,
    });
  }

  async #expand(
    used: { runMs: number; length: number },
    ...[template, format, data, signal, routeLabel]: Parameters<TemplateExpander['expand']>
  ): Promise<string> {
    const clock = this.#clock;
    this.#templates ??= new NotificationTemplates(this.#team.templateFiles, () => clock.nowMs());
    this.#pace ??= new Pace(clock, new AbortController().signal);
    const endMs = Math.min(2 * runMsMax, Math.max(runMsMax, used.runMs + reserve.runMs));
    const lengthLeft = limits.outputLengthMax - used.length;
    const outputLengthMax = Math.min(
      limits.outputLengthMax + lengthLeft,
      Math.max(lengthLeft, reserve.length),
    );
    let sinceMs = cpuMs();
    let chargedMs = clock.monotonicMs();
    const charge = (): void => {
      const nowMs = cpuMs();
      used.runMs += nowMs - sinceMs;
      sinceMs = nowMs;
      chargedMs = clock.monotonicMs();
    };
    const check = (): void => {
      // Reading the CPU time is a system call.
      if (clock.monotonicMs() - chargedMs >= 1) charge();
      signal.throwIfAborted();
      if (used.runMs > endMs)
        throw new TemplateLimitError(
          `the notification's templates take more than ${runMsMax} ms of CPU time`,
        );
    };
    const pauseIfDue = (): Promise<void> | undefined => {
      const pause = this.#pace?.pauseIfDue();
      if (pause !== undefined) charge();
      return pause?.then(() => {
        sinceMs = cpuMs();
      });
    };
    const bounds = { limits: { ...limits, outputLengthMax }, timer: { check, pauseIfDue } };
    const output = await this.#templates
      .expand(template, format, data, signal, routeLabel, bounds)
      .finally(charge);
    used.length += output.length;
    return output;
  }
}
