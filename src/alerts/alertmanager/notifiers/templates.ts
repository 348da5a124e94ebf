/** The notification templates of one configuration: the defaults, overridden by the user's files. */
import { errorText } from '../../../lib/base/index.ts';
import {
  alertmanagerFunctions,
  type CompiledTemplate,
  compileTemplate,
  defaultTemplateLimits,
  type ExecuteOptions,
  stringArg,
  type TemplateFunctions,
  TemplateLibrary,
  type TemplateValue,
  templateFunction,
} from '../../../lib/template/index.ts';
import { withCurrentTemplates } from '../compat/stored_templates.ts';
import type { TemplateFile } from '../config_types.ts';
import { defaultTemplates } from './default_templates.ts';
import { linkedTemplateFile, linkedTemplates } from './linked_messages.ts';

/** Enough for the default templates over a group of 10,000 alerts. */
const limits = { ...defaultTemplateLimits, outputLengthMax: 32 << 20, workMax: 10_000_000 };

export type TemplateExpander = Pick<NotificationTemplates, 'expand'>;

export class NotificationTemplates {
  readonly #functions: TemplateFunctions;
  readonly #library: TemplateLibrary;
  /** Keyed by strings of the configuration, which bounds its size. */
  readonly #compiled = new Map<string, CompiledTemplate>();

  /** Throws TemplateParseError, which names the file and line. */
  constructor(files: readonly TemplateFile[], nowMs: () => number) {
    this.#functions = alertmanagerFunctions(nowMs);
    this.#library = new TemplateLibrary(this.#functions);
    for (const [name, text] of Object.entries(defaultTemplates)) this.#library.add(name, text);
    // An edited copy of this file may lack the templates that a later release has added.
    this.#library.add(linkedTemplateFile, linkedTemplates);
    for (const { path, text } of files) this.#library.add(path, withCurrentTemplates(text));
  }

  expand(
    template: string,
    format: 'text' | 'html',
    data: TemplateValue,
    signal: AbortSignal,
    routeLabel: (name: string) => string | Promise<string>,
    bounds: Pick<ExecuteOptions, 'limits' | 'timer'> = { limits },
  ): Promise<string> {
    const functions = { routeLabels: templateFunction(1, 1, (args) => routeLabel(stringArg(args, 0))) };
    return this.#compile(template).execute(data, { ...bounds, signal, functions, html: format === 'html' });
  }

  /** Finds syntax errors and calls of undefined templates without executing anything. */
  problem(template: string): string | undefined {
    try {
      const [missing] = this.#compile(template).undefinedTemplates();
      return missing === undefined ? undefined : `template "${missing}" is not defined`;
    } catch (error) {
      return errorText(error);
    }
  }

  #compile(template: string): CompiledTemplate {
    const compiled =
      this.#compiled.get(template) ??
      compileTemplate(template, this.#functions, { library: this.#library, name: 'notification' });
    this.#compiled.set(template, compiled);
    return compiled;
  }
}
