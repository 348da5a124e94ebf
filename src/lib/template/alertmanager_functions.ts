/** The functions of Alertmanager's notification templates. */
import { parseGoDuration } from '../config/index.ts';
import { commonFunctions, guarded, textToText } from './common_functions.ts';
import type { TemplateFunctions } from './compile.ts';
import { TemplateDuration } from './duration.ts';
import { TemplateLimitError, TemplateValueError } from './errors.ts';
import { BoundedText, formatValue } from './format.ts';
import { toJson } from './json.ts';
import { title } from './letter_case.ts';
import { TemplateLocation } from './location.ts';
import { layoutArg, TemplateTime, timeArg, zeroTimeMs } from './time.ts';
import { parseTimeLayout } from './time_parse.ts';
import {
  listArg,
  type MethodTable,
  stringArg,
  type TemplateFunction,
  TemplateList,
  TemplateMap,
  type TemplateValue,
  templateFunction,
} from './value.ts';

const many = Number.POSITIVE_INFINITY;
/** Longest list that `append` makes. */
const listLengthMax = 10_000;

const stringMethods: MethodTable<TemplateList> = {
  Join: [1, ({ items }, args, context) => joinTexts(items, stringArg(args, 0), context.textLengthMax)],
};

/** A Go `[]string` that templates can join. */
export function stringList(items: readonly string[]): TemplateList {
  return new TemplateList(items, { typeName: '[]string', methods: stringMethods });
}

function joinTexts(items: readonly TemplateValue[], separator: string, lengthMax: number): string {
  const out = new BoundedText(lengthMax);
  for (const [i, item] of items.entries()) {
    if (i > 0) out.add(separator);
    out.add(formatValue(item, lengthMax));
  }
  return out.toString();
}

function collectionFunctions(): Record<string, TemplateFunction> {
  return {
    join: templateFunction(2, 2, (args, context) => {
      const list = listArg(args, 1);
      context.charge(list.items.length);
      return joinTexts(list.items, stringArg(args, 0), context.textLengthMax);
    }),
    stringSlice: templateFunction(0, many, (args) => stringList(args.map((_, i) => stringArg(args, i)))),
    list: templateFunction(0, many, (args) => new TemplateList(args)),
    append: templateFunction(1, many, (args, context) => {
      const items = [...listArg(args, 0).items, ...args.slice(1)];
      context.charge(items.length / 16);
      if (items.length > listLengthMax)
        throw new TemplateLimitError(`list exceeds ${listLengthMax} elements`);
      return new TemplateList(items);
    }),
    dict: templateFunction(0, many, (args) => {
      if (args.length % 2 !== 0) throw new TemplateValueError('dict requires an even number of arguments');
      const entries = new Map<string, TemplateValue>();
      for (let i = 0; i < args.length; i += 2) {
        const key = args[i];
        if (typeof key !== 'string') throw new TemplateValueError('dict keys must be strings');
        entries.set(key, args[i + 1] ?? null);
      }
      return new TemplateMap(entries);
    }),
    toJson: templateFunction(1, 1, (args, context) => {
      const text = toJson(args[0] ?? null, context.textLengthMax);
      context.charge(text.length / 64);
      return text;
    }),
  };
}

function timeFunctions(nowMs: () => number): Record<string, TemplateFunction> {
  return {
    date: templateFunction(2, 2, (args, context) => timeArg(args, 1).format(layoutArg(args, 0, context))),
    tz: templateFunction(2, 2, (args) => timeArg(args, 1).in(TemplateLocation.named(stringArg(args, 0)))),
    now: templateFunction(0, 0, () => TemplateTime.ofMs(nowMs(), TemplateLocation.named('Local'))),
    since: templateFunction(
      1,
      1,
      (args) => new TemplateDuration(TemplateTime.ofMs(nowMs()).epochNs - timeArg(args, 0).epochNs),
    ),
    // The time may come first, or last as in a pipeline.
    addDuration: templateFunction(2, 2, (args) => {
      const timeAt = args[0] instanceof TemplateTime ? 0 : 1;
      const text = stringArg(args, 1 - timeAt);
      const ns = guarded(
        () => BigInt(Math.round(1e6 * parseGoDuration(text))),
        `invalid duration ${JSON.stringify(text)}`,
      );
      return timeArg(args, timeAt).plus(ns).unix(1_000_000n);
    }),
    toDate: templateFunction(
      2,
      2,
      (args, context) =>
        parseTimeLayout(layoutArg(args, 0, context), stringArg(args, 1)) ?? TemplateTime.ofMs(zeroTimeMs),
    ),
    mustToDate: templateFunction(2, 2, (args, context) => {
      const time = parseTimeLayout(layoutArg(args, 0, context), stringArg(args, 1));
      if (time !== undefined) return time;
      throw new TemplateValueError(
        `parsing time ${JSON.stringify(args[1])} as ${JSON.stringify(args[0])}: cannot parse`,
      );
    }),
  };
}

/** Unlike JavaScript's `trim`, Go's removes U+0085 and keeps U+FEFF. */
function trimSpace(text: string): string {
  const isSpace = (at: number): boolean => /\p{White_Space}/u.test(text.charAt(at));
  let [start, end] = [0, text.length];
  while (isSpace(start)) start++;
  while (end > start && isSpace(end - 1)) end--;
  return text.slice(start, end);
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The function table; `nowMs` gives `now` and `since` their time. */
export function alertmanagerFunctions(nowMs: () => number): TemplateFunctions {
  return {
    ...commonFunctions,
    ...collectionFunctions(),
    ...timeFunctions(nowMs),
    title: textToText((text) => title(text, 'lower')),
    trimSpace: textToText(trimSpace),
    safeUrl: textToText((text) => text),
    urlUnescape: textToText((text) =>
      guarded(
        () => decodeURIComponent(text.replaceAll('+', ' ')),
        `invalid URL escape in ${JSON.stringify(text)}`,
      ),
    ),
    // Replaced for each expansion by one that knows the route.
    routeLabels: textToText(() => ''),
    base64encode: textToText((text) =>
      Buffer.from(encoder.encode(text)).toString('base64').replaceAll('+', '-').replaceAll('/', '_'),
    ),
    base64decode: textToText((text) => {
      if (!/^(?:[A-Za-z0-9_-]{4})*(?:[A-Za-z0-9_-]{2}==|[A-Za-z0-9_-]{3}=)?$/.test(text)) {
        throw new TemplateValueError('illegal base64 data');
      }
      return decoder.decode(Buffer.from(text, 'base64url'));
    }),
  };
}
