/** Escapes the output of an action for its position in an HTML document, as Go's html/template does. */
import { formatValue } from './format.ts';
import type { HtmlContext } from './html_context.ts';
import { toJson } from './json.ts';
import type { Pipe } from './nodes.ts';
import { stringArg, type TemplateFunction, type TemplateValue, templateFunction, typeName } from './value.ts';

/** Go's placeholder for a value that is unsafe in its position. */
const unsafe = 'ZgotmplZ';
const trustedHtml = 'template.HTML';
const trustedUrl = 'template.URL';

function trust(type: string): TemplateFunction {
  return templateFunction(1, 1, (args) => {
    const text = stringArg(args, 0);
    const method = (name: string) => (name === 'String' ? templateFunction(0, 0, () => text) : undefined);
    return text && { typeName: type, method };
  });
}

/** In HTML these mark their argument as trusted. */
export const htmlFunctions: Readonly<Record<string, TemplateFunction>> = {
  safeHtml: trust(trustedHtml),
  safeUrl: trust(trustedUrl),
};

const namedEntities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '\0': '\ufffd',
};
const entity = (char: string): string => namedEntities[char] ?? `&#${char.charCodeAt(0)};`;
const percentEncode = (text: string): string => Buffer.from(text).toString('hex').replace(/../g, '%$&');

function escapeUrl(text: string, before: string, isTrusted: boolean): string {
  if (!isTrusted) {
    if (/[?#]/.test(before)) return text.replace(/[^\w.~-]+/g, percentEncode);
    const hasUnsafeScheme = /^[^/:]*:/.test(text) && !/^(?:https?|mailto):/i.test(text);
    if (before.trim() === '' && hasUnsafeScheme) return `#${unsafe}`;
  }
  return text.replace(/[^\w.~!#$&*+,/:;=?@[\]%-]+|%(?![\da-fA-F]{2})/g, percentEncode);
}

function escapeCss(text: string, before: string, isTrusted: boolean): string {
  const url = /url\(\s*["']?([^)]*)$/i.exec(before)?.[1];
  if (url !== undefined) return escapeUrl(text, url, isTrusted);
  return /[\0"'()/;@[\\\]`{}<>]|--|expression|moz-?binding/i.test(text) ? unsafe : text;
}

function escapeScript(value: TemplateValue, text: string, before: string, lengthMax: number): string {
  const isInString = /["'`]/.test(before.replace(/(["'`])(?:\\.|(?!\1)[^\\])*\1/gs, ''));
  if (!isInString) return toJson(value, lengthMax);
  return text.replace(/[^\w .,:-]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function lastFunction(pipe: Pipe): string {
  const operand = pipe.commands.at(-1)?.operands[0];
  return operand?.kind === 'function' ? operand.name : '';
}

export function escapeAction(
  context: HtmlContext,
  pipe: Pipe,
  value: TemplateValue,
  lengthMax: number,
): string {
  context.beginAction();
  const { state, language, content } = context;
  let text = value === null ? '' : formatValue(value, lengthMax);
  if (state === 'comment') return '';
  if (state === 'tag') return /^(?:checked|disabled|hidden|nowrap|open|selected)$/.test(text) ? text : unsafe;
  // A pipeline that ends in `urlquery` or `html` is not escaped twice.
  const isUrl = typeName(value) === trustedUrl || lastFunction(pipe) === 'urlquery';
  if (language === 'url') text = escapeUrl(text, content, isUrl);
  else if (language === 'css') text = escapeCss(text, content, isUrl);
  else if (language === 'script') text = escapeScript(value, text, content, lengthMax);
  if (state === 'rawText' && language !== 'plain') return text;
  if (state === 'value' && context.quote === '') return text.replace(/[\0\s"&'+<=>`]/g, entity) || unsafe;
  if (language === 'plain' && lastFunction(pipe) === 'html') return text;
  if (language !== 'plain' || typeName(value) !== trustedHtml) return text.replace(/[\0"&'+<>]/g, entity);
  if (state === 'text') return text;
  return (state === 'value' ? text.replace(/<[^<>]*>/g, '') : text).replace(/[\0"'+<>]/g, entity);
}
