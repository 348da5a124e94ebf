import type { InputBudget } from '../base/index.ts';

/** The parser keeps tokens and nodes for each character that can begin or separate values. */
const markBytes = 1_000;
const marks = /[\n,[{?]|[-:](?=\s)/g;

/** Counts the memory that parsing the text takes, without parsing it. Throws InputLimitError. */
export function checkYaml(text: string, budget: InputBudget): void {
  budget.take(4 * text.length);
  for (const _ of text.matchAll(marks)) budget.take(markBytes);
}
