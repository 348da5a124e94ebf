/** eq, ne, lt, le, gt, ge. An int against a float is refused, as in Go. */
import { compareBytes } from '../model/index.ts';
import { TemplateValueError } from './errors.ts';
import { integerOf } from './integer.ts';
import { TemplateLocation } from './location.ts';
import { TemplateTime } from './time.ts';
import { type TemplateFunction, TemplateStruct, type TemplateValue, templateFunction } from './value.ts';

/** Integers of all types compare with each other. */
const basic = (value: TemplateValue): TemplateValue => integerOf(value) ?? value;

function equal(left: TemplateValue, right: TemplateValue): boolean {
  const a = basic(left);
  const b = basic(right);
  if (a === null || b === null) return a === b;
  if (typeof a !== typeof b) throw new TemplateValueError('incompatible types for comparison');
  if (typeof a !== 'object') return a === b;
  if (a instanceof TemplateLocation && b instanceof TemplateLocation)
    return a.name === b.name && a.zoneId === b.zoneId;
  if (a instanceof TemplateTime && b instanceof TemplateTime)
    return a.epochNs === b.epochNs && equal(a.location, b.location);
  if (a instanceof TemplateStruct && b instanceof TemplateStruct) {
    if (a.typeName.startsWith('*') || a.typeName !== b.typeName) return a === b;
    return [...a.fields].map(([name, field]) => equal(field, b.fields.get(name) ?? null)).every(Boolean);
  }
  throw new TemplateValueError('non-comparable type in comparison');
}

function less(left: TemplateValue, right: TemplateValue): boolean {
  const a = basic(left);
  const b = basic(right);
  if (typeof a !== typeof b) throw new TemplateValueError('incompatible types for comparison');
  if (typeof a === 'object' || typeof b === 'object' || typeof a === 'boolean' || typeof b === 'boolean') {
    throw new TemplateValueError('invalid type for comparison');
  }
  return typeof a === 'string' && typeof b === 'string' ? compareBytes(a, b) < 0 : a < b;
}

function binary(decide: (a: TemplateValue, b: TemplateValue) => boolean): TemplateFunction {
  return templateFunction(2, 2, (args) => decide(args[0] ?? null, args[1] ?? null));
}

export const comparisons: Readonly<Record<string, TemplateFunction>> = {
  eq: templateFunction(1, Number.POSITIVE_INFINITY, (args) => {
    if (args.length < 2) throw new TemplateValueError('missing argument for comparison');
    return args.slice(1).some((other) => equal(args[0] ?? null, other));
  }),
  ne: binary((a, b) => !equal(a, b)),
  lt: binary(less),
  le: binary((a, b) => less(a, b) || equal(a, b)),
  gt: binary((a, b) => !(less(a, b) || equal(a, b))),
  ge: binary((a, b) => !less(a, b)),
};
