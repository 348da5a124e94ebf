/** Bounds the text that the templates of a rule produce, for rules that the cluster's operator has not written. */
import { CodedError, type Pace } from '../../lib/base/index.ts';

/** For one evaluation. The group's alerting rules share it equally. */
export const groupCharactersMax: number = 64 << 20;

export class TemplateBudget {
  readonly #max: number;
  readonly #pace: Pace;
  #labels = 0;
  #annotations = 0;

  /** Labels and annotations each get `charactersMax`. */
  constructor(charactersMax: number, pace: Pace) {
    this.#max = Math.floor(charactersMax);
    this.#pace = pace;
  }

  async label(expand: () => Promise<string>): Promise<string> {
    await this.#pace.pauseIfDue();
    const text = await expand();
    this.#labels += text.length;
    if (this.#labels > this.#max)
      throw new CodedError('rule_limit', `the labels of the rule's alerts exceed ${this.#max} characters`);
    return text;
  }

  /** Beyond the budget, the alert still fires. */
  async annotation(expand: () => Promise<string>): Promise<string> {
    if (this.#annotations > this.#max)
      return "<error expanding template: the rule's annotations are too large>";
    await this.#pace.pauseIfDue();
    const text = await expand();
    this.#annotations += text.length;
    return text;
  }
}
