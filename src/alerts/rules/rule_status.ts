/** How a rule's last evaluation went, as the rules API shows it. */
import type { RuleHealth } from './types.ts';

export class RuleStatus {
  health: RuleHealth = 'unknown';
  lastError = '';
  /** When it was last evaluated, wall time; undefined before the first time. */
  lastEvaluationMs: number | undefined;
  evaluationDurationMs = 0;
  /** The evaluations in a row that have failed or were held. */
  failures = 0;
  /** Its last evaluation was left out, because its alerts take too long. */
  isDeferred = false;
  /** The sizes of its latest result, and of the last one that it did not leave out. */
  results = 0;
  evaluatedResults = 0;

  succeed(): void {
    this.health = 'ok';
    this.lastError = '';
  }

  fail(message: string): void {
    this.health = 'err';
    this.lastError = message;
  }
}
