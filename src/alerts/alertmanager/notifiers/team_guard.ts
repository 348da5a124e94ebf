/** What confines the notifications of one team: its destinations, the cost of its templates, and its errors. */
import { type Clock, Pace } from '../../../lib/base/index.ts';
import { AllowedHosts } from '../../../lib/http/index.ts';
import { defaultTemplateLimits } from '../../../lib/template/index.ts';
import type { Team } from '../config_types.ts';
import { NotifyError, toNotifyError } from '../errors.ts';
import { withoutSecrets } from '../teams/secrets.ts';
import { NotificationTemplates, type TemplateExpander } from './templates.ts';

/** Time and output are limited for all templates of a notification together. */
const runMsMax = 1_000;
const limits = {
  ...defaultTemplateLimits,
  outputLengthMax: 4 << 20,
  workMax: 2_000_000,
  regexStepsMax: 2_000_000,
};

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
    let sinceMs = clock.monotonicMs();
    const check = (): void => {
      const nowMs = clock.monotonicMs();
      used.runMs += nowMs - sinceMs;
      sinceMs = nowMs;
      signal.throwIfAborted();
      if (used.runMs > runMsMax)
        throw new Error(`the notification's templates take more than ${runMsMax} ms`);
      if (used.length > limits.outputLengthMax)
        throw new Error(
          `the notification's templates produce more than ${limits.outputLengthMax} characters`,
        );
    };
    const resume = (): void => {
      sinceMs = clock.monotonicMs();
    };
    const timer = { check, pauseIfDue: () => this.#pace?.pauseIfDue()?.then(resume) };
    const output = await this.#templates.expand(template, format, data, signal, routeLabel, {
      limits,
      timer,
    });
    used.length += output.length;
    check();
    return output;
  }
}
